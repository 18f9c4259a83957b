package expectation

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/option"
)

// Written is a file of expectations, with its numbers.
type Written struct {
	Text string
	// Devices and Kinds count the expectations. LeftOut counts the clients whose answer depends on something
	// that the file cannot describe.
	Devices, Kinds, LeftOut int
	// Differences counts further expectations, which fail because of the reported differences. Untested
	// describes the differences that no expectation can show, because they depend on leases.
	Differences int
	Untested    string // one per line
}

// kind is a reserved device, or the clients of a subnet that the configurations treat alike.
type kind struct {
	subnet   netip.Prefix
	samples  []*sample // the first is the example
	client   []entry
	gets     []entry
	classes  []string
	hostname string // of the reservation
	device   bool
	title    string // of an expectation that shows a difference
}

// writer condenses a Traffic.
type writer struct {
	stages      []*rehearsal.Stage // in the order of Traffic.configs
	definitions *option.Definitions
	noticed     map[string][]*rehearsal.Group // by client
}

// Write returns the old server's answers as expectations. tally is the result of the rehearsal. Devices
// and kinds of client list the values that the rehearsed configuration confirms, so harmless differences fail
// no expectation. The cases of tally follow, in expectations that fail.
func (t *Traffic) Write(tally *rehearsal.Tally, now time.Time) (*Written, error) {
	w := writer{definitions: t.configs[0].Config.Definitions(), noticed: make(map[string][]*rehearsal.Group)}
	for _, c := range t.configs {
		s, err := rehearsal.NewStage(c.Config, now)
		if err != nil {
			return nil, err
		}
		w.stages = append(w.stages, s)
	}
	groups, _ := tally.Groups()
	for _, g := range groups {
		for _, c := range g.Clients {
			w.noticed[c] = append(w.noticed[c], g)
		}
	}
	var out Written
	kinds := slices.DeleteFunc(w.kindsOf(t.order), func(k *kind) bool {
		if w.complete(k); len(k.gets) == 0 && !w.losesAddress(k) {
			out.LeftOut += len(k.samples)
		}
		return len(k.gets) == 0
	})
	kinds = append(merged(kinds), w.absent(kinds)...)
	slices.SortStableFunc(kinds, func(a, b *kind) int {
		return cmp.Or(a.subnet.Addr().Compare(b.subnet.Addr()), a.reserved().Compare(b.reserved()),
			len(a.classes)-len(b.classes), slices.Compare(a.classes, b.classes))
	})
	var b strings.Builder
	b.WriteString("# What clients must get. Test it with: port67d check --expect FILE\nexpectations:\n")
	first := make(map[string][]entry) // the first value of each key among devices, by subnet and classes
	for _, k := range kinds {
		if id := fmt.Sprint(k.subnet, k.classes); k.device {
			out.Devices, first[id] = out.Devices+1, k.shorten(first[id])
		}
		k.write(&b)
	}
	w.writeDifferences(&b, t, tally.Cases(), &out)
	out.Text, out.Kinds = b.String(), len(kinds)-out.Devices
	return &out, nil
}

// shorten removes the values of a device that earlier devices have listed, but never its first value. It
// returns earlier with the keys that k lists for the first time.
func (k *kind) shorten(earlier []entry) []entry {
	kept := k.gets[:1:1]
	for _, e := range k.gets[1:] {
		if e.key == keyPrefix || !slices.ContainsFunc(earlier, e.equal) {
			kept = append(kept, e)
		}
		if !slices.ContainsFunc(earlier, e.sameKey) {
			earlier = append(earlier, e)
		}
	}
	k.gets = kept
	return earlier
}

func (e entry) sameKey(o entry) bool { return e.group == o.group && e.key == o.key }

// merged returns the kinds without those that say nothing beyond another kind with the same description.
func merged(kinds []*kind) (out []*kind) {
	kinds = slices.Clone(kinds)
	slices.SortStableFunc(kinds, func(a, b *kind) int { return len(b.gets) - len(a.gets) })
	alike := make(map[string][]*kind)
	for _, k := range kinds {
		id := fmt.Sprint(k.subnet, k.client)
		i := slices.IndexFunc(alike[id], func(o *kind) bool {
			return !slices.ContainsFunc(k.gets, func(e entry) bool { return !slices.ContainsFunc(o.gets, e.equal) })
		})
		if i < 0 {
			alike[id], out = append(alike[id], k), append(out, k)
		} else {
			alike[id][i].samples = append(alike[id][i].samples, k.samples...)
		}
	}
	return out
}

func (e entry) equal(o entry) bool {
	return e.sameKey(o) && option.Format(e.value) == option.Format(o.value)
}

