package configs

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
)

// keptLen is the maximum number of bytes that are parsed to insert kept reservations into a text one by one.
// Beyond it, their list or the whole text is regenerated, which loses comments.
const keptLen = 4 << 20

// keeping is the outcome for the reservations and blocks that commands have added and that a file lacks.
type keeping struct {
	kept   []placed
	blocks []string        // the classes of the kept blocks
	lost   []config.Change // the reservations and blocks that would be invalid in the file
}

// lose records that the file removes an element.
func (k *keeping) lose(at *config.Step) {
	k.lost = append(k.lost, config.Change{Kind: config.Removed, Path: at.String(), At: at, Text: "removed"})
}

// without removes the kept reservations from lost, and each path that is listed again. It also removes the
// loss of the key keep, because a file that takes a reservation over undoes nothing.
func (k keeping) without(lost []config.Change) []config.Change {
	listed := make(map[string]bool)
	for _, p := range k.kept { // A diff shows it as removed if its subnet has another prefix.
		listed[p.step().String()] = true
	}
	return slices.DeleteFunc(lost, func(c config.Change) bool {
		again := listed[c.Path]
		listed[c.Path] = true
		return again || c.Kind == config.Removed && c.At != nil && c.At.Name == "keep"
	})
}

// placed is a reservation with its scope.
type placed struct {
	in Scope
	*config.Reservation
}

// step returns the place of p in a diff.
func (p placed) step() *config.Step {
	if p.in.Global {
		return &config.Step{Kind: config.StepGlobalReservation, Name: p.Names()[0]}
	}
	subnet := &config.Step{Kind: config.StepSubnet, Name: p.in.String()}
	return &config.Step{Kind: config.StepReservation, Name: p.Names()[0], Outer: subnet}
}

// warnings explains why the configuration differs from the file.
func (k keeping) warnings() (out []string) {
	const kept = "added by a command, so kept although not in the file"
	if len(k.kept) > 0 {
		out = append(out, fmt.Sprintf("%v%s: %s: to remove a reservation, use dhcpctl reservation delete",
			k.kept[0].step(), describeRest(len(k.kept)), kept))
	}
	if len(k.blocks) > 0 {
		out = append(out, fmt.Sprintf("class %s%s: %s: to remove a block, use dhcpctl block delete",
			k.blocks[0], describeRest(len(k.blocks)), kept))
	}
	return out
}

// describeRest returns the words that follow the first of n elements.
func describeRest(n int) string {
	if n < 2 {
		return ""
	}
	return fmt.Sprintf(", and %d more", n-1)
}

// withKept returns a file with the reservations and blocks that commands have added to the current
// configuration (design/configuration.md#record-or-file). It does not modify its arguments.
func withKept(now *State, file Next) (Next, keeping) {
	var k keeping
	if file.restores != 0 || now.Config == nil {
		return file, k
	}
	for _, t := range file.texts {
		k.insertInto(now.Part(t.part), &file, &t)
	}
	return file, k
}

// insertInto inserts what commands have added to the part of t.
func (k *keeping) insertInto(now *Part, file *Next, t *text) {
	var from base
	if t.origin != nil {
		from = baseOf(now, t, nil, "")
	}
	if from.revision == now.Revision {
		return
	}
	if now.Name == "" {
		k.insertBlocks(now, file, from.config)
	}
	added := addedByCommands(now)
	if from.config != nil { // The author has seen the other reservations, and may have removed them.
		added = missingIn(from.config, added)
	}
	if len(added) == 0 {
		return
	}
	added = missingIn(file.Config, added)
	size := 1
	if len(added)*max(len(t.source), len(now.Source(now.Name))) > keptLen {
		size = len(added)
	}
	for some := range slices.Chunk(added, size) {
		k.insert(file, some)
	}
}

// insert adds the reservations to file, except those that would be invalid there.
func (k *keeping) insert(file *Next, some []placed) {
	switch {
	case insertAll(file, some):
		k.kept = append(k.kept, some...)
	case len(some) == 1:
		k.lose(some[0].step())
	default:
		k.insert(file, some[:len(some)/2])
		k.insert(file, some[len(some)/2:])
	}
}

