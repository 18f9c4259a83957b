package configs

import (
	"fmt"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/rehearsal/change"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/reservation"
)

// planned is a configuration that may replace the current one, next to the data that it has to fit.
type planned struct {
	old, next *config.Compiled  // old is nil before the first configuration
	records   *reservation.Book // without the ended records
	ended     endedRecords
	accounts  []access.Account
	level     uint32
	devices   change.Devices     // that the change can affect
	clashes   []crosscheck.Clash // only the new ones
	lost      [crosscheck.Losses]api.RecordList
	guarded   [crosscheck.Losses]api.RecordList // lost, and the ended records with a name, a note or labels
}

// plan compiles next, which must be valid.
func (s *Service) plan(now *State, next *Next) *planned {
	p := &planned{old: now.Compiled, level: now.level}
	s.Cluster.Read(func(v storage.View) {
		p.records = v.Reservations().Copy()
		p.accounts = new(v.Accounts()).Accounts()
	})
	p.ended = endedBy(now, next, p.records)
	for _, r := range p.ended {
		p.records.Delete(r.Number)
	}
	p.next, _ = config.CompileAt(next.Config, p.level)
	if p.next == nil { // Only the cluster's feature level rules out its lease times, so Apply will refuse it.
		p.next, _ = config.Compile(next.Config)
	}
	p.next.Beside(p.records)
	p.clashes = crosscheck.NewClashes(p.old, p.next, p.records)
	p.devices = change.AffectedDevices(now.Config, next.Config)
	if p.devices == nil { // A block leaves all records as they are.
		p.findLosses()
	}
	return p
}

// conflicts returns the warnings that a person must confirm, as clauses. A new subnet has no clients to harm.
func (p *planned) conflicts() (out []string) {
	if p.old == nil {
		return nil
	}
	for _, c := range p.clashes {
		if _, served := p.old.SubnetOf(c.Addr); served && c.InFile {
			out = append(out, fmt.Sprintf("a device would get %v, the address of %s", c.Addr, c.Use))
		}
	}
	for _, loss := range []crosscheck.Loss{crosscheck.AddressTaken, crosscheck.WrongOptions} {
		if p.guarded[loss].Count > 0 {
			out = append(out, fmt.Sprint("a reservation outside the file ", loss))
		}
	}
	return out
}

// warnings says what the change does to the records, and to everything else that names a subnet.
func (p *planned) warnings() (out []string) {
	for _, c := range p.clashes {
		if c.InFile || p.level < feature.Together {
			out = append(out, c.String())
		} else {
			out = append(out, willRefuse+c.String())
		}
	}
	if p.old == nil {
		return out
	}
	out = append(out, p.ended.warnings()...)
	out = append(out, p.lostRecords()...)
	for _, sub := range p.next.Subnets() {
		if _, known := p.old.Subnet(sub.Prefix); !known {
			out = append(out, p.resized(sub)...)
		}
	}
	return out
}

// willRefuse begins the warning about a configuration that the log does not accept.
const willRefuse = "the cluster will refuse this configuration, because "

// findLosses finds the records that lose their effect.
func (p *planned) findLosses() {
	var untouched map[*config.Link]bool
	if p.old != nil && p.records.Any() {
		untouched = change.CompareLinks(p.old, p.next).Untouched()
	}
	for r := range change.TouchedRecords(p.old, p.records, untouched) {
		loss := crosscheck.LossOf(p.next, p.records, &r)
		if loss != crosscheck.None && loss != crosscheck.LossOf(p.old, p.records, &r) {
			p.lost[loss].Add(&r)
			p.guarded[loss].Add(&r)
		}
	}
	for _, r := range p.ended {
		if r.Name+r.Note != "" || len(r.Labels) > 0 { // A rollback does not restore these.
			p.guarded[crosscheck.LossOf(p.next, p.records, &r)].Add(&r)
		}
	}
}

// overwritten returns the losses of records that protect covers, if next is a file. Its author may not know
// what commands and programs have added.
func (p *planned) overwritten(next *Next) (out []*adminv1.Overwritten) {
	if !slices.ContainsFunc(next.texts, func(t text) bool { return t.isFile }) {
		return nil
	}
	for _, loss := range []crosscheck.Loss{crosscheck.NoSubnet, crosscheck.AddressTaken} {
		if p.guarded[loss].Count > 0 {
			out = append(out, &adminv1.Overwritten{
				Kind: string(config.Removed), Path: "reservation " + p.guarded[loss].String(),
				Text: "outside the file, and would have no effect", OutsideFile: true,
			})
		}
	}
	return out
}

// lostRecords names the records that lose their effect.
func (p *planned) lostRecords() (out []string) {
	for loss := range crosscheck.Losses {
		remedy := "correct or delete these reservations"
		if loss == crosscheck.NoSubnet {
			remedy = api.HomelessRemedy(p.level)
		}
		if p.lost[loss].Count > 0 {
			out = append(out, fmt.Sprintf("after this change, each of these reservations outside the file %v: %v; %s",
				loss, p.lost[loss], remedy))
		}
	}
	return out
}

// resized describes what does not follow the new prefix of sub.
func (p *planned) resized(sub *config.CompiledSubnet) (out []string) {
	overlaps := func(s *config.CompiledSubnet) bool { return s.Prefix.Overlaps(sub.Prefix) }
	if !slices.ContainsFunc(p.old.Subnets(), overlaps) {
		return nil
	}
	warn := func(format string, args ...any) {
		out = append(out, fmt.Sprintf("subnet %v: ", sub.Prefix)+fmt.Sprintf(format, args...))
	}
	for _, a := range p.accounts {
		if part := partOf(sub.Prefix, a.Subnets); part != "" {
			warn("the account %s keeps its rights only for the addresses in %s; an administrator can extend them "+
				"with dhcpctl user update", a.Name, part)
		}
	}
	for _, s := range p.next.Config.Sources {
		if part := partOf(sub.Prefix, s.Subnets); part != "" {
			warn("the source %s can still reserve only the addresses in %s; to extend that, change its key subnets",
				s.Name, part)
		}
	}
	for _, r := range p.next.Config.Receivers {
		if part := partOf(sub.Prefix, r.Subnets); part != "" {
			warn("the receiver %s still gets only the events of %s; to extend that, change its key subnets",
				r.Name, part)
		}
	}
	return out
}

// partOf lists the prefixes that lie in subnet. It returns "" if one of them contains the whole subnet.
func partOf(subnet netip.Prefix, prefixes []netip.Prefix) string {
	parts := slices.DeleteFunc(slices.Clone(prefixes), func(p netip.Prefix) bool { return !p.Overlaps(subnet) })
	if slices.ContainsFunc(parts, func(p netip.Prefix) bool { return p.Bits() <= subnet.Bits() }) {
		return ""
	}
	return humanize.Commas(parts, netip.Prefix.String)
}
