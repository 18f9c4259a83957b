package boot

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/placeholder"
	"port67/storage/configfile/scriptsyntax"
	"port67/storage/reservation"
)

// examplesMax is the maximum length of Refusals.Examples.
const examplesMax = 5

// shapesMax is the maximum number of results that a Checker keeps.
const shapesMax = 1 << 16

// Refusal is a script that a machine cannot get because of a value in its reservation.
type Refusal struct {
	Device string // finds the reservation in dhcpctl
	Name   string // of the reservation; it may be empty
	Why    string // a result of RefusedValues
}

// Refusals describes the machines that cannot get a script because of a value in their reservations.
type Refusals struct {
	Examples []Refusal // the first refusal of each of the first machines
	Machines int
}

// Sentences returns one sentence for each example, and one for the other machines.
func (r Refusals) Sentences() (out []string) {
	for _, e := range r.Examples {
		device := e.Device
		if e.Name != "" {
			device += fmt.Sprintf(" (%q)", e.Name)
		}
		out = append(out, device+" cannot get "+e.Why)
	}
	if r.Machines > len(r.Examples) {
		out = append(out, fmt.Sprintf("in all, %d reservations have a value that a script refuses", r.Machines))
	}
	return out
}

// Checker finds the values that the scripts of a configuration refuse. Records whose values differ only in
// letters and digits share one check, because filling in all scripts for each could take minutes.
type Checker struct {
	conf    *config.Compiled
	used    map[string]bool // whether a script mentions a label
	byShape map[string][]string
}

// Use makes c the configuration to check against. The Checker keeps its results if the scripts stay the same.
func (k *Checker) Use(c *config.Compiled) {
	if k.conf == nil || !slices.Equal(k.conf.Config.BootScripts, c.Config.BootScripts) {
		k.used = map[string]bool{}
		k.byShape = map[string][]string{}
	}
	k.conf = c
}

// Reasons is RefusedValues for the shape of r.
func (k *Checker) Reasons(r *reservation.Record) []string {
	if len(k.conf.Config.BootScripts) == 0 {
		return nil
	}
	key := k.shapeOf(r)
	reasons, seen := k.byShape[key]
	if !seen {
		if len(k.byShape) == shapesMax {
			clear(k.byShape)
		}
		reasons = RefusedValues(k.conf, r)
		k.byShape[key] = reasons
	}
	return reasons
}

// Refusals checks the records to which the nodes serve boot files.
func (k *Checker) Refusals(nodes []storage.Node, records iter.Seq[reservation.Record]) (found Refusals) {
	for r := range records {
		reasons := k.Reasons(&r)
		if len(reasons) == 0 || !admitsRecord(k.conf, &r, nodes) {
			continue
		}
		found.Machines++
		if len(found.Examples) < examplesMax {
			found.Examples = append(found.Examples, Refusal{Device: deviceOf(&r), Name: r.Name, Why: reasons[0]})
		}
	}
	return found
}

// FindRefusals is Refusals for a new Checker. c may be nil.
func FindRefusals(c *config.Compiled, nodes []storage.Node, records iter.Seq[reservation.Record]) Refusals {
	if c == nil || len(c.Config.BootScripts) == 0 {
		return Refusals{}
	}
	var k Checker
	k.Use(c)
	return k.Refusals(nodes, records)
}

// RefusedValues names the scripts that the machine of r cannot get because of a value in r, with the reasons.
func RefusedValues(c *config.Compiled, r *reservation.Record) (reasons []string) {
	m := config.Machine{
		Node: netip.IPv4Unspecified(), Address: netip.IPv4Unspecified(), Hardware: "\x00",
		Reservation: &config.CompiledReservation{Reservation: config.FromRecord(r), Name: r.Name, Labels: r.Labels},
	}
	for _, s := range c.Config.BootScripts {
		if _, err := checkedScript(&s, &m, nil); errors.Is(err, placeholder.ErrNoText) {
			reasons = append(reasons, "the boot script "+s.Name+": "+err.Error())
		}
	}
	return reasons
}

// admitsRecord reports whether the nodes serve boot files to the machine of r, which may not be stored yet.
func admitsRecord(c *config.Compiled, r *reservation.Record, nodes []storage.Node) bool {
	m := config.Machine{
		Address:     cmp.Or(r.Address, r.Subnet.Addr()),
		Reservation: &config.CompiledReservation{Reservation: config.FromRecord(r), Record: max(r.Number, 1)},
	}
	return admit(c, &m, nodes) == nil
}

func deviceOf(r *reservation.Record) string {
	switch {
	case r.Hostname != "":
		return r.Hostname
	case r.Address.IsValid():
		return r.Address.String()
	case len(r.Hardware) > 0:
		return config.FormatHardware(r.Hardware[0])
	}
	return strings.Join(config.FromRecord(r).Names(), ", ")
}

// shapeOf returns the shapes of the values of r that the scripts may use.
func (k *Checker) shapeOf(r *reservation.Record) string {
	key := shape(r.Hostname) + "\x00" + shape(r.Name)
	for _, l := range r.Labels {
		if _, known := k.used[l.Key]; !known {
			mentions := func(s config.BootScript) bool { return mentionsLabel(&s, l.Key) }
			k.used[l.Key] = slices.ContainsFunc(k.conf.Config.BootScripts, mentions)
		}
		if k.used[l.Key] {
			key += "\x00" + l.Key + "=" + shape(l.Value)
		}
	}
	return key
}

// shape returns text with an x in the place of each word. A word begins with an ASCII letter or a digit, and
// may contain the signs of Base64, so that hashes and keys have few shapes. The result keeps the beginning of
// a password hash, because only some kinds of hash are allowed. Letters and digits also matter in an entity
// of XML, in a number or a keyword of JSON, and in a number or a time of YAML.
func shape(text string) string {
	if strings.Contains(text, "&") && strings.Contains(text, ";") || scriptsyntax.HasUnknownWord(text) {
		return text
	}
	var out []byte
	if json.Valid([]byte(text)) {
		out = []byte("json")
	}
	if strings.HasPrefix(text, "$") {
		out = []byte(text[:min(len(text), len("$6$"))])
	}
	inWord := false
	for _, c := range []byte(text) {
		alphanumeric := c|' ' >= 'a' && c|' ' <= 'z' || c >= '0' && c <= '9'
		switch {
		case inWord && (alphanumeric || c == '.' || c == '/' || c == '+'):
		case alphanumeric:
			out = append(out, 'x')
			inWord = true
		default:
			out = append(out, c)
			inWord = false
		}
	}
	return string(out)
}