// reserved returns the address of a device, or the zero Addr.
func (k *kind) reserved() (a netip.Addr) {
	if k.device {
		a, _ = netip.ParseAddr(strings.Split(option.Format(k.gets[0].value), "/")[0])
	}
	return a
}

// try returns the answers of a stage to a described client in a subnet, and the valid values among gets.
// There is no answer if the stage does not have the subnet.
func (w *writer) try(s *rehearsal.Stage, subnet netip.Prefix, described, gets []entry,
) ([]rehearsal.Trial, []*value) {
	var e expectation
	c := s.View().Config()
	for _, part := range described {
		_, _ = e.client.set(w.definitions, part) // kindsOf has removed the keys that are not valid.
	}
	for _, part := range gets {
		if v, err := newValue(c, w.definitions, part); err == nil && v.pointless(&e.client) == "" {
			e.values = append(e.values, v)
		}
	}
	sub, ok := c.SubnetOf(subnet.Addr())
	if !ok {
		return []rehearsal.Trial{{}}, e.values
	}
	return e.try(s, sub.Home()), e.values
}

// pinned returns the description of a client that asks for the address that it has in s.
func pinned(described []entry, s *sample) []entry {
	a := s.subnet.Addr() // No pool has this address, so the client gets the server's choice.
	if i := slices.IndexFunc(s.answer.Leases, func(l rehearsal.Lease) bool { return l.Bits == 0 }); i >= 0 {
		a = s.answer.Leases[i].Addr
	} else if s.inform {
		return described
	}
	return append(slices.Clone(described), entry{key: keyAsked, value: a.String()})
}

// treatment returns how the configurations see the described sender of s. It notes the classes and the
// reservation in k.
func (w *writer) treatment(k *kind, s *sample, described []entry) string {
	var id strings.Builder
	k.classes, k.device = nil, false
	for _, stage := range w.stages {
		trials, _ := w.try(stage, s.subnet, pinned(described, s), nil)
		t, valid := &trials[0], classNames(stage.View().Config())
		ofTemplate := func(c string) bool { return !slices.Contains(valid, c) }
		classes := slices.DeleteFunc(slices.Clone(t.Classes), ofTemplate)
		if fmt.Fprint(&id, classes, answered(t)); len(classes) >= len(k.classes) {
			k.classes = classes
		}
		if t.Reservation != nil && !s.inform {
			k.device, k.hostname = true, t.Reservation.Hostname
			fmt.Fprintf(&id, "%p", t.Reservation.Reservation)
		}
	}
	return id.String()
}

// describe returns the valid keys that describe the sender of s.
func (w *writer) describe(s *sample) []entry {
	conf := w.stages[0].View().Config()
	sub, known := conf.SubnetOf(s.subnet.Addr())
	return slices.DeleteFunc(s.describe(w.definitions), func(e entry) bool {
		var c client
		_, err := c.set(w.definitions, e)
		return err != nil || c.Relay.IsValid() && (!known || !relays(conf, c.Relay, sub.Link))
	})
}

// kindsOf groups the samples.
func (w *writer) kindsOf(samples []*sample) (kinds []*kind) {
	byID := make(map[string]*kind)
	samples = slices.Clone(samples)
	slices.SortStableFunc(samples, func(a, b *sample) int { return b.rank - a.rank })
	for _, s := range samples {
		k := &kind{subnet: s.subnet, client: w.describe(s)}
		id := w.treatment(k, s, k.client)
		k.gets = w.addresses(k, s)
		id += fmt.Sprint(s.subnet, s.inform, k.gets)
		for _, g := range w.noticed[s.client] {
			if g.What != rehearsal.WhatAddress && g.What != rehearsal.WhatAnswer {
				id += fmt.Sprintf("%p", g)
			}
		}
		if byID[id] == nil {
			byID[id], kinds = k, append(kinds, k)
		}
		byID[id].samples = append(byID[id].samples, s)
	}
	return kinds
}

// addresses returns the keys address and prefix for s: the pool, or else the address itself. The old server's
// pool is preferred, unless the rehearsed pool reaches beyond it.
func (w *writer) addresses(k *kind, s *sample) (out []entry) {
	for _, l := range s.answer.Leases {
		e := entry{key: rehearsal.WhatAddress, value: l.String()}
		if l.Bits > 0 {
			e.key = keyPrefix
		}
		var pool *config.CompiledPool
		for _, stage := range w.stages {
			if sub, ok := stage.View().Config().SubnetOf(l.Addr); ok {
				p, ok := sub.PoolOf(l.Addr)
				if ok && (pool == nil || !pool.Range.First.Less(p.Range.First) && !p.Range.Last.Less(pool.Range.Last)) {
					pool = p
				}
				if _, reserved := sub.ReservationAt(l.Addr); reserved && k.device {
					pool = nil
					break
				}
			}
		}
		if pool != nil {
			e.value = pool.Range.String()
		}
		if !slices.ContainsFunc(out, func(o entry) bool { return o.key == e.key }) {
			out = append(out, e)
		}
	}
	slices.SortFunc(out, func(a, b entry) int { return strings.Compare(a.key, b.key) })
	return out
}