// insertAll adds all of the reservations to file, or none, and reports whether it has added them.
func insertAll(file *Next, some []placed) bool {
	c := *file.Config
	c.Subnets = slices.Clone(c.Subnets)
	lists := (Scope{}).Lists(&c)
	for _, l := range lists {
		*l.List = slices.Clip(*l.List)
	}
	var edit configfile.Edit
	var into *text // A reservation follows its subnet into another part.
	for _, p := range some {
		l, ok := p.listAmong(lists)
		if !ok {
			return false
		}
		r := *p.Reservation
		r.Keep = true
		edit = l.Edit(&c, len(*l.List), configfile.Add)
		t := file.text(edit.PartIn(&c))
		if t == nil || into != nil && t != into {
			return false
		}
		into = t
		*l.List = append(*l.List, r)
	}
	if len(c.Validate()) > 0 {
		return false
	}
	source, err := edit.Rewrite(into.source, file.Config, &c)
	if err == nil {
		*file = file.With(&c, into.part, source)
	}
	return err == nil
}

// listAmong returns the list for p in a configuration whose prefixes may have changed: that of the subnet
// with its address, or else that of the only subnet that overlaps its former subnet.
func (p placed) listAmong(lists []ReservationList) (found ReservationList, ok bool) {
	place := p.in.Prefix
	if !p.in.Global && p.Address.IsValid() {
		place = netip.PrefixFrom(p.Address, p.Address.BitLen())
	}
	n := 0
	for _, l := range lists {
		if l.Scope == p.in || l.Scope.Prefix.Overlaps(place) {
			found = l
			n++
		}
	}
	return found, n == 1
}

// missingIn returns the reservations for whose clients c has no reservation in the same scope.
func missingIn(c *config.Config, all []placed) []placed {
	lists, has := (Scope{}).Lists(c), clientsOf(c)
	return slices.DeleteFunc(all, func(p placed) bool {
		l, ok := p.listAmong(lists)
		return ok && slices.ContainsFunc(p.Names(), func(name string) bool { return has[client{l.Scope, name}] })
	})
}

// client is one identifier of a reservation in a scope.
type client struct {
	in   Scope
	name string
}

func clientsOf(c *config.Config) map[client]bool {
	all := make(map[client]bool)
	for _, l := range (Scope{}).Lists(c) {
		for i := range *l.List {
			for _, name := range (*l.List)[i].Names() {
				all[client{l.Scope, name}] = true
			}
		}
	}
	return all
}

// addedByCommands returns the reservations of the current text that a file does not remove.
func addedByCommands(now *Part) (out []placed) {
	unmarked := addedByKea(now)
	for _, l := range (Scope{}).Lists(now.Config.TextOf(now.Name)) {
		for i := range *l.List {
			if r := &(*l.List)[i]; r.Keep || len(unmarked) > 0 && unmarked[client{l.Scope, r.Names()[0]}] {
				out = append(out, placed{l.Scope, r})
			}
		}
	}
	return out
}

// addedByKea returns the clients that Kea's API has added since the last file, as far as the history shows.
// Below feature.AddedHosts, their reservations did not get the key keep. Files had no mark either, so
// every other revision of that time may be a file.
func addedByKea(now *Part) map[client]bool {
	byKea := func(h *storage.Revision) bool {
		return slices.Contains([]string{"reservation-add", "reservation-update", "reservation-del"}, h.Comment)
	}
	added := make(map[client]bool)
	mayBeFile := func(h *storage.Revision) bool {
		return strings.HasPrefix(h.Source, storage.FileMark) || h.At < now.marksSince && !byKea(h)
	}
	for i := len(now.History) - 1; i > 0 && !mayBeFile(&now.History[i]); i-- {
		if !byKea(&now.History[i]) {
			continue
		}
		after := now.remembered(now.History[i].Revision).config
		for i > 1 && byKea(&now.History[i-1]) { // A series of commands needs only one comparison.
			i--
		}
		before := now.remembered(now.History[i-1].Revision).config
		if before == nil || after == nil {
			continue
		}
		had := clientsOf(before)
		for _, l := range (Scope{}).Lists(after) {
			for j := range *l.List {
				r := &(*l.List)[j]
				if c := (client{l.Scope, r.Names()[0]}); !r.Keep && !had[c] {
					added[c] = true
				}
			}
		}
	}
	return added
}
