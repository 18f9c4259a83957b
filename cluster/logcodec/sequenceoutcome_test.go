package logcodec_test

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"port67/storage"
	"port67/storage/lease"
)

// outcome holds what a step has led to, as values without blanks by name. It omits zero values, so a field
// that a later release adds changes no outcome until the field is set.
type outcome map[string]string

// sight holds the digest of a state, and the parts of the state that explain most differences in the digest.
type sight struct {
	digest [32]byte
	leases map[netip.Addr]lease.Lease
	waits  outcome
}

func sightOf(v storage.View) sight {
	s := sight{digest: v.Digest(), leases: map[netip.Addr]lease.Lease{}, waits: outcome{}}
	for l := range v.Leases(netip.Addr{}) {
		s.leases[l.Addr] = l
	}
	s.waits.add("recovery", reflect.ValueOf(v.Recovery()))
	s.waits.add("doubt", reflect.ValueOf(v.Doubt()))
	if v.Config() == nil {
		return s
	}
	for _, sub := range v.Config().Subnets() {
		for _, pool := range sub.Pools {
			s.waits.add(fmt.Sprintf("closed[%v]", pool.Range.First), reflect.ValueOf(v.ClosedUntil(pool)))
		}
	}
	return s
}

// outcomeOf returns the results of a step, the digest after it, and what the step has changed besides the
// leases in its results.
func outcomeOf(results []storage.Result, before, after sight) outcome {
	o := outcome{"digest": fmt.Sprintf("%.4x", after.digest)}
	var reported []lease.Lease
	for _, r := range results {
		o.add("", reflect.ValueOf(r))
		reported = append(reported, r.Lease)
		for _, part := range r.Parts {
			reported = append(reported, part.Lease)
		}
	}
	o.addChanges(before.waits, after.waits)
	for a, l := range after.leases {
		if l != before.leases[a] && !slices.Contains(reported, l) {
			o.addChanges(storedLease(before.leases[a]), storedLease(l))
		}
	}
	for a := range before.leases {
		if _, kept := after.leases[a]; !kept {
			o[fmt.Sprintf("stored[%v]", a)] = "deleted"
		}
	}
	return o
}

func storedLease(l lease.Lease) outcome {
	o := outcome{}
	o.add(fmt.Sprintf("stored[%v]", l.Addr), reflect.ValueOf(l))
	return o
}

func (o outcome) addChanges(before, after outcome) {
	for _, name := range differing(before, after) {
		o[name] = after.show(name)
	}
}

// add adds v, or its fields and elements. It omits Result.Detail, on which no decision depends.
func (o outcome) add(name string, v reflect.Value) {
	if v.IsZero() || strings.HasSuffix("."+name, ".Detail") {
		return
	}
	switch value := v.Interface().(type) {
	case lease.Instant:
		o[name] = instantText(value)
	case lease.Key:
		o[name] = keyText(value)
	case netip.Addr, lease.Status, storage.Refusal:
		o[name] = fmt.Sprint(value)
	default:
		o.addByKind(name, v)
	}
}

// keyText returns the octets of a key even if it identifies no client. It judges by the text, because the
// last release compiles this file too.
func keyText(k lease.Key) string {
	if text := k.String(); strings.Contains(text, ":") {
		return text
	}
	return fmt.Sprintf("id:%x", k.Identifier())
}

// savedName returns the name of a field in steps and results. These files never change, so a field keeps the
// name under which it was first saved.
func savedName(field string) string {
	if field == "AckedTime" {
		return "Told"
	}
	return field
}

// addByKind calls no String method, because a later release may add or reword one.
func (o outcome) addByKind(name string, v reflect.Value) {
	switch {
	case v.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				o.add(strings.TrimPrefix(name+"."+savedName(field.Name), "."), value)
			}
		}
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			o.add(name+"."+strconv.Itoa(i), v.Index(i))
		}
	case v.Kind() == reflect.String:
		o[name] = v.String()
		if strings.ContainsFunc(v.String(), func(r rune) bool { return r <= ' ' || r > '~' }) {
			o[name] = fmt.Sprintf("hex:%x", v.String())
		}
	case v.CanUint():
		o[name] = strconv.FormatUint(v.Uint(), 10)
	default:
		o[name] = fmt.Sprint(v)
	}
}

// instantText returns the seconds since the sequence began.
func instantText(at lease.Instant) string {
	if at == lease.Never {
		return "never"
	}
	return fmt.Sprintf("@%d", at-lease.Genesis)
}

// show returns a value for people, also if it is zero.
func (o outcome) show(name string) string {
	switch {
	case o[name] != "":
		return o[name]
	case strings.HasSuffix(name, "Refusal"):
		return storage.Granted.String()
	}
	return "none"
}

// differing returns the sorted names of the values that differ.
func differing(a, b outcome) []string {
	names := slices.Concat(slices.Collect(maps.Keys(a)), slices.Collect(maps.Keys(b)))
	names = slices.DeleteFunc(names, func(name string) bool { return a[name] == b[name] })
	slices.Sort(names)
	return slices.Compact(names)
}