// losesAddress reports whether the rehearsal has found another address or no answer for any client of k.
func (w *writer) losesAddress(k *kind) bool {
	return slices.ContainsFunc(k.samples, func(s *sample) bool {
		return slices.ContainsFunc(w.noticed[s.client], func(g *rehearsal.Group) bool {
			return g.What == rehearsal.WhatAddress || g.What == rehearsal.WhatAnswer
		})
	})
}

// complete finds the values of k, and shortens its description. It leaves no values if the description does
// not lead to the old server's address.
func (w *writer) complete(k *kind) {
	example, addresses := k.samples[0], len(k.gets)
	candidates := w.candidates(k)
	// The rehearsed configuration confirms the values or, if it does not serve the example, the old one.
	judge := w.stages[0]
	if !example.served {
		judge = w.stages[len(w.stages)-1]
	}
	confirmed := func(described, gets []entry) (out []entry) {
		trials, values := w.try(judge, k.subnet, described, gets)
		for _, v := range values {
			if !slices.ContainsFunc(trials, func(t rehearsal.Trial) bool { return !v.holds(w.definitions, &t) }) {
				out = append(out, v.entry)
			}
		}
		return out
	}
	unlisted := slices.DeleteFunc(slices.Clone(k.client), func(e entry) bool { return e.key == "request" })
	same := w.treatment(k, example, k.client)
	good := confirmed(pinned(k.client, example), candidates)
	more := confirmed(pinned(unlisted, example), candidates)
	if len(more) >= len(good) && w.treatment(&kind{}, example, unlisted) == same {
		k.client, good = unlisted, more // The client then requests the options of all samples.
	}
	_, valid := w.try(w.stages[0], k.subnet, k.client, candidates)
	k.gets = nil
	for _, v := range valid {
		if !slices.ContainsFunc(k.gets, v.sameKey) && slices.ContainsFunc(good, v.equal) {
			k.gets = append(k.gets, v.entry)
		}
	}
	if len(k.gets) < addresses || !slices.EqualFunc(k.gets[:addresses], candidates[:addresses], entry.equal) {
		k.gets = nil
		return
	}
	n := len(confirmed(pinned(k.client, example), k.gets))
	for i, e := range slices.Backward(slices.Clone(k.client)) {
		shorter := slices.Delete(slices.Clone(k.client), i, i+1)
		if !k.needs(e, n < len(k.gets)) && w.treatment(&kind{}, example, shorter) == same &&
			len(confirmed(pinned(shorter, example), k.gets)) == n {
			k.client = shorter
		}
	}
	if len(confirmed(k.client, k.gets)) < n { // The client gets other values in another pool of the link.
		k.client = pinned(k.client, example)
	}
}

// needs reports whether a key must stay in the description, whatever the configurations answer. If they do
// not reproduce the old server's answer, the keys that classes usually test must stay.
func (k *kind) needs(e entry, differs bool) bool {
	switch e.key {
	case "message", "delegation":
		return true
	case "vendor-class", "user-class", "arch":
		return differs
	case "hardware", "duid":
		return differs && len(k.samples) == 1
	}
	return false
}

// candidates returns the addresses of k, and then every value that a client of k has got, the longest lease
// time first. Values that follow from the subnet or from the client's own name are left out.
func (w *writer) candidates(k *kind) []entry {
	out, samples := slices.Clone(k.gets), slices.Clone(k.samples)
	slices.SortStableFunc(samples, func(a, b *sample) int {
		return cmp.Compare(b.answer.LeaseTime, a.answer.LeaseTime)
	})
	seen := make(map[string]bool)
	for _, s := range samples {
		for _, e := range s.settings(w.definitions) {
			derived := e.key == "subnet-mask" || e.key == "broadcast-address" || e.key == "host-name" && !k.device
			if id := fmt.Sprint(e); !seen[id] && !derived {
				seen[id], out = true, append(out, e)
			}
		}
	}
	return out
}

