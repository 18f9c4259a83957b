package configs

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/server/admin/api"
	"port67/server/admin/places"
	"port67/server/dhcp/classify"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/reservation"
	"port67/storage/reservation/blocked"
	"port67/storage/reservation/olddevice"
)

// warningsMax is the maximum number of warnings in a diff.
const warningsMax = 100

// warningsOf returns the plausible mistakes that replacing old would introduce. Mistakes that old
// has too are omitted, so that a deliberate setting does not cause a warning at every later change.
func (s *Service) warningsOf(now *State, change *Next, plan *planned) (out []string) {
	old := now.Config
	next := plan.next.Config
	withheld := func(a netip.Addr) (yes bool) {
		s.Cluster.Read(func(v storage.View) {
			id, owned := v.OwnerOfAddress(a)
			n, _ := v.Node(id)
			yes = owned && !n.Removed || v.Reservations().Has(a)
		})
		return yes
	}
	noRecords := func(netip.Prefix) int { return 0 } // lostRecords names them.
	for _, p := range config.LostReservations(old, next, noRecords) {
		out = append(out, p.String())
	}
	out = slices.Concat(out, endedRARP(old, next), redefinedOptions(old, next, plan.records),
		s.refusedValues(old, plan), excludedReservations(old, plan.next), gainedLengths(plan.old, plan.next),
		overriddenBootFiles(old, next))
	found := append(next.WarningsExcept(withheld), next.UninheritedAt(plan.level)...)
	if old != nil && len(found) > 0 {
		before := make(map[string]bool) // by text, because paths change when a list does
		for _, p := range append(old.WarningsExcept(withheld), old.UninheritedAt(plan.level)...) {
			before[p.Text] = true
		}
		found = slices.DeleteFunc(found, func(p config.Problem) bool { return before[p.Text] })
	}
	found = append(found, classify.Warnings(next, old)...)
	out = append(out, change.placed(now, found)...)
	return out[:min(len(out), warningsMax)]
}

// placed returns warnings about n in words. If the caller has sent texts, the warnings have their positions.
func (n *Next) placed(now *State, found []config.Problem) (out []string) {
	var files []configfile.File
	var deleted []string
	for _, t := range n.texts {
		if t.deletes() {
			deleted = append(deleted, t.part)
		} else if t.given.Text != "" {
			files = append(files, t.given)
		}
	}
	if len(found) == 0 || len(files) == 0 || n.restores != 0 {
		for _, p := range found {
			out = append(out, n.Config.DescribePath(p.Path)+": "+p.Text)
		}
		return out
	}
	_, placed := now.Site().Decode(files, deleted, func(c *config.Config) []config.Problem {
		return n.Config.Relocate(found, c)
	})
	return humanize.Each(placed, configfile.Problem.String)
}

// overriddenBootFiles warns about each part that newly meets a class of the main text, if both choose boot
// files. The class takes precedence over the subnets and classes of the part. old may be nil.
func overriddenBootFiles(old, next *config.Config) (out []string) {
	before := cmp.Or(old, new(config.Config)).BootOverrides()
	for _, o := range next.BootOverrides() {
		if !slices.Contains(before, o) {
			out = append(out, fmt.Sprintf("class %s of the main text overrides the boot files of part %s for its "+
				"clients: move the class into a part, or set its file with by-class in the subnets that need it",
				o.Class, o.Part))
		}
	}
	return out
}

// excludedReservations warns if next reserves excluded addresses or prefixes that old, which may be nil, does
// not reserve.
func excludedReservations(old *config.Config, next *config.Compiled) []string {
	if !slices.ContainsFunc(next.Config.Subnets, func(s config.Subnet) bool { return len(s.Exclude) > 0 }) {
		return nil
	}
	reservedIn := func(c *config.Config) (all places.Reserved) {
		for _, l := range (Scope{}).Lists(c) {
			for i := range *l.List {
				all.Add(nil, &(*l.List)[i])
			}
		}
		return all
	}
	before := map[netip.Prefix]bool{}
	for _, p := range reservedIn(cmp.Or(old, &config.Config{})) {
		before[p] = true
	}
	added := slices.DeleteFunc(reservedIn(next.Config), func(p netip.Prefix) bool { return before[p] })
	return added.Warnings(next)
}