// absent returns the reserved devices of the old server that are not among kinds, with only their address.
func (w *writer) absent(kinds []*kind) (out []*kind) {
	seen := make(map[string]bool)
	for _, k := range kinds {
		for _, e := range k.gets {
			seen[option.Format(e.value)] = true
		}
	}
	old := w.stages[len(w.stages)-1]
	c := old.View().Config()
	all := slices.Clone(c.Config.Reservations)
	for _, sub := range c.Subnets() {
		all = append(all, sub.Reservations...)
	}
	for i := range all {
		r := &all[i]
		k := &kind{device: true, hostname: r.Hostname, client: identity(r)}
		if r.Address.IsValid() {
			k.gets = append(k.gets, entry{key: rehearsal.WhatAddress, value: r.Address.String()})
		}
		if r.Prefix.IsValid() {
			k.client = append(k.client, entry{key: "delegation", value: "on"})
			k.gets = append(k.gets, entry{key: keyPrefix, value: r.Prefix.String()})
		}
		sub, ok := c.SubnetOf(cmp.Or(r.Address, r.Prefix.Addr()))
		if !ok || seen[option.Format(k.gets[0].value)] {
			continue
		}
		k.subnet = sub.Home().Prefix
		trials, values := w.try(old, k.subnet, k.client, k.gets)
		if !slices.ContainsFunc(values, func(v *value) bool { return !v.holds(w.definitions, &trials[0]) }) {
			out = append(out, k)
		}
	}
	return out
}

// identity returns the keys of a client that matches r.
func identity(r *config.Reservation) (out []entry) {
	switch {
	case len(r.Hardware) > 0:
		return []entry{{key: "hardware", value: config.FormatHardware(r.Hardware[0])}}
	case len(r.ClientID) > 0:
		return []entry{{key: "client-id", value: option.Raw(r.ClientID[0])}}
	case len(r.DUID) > 0 && r.Address.Is4(): // RFC 4361 §6.1
		return []entry{{key: "client-id", value: option.Raw(append([]byte{255, 0, 0, 0, 0}, r.DUID[0]...))}}
	case len(r.DUID) > 0:
		return []entry{{key: "duid", value: formatDUID(r.DUID[0])}}
	}
	for i, values := range [][][]byte{r.CircuitID, r.RemoteID, r.RelayID} {
		if len(values) > 0 {
			out = append(out, entry{key: []string{"circuit-id", "remote-id", "relay-id"}[i], value: octets(values[0])})
		}
	}
	return out
}

// link returns the subnet of k. If no configuration has the subnet, it returns the client's address.
func (k *kind) link() string {
	if k.subnet.IsSingleIP() {
		return k.subnet.Addr().String()
	}
	return k.subnet.String()
}

// write appends k to the file.
func (k *kind) write(b *strings.Builder) {
	classes := slices.DeleteFunc(slices.Clone(k.classes), func(c string) bool {
		return c == config.Known || c == config.Unknown
	})
	name, note := "other clients", " # "+rehearsal.Counted(len(k.samples), "client", "clients")
	switch {
	case k.title != "":
		name = k.title
	case k.device:
		name, note = strings.Join(append([]string{cmp.Or(k.hostname, "reserved device")}, classes...), ", "), ""
	case len(classes) > 0:
		name = "class " + strings.Join(classes, ", ")
	}
	fmt.Fprintf(b, "  - name: %s%s\n", configfile.FormatValue(name), note)
	if len(k.client) > 0 {
		fmt.Fprintf(b, "    client: %s\n", configfile.FormatValue(nested(k.client)))
	}
	fmt.Fprintf(b, "    link: %s\n", configfile.FormatValue(k.link()))
	if len(k.gets) == 1 {
		fmt.Fprintf(b, "    gets: %s\n", configfile.FormatValue(nested(k.gets)))
		return
	}
	b.WriteString("    gets:\n")
	for _, p := range nested(k.gets) {
		options, ok := p.Value.(option.Mapping)
		if !ok {
			fmt.Fprintf(b, "      %s: %s\n", p.Name, configfile.FormatValue(p.Value))
			continue
		}
		fmt.Fprintf(b, "      %s:\n", p.Name)
		for _, o := range options {
			fmt.Fprintf(b, "        %s: %s\n", o.Name, configfile.FormatValue(o.Value))
		}
	}
}

// nested returns entries as a mapping, with the options last and under the key of their group.
func nested(entries []entry) (out option.Mapping) {
	var options option.Mapping
	group := ""
	for _, e := range entries {
		if p := (option.Pair{Name: e.key, Value: e.value}); e.group == "" {
			out = append(out, p)
		} else {
			group, options = e.group, append(options, p)
		}
	}
	if group != "" {
		out = append(out, option.Pair{Name: group, Value: options})
	}
	return out
}