// gainedLengths warns about each link that delegates prefixes under old, which may be nil, and gets another
// prefix length under next. Nothing stores the hints of routers (see storage/ia.go).
func gainedLengths(old, next *config.Compiled) (out []string) {
	if old == nil {
		return nil
	}
	seen := make(map[[2]*config.Link]bool)
	for _, sub := range next.Subnets() {
		was, ok := old.Subnet(sub.Prefix)
		if !ok || seen[[2]*config.Link{was.Link, sub.Link}] {
			continue
		}
		seen[[2]*config.Link{was.Link, sub.Link}] = true
		before, openBefore := prefixLengths(was.Link)
		after, openAfter := prefixLengths(sub.Link)
		for _, length := range after {
			opens := slices.Contains(openAfter, length) && !slices.Contains(openBefore, length)
			if len(before) > 0 && (opens || !slices.Contains(before, length)) {
				out = append(out, fmt.Sprintf("the link of %v gains the prefix length /%d: a router whose length hint "+
					"fits it better is renumbered, unless the router names its prefix; check that the pool is "+
					"open only to the routers that should move, or reserve the prefixes", sub.Prefix, length))
			}
		}
	}
	return out
}

// prefixLengths returns the lengths of the unreserved prefixes of a link, in ascending order. open has
// those of the pools that are not restricted to classes.
func prefixLengths(l *config.Link) (all, open []uint8) {
	for _, sub := range l.Subnets {
		for _, p := range sub.Pools {
			if p.Length > 0 && p.Size() > 0 {
				all = append(all, p.Length)
				if len(p.Classes) == 0 {
					open = append(open, p.Length)
				}
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all), open
}

// refusedValues names the stored values that a boot script of p refuses, if p changes the scripts.
func (s *Service) refusedValues(old *config.Config, p *planned) []string {
	next := p.next.Config
	if old == nil || len(next.BootScripts) == 0 || slices.Equal(old.BootScripts, next.BootScripts) {
		return nil
	}
	return s.ScriptWarnings(p.next, p.records.From(reservation.Cursor{}))
}

// redefinedOptions warns of a record whose options next would read differently, because a record stores
// octets.
func redefinedOptions(old, next *config.Config, records *reservation.Book) []string {
	if old == nil || reflect.DeepEqual(old.OptionDefinitions, next.OptionDefinitions) &&
		reflect.DeepEqual(old.OptionSpaces, next.OptionSpaces) {
		return nil
	}
	for r := range records.All(0) {
		if len(r.Options) == 0 {
			continue
		}
		own := config.FromRecord(&r).Options
		before, after := api.OptionsOf(old, own), api.OptionsOf(next, own)
		for i := range min(len(before), len(after)) {
			if before[i].GetName() != "" && before[i].GetValue() != after[i].GetValue() {
				return []string{fmt.Sprintf("the option %s gets another type, but reservations outside the file "+
					"keep its octets, such as that of %v: set the option there again", before[i].GetName(), r.Address)}
			}
		}
	}
	return nil
}

// endedRARP warns about each address that a device gets by RARP under old, but not under next. The device may
// still use the address, and no lease keeps it from other clients (design/dhcpv4.md#rarp).
func endedRARP(old, next *config.Config) (out []string) {
	kept := make(map[rarpAnswer]bool)
	for _, a := range rarpAnswers(next) {
		kept[a] = true
	}
	for _, a := range rarpAnswers(old) {
		if !kept[a] {
			out = append(out, fmt.Sprintf("%s may still use %s, because RARP has no leases: switch the device off "+
				"before another client can get the address", a.card, a.addr))
		}
	}
	return out
}

// rarpAnswer is an address that a network card gets by RARP.
type rarpAnswer struct {
	card string
	addr netip.Addr
}

// rarpAnswers returns the answers of c, which may be nil, in file order.
func rarpAnswers(c *config.Config) (out []rarpAnswer) {
	add := func(all []config.Reservation) {
		for i := range all {
			for _, card := range all[i].Hardware {
				if all[i].RARP {
					out = append(out, rarpAnswer{net.HardwareAddr(card).String(), all[i].Address})
				}
			}
		}
	}
	if c != nil {
		add(c.Reservations)
		for i := range c.Subnets {
			add(c.Subnets[i].Reservations)
		}
	}
	return out
}

// blocksNamed is the maximum number of blocked addresses that a diff describes.
const blocksNamed = 10

// blockWarnings names the blocked addresses that the file of p reserves for new clients.
func (s *Service) blockWarnings(p *planned) (out []string) {
	if p.old == nil {
		return nil
	}
	var first []blocked.Block
	var count int
	frees := s.AllRespond()
	var all []*config.Reservation
	for _, l := range (Scope{}).Lists(p.next.Config) {
		for i := range *l.List {
			all = append(all, &(*l.List)[i])
		}
	}
	for _, k := range slices.Concat(api.FindBlocks(s.Backend, all, p.newBlocks)...) {
		if k.Cause == blocked.BeingFreed && frees && !k.Bound {
			continue
		}
		count++
		if count <= blocksNamed {
			first = append(first, k)
		}
	}
	for i := range first {
		out = append(out, "after this change, "+api.DescribeBlocked(s.Blocked(&first[i])))
	}
	if count > blocksNamed {
		out = append(out, fmt.Sprintf("in total, %d reserved addresses of this change are blocked: after the "+
			"change, dhcpctl reservation list shows them", count))
	}
	return out
}

// newBlocks returns the blocks of r, a reservation of p, except where its client has the reservation already.
func (p *planned) newBlocks(v storage.View, finder *blocked.Finder, r *config.Reservation) []blocked.Block {
	isNew := func(a netip.Addr) bool {
		before, served := v.Config().SubnetOf(a)
		if _, stays := p.next.SubnetOf(a); !served || !stays {
			return false
		}
		was, ok := before.ReservationAt(a)
		return !ok || !was.SameClient(r) || a != r.Address && was.Prefix != r.Prefix
	}
	if !isNew(r.Address) && !isNew(r.Prefix.Addr()) {
		return nil
	}
	blocks := slices.DeleteFunc(finder.All(v, r), func(k blocked.Block) bool { return !isNew(k.Addr) })
	bySetting := olddevice.Declaration{Form: olddevice.BySetting, Now: r}
	for i := range blocks {
		k := &blocks[i]
		after, _ := p.next.SubnetOf(k.Addr)
		switch gone := after.Link.Identity.OldDeviceGone; { // All knows only the setting that is in force.
		case k.Cause == blocked.BeingFreed && !gone:
			k.Cause = blocked.Booked
		case k.Cause == blocked.Booked && gone && k.CoveredBy(v, bySetting):
			k.Cause = blocked.BeingFreed
		}
	}
	return blocks
}

// placeWarnings describes the doubtful places that the file of p reserves for the first time.
func (s *Service) placeWarnings(ctx context.Context, p *planned) []string {
	if p.old == nil {
		return nil
	}
	type key struct {
		subnet netip.Prefix
		place  string
	}
	each := func(c *config.Config, f func(key, *config.Reservation)) {
		for _, l := range (Scope{}).Lists(c) {
			for i := range *l.List {
				if r := &(*l.List)[i]; olddevice.IsForPlace(r) {
					f(key{l.Scope.Prefix, strings.Join(r.Identities(), "")}, r)
				}
			}
		}
	}
	known := map[key]bool{}
	each(p.old.Config, func(k key, _ *config.Reservation) { known[k] = true })
	var check places.Check
	each(p.next.Config, func(k key, r *config.Reservation) {
		if !known[k] {
			check.Add(nil, r, k.subnet)
		}
	})
	return check.PlaceWarnings(ctx, s.Backend, p.next)
}

// closedPoolsNamed is the maximum number of closed pools that a diff names.
const closedPoolsNamed = 10

// recoveryWarnings names the pools that a recovery would keep closed because of the change to next.
func (s *Service) recoveryWarnings(next *config.Compiled) []string {
	all := storage.ClosedBy(s.Cluster.Read, next)
	if len(all) <= closedPoolsNamed {
		return all
	}
	total := fmt.Sprintf("in total, the recovery closes %d pools of this change", len(all))
	return append(all[:closedPoolsNamed], total)
}
