// Package syncguard decides whether dhcpctl sync may apply a generated file without a person, and keeps the
// state between its runs (see package cmd/dhcpctl/migrate).
//
// An accepted omission is remembered by the keyword of the generated file, because our wording changes
// between releases, and lines move.
//
// Hosts that are left out are remembered one by one. Counting them would take the deletion of one host and
// the omission of another for one event. A run is refused only if a lost reservation belongs to a newly
// omitted host that still has an identifier. Omissions are checked even if nothing would change, because such
// a host changes nothing.
//
// This package is a shell.
package syncguard

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/ops/importer"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// Guard names the reason of a refusal for programs.
type Guard string

// The guards.
const (
	FirstRun      Guard = "first_run"
	Omission      Guard = "omission"
	SharedAddress Guard = "shared_address"
	EmptySite     Guard = "empty_site"
	Removals      Guard = "removals"
	Disappearance Guard = "disappearance"
	Edit          Guard = "edit"
	Conflict      Guard = "conflict"
	Unfinished    Guard = "unfinished"
	Renaming      Guard = "renaming"
	// LeftOut fails a run, but holds back no change.
	LeftOut Guard = "left_out"
)

// Refusal is one reason why a run needs a person. Line is 0 if the reason concerns the whole file.
type Refusal struct {
	Guard  Guard
	File   string
	Line   int
	Text   string
	Remedy string
}

// String returns the refusal as one line.
func (r Refusal) String() string { return r.Cause() + ": " + r.Remedy }

// Cause returns the place and the text.
func (r Refusal) Cause() string {
	if r.Line == 0 {
		return r.File + ": " + r.Text
	}
	return fmt.Sprintf("%s:%d: %s", r.File, r.Line, r.Text)
}

const (
	orAccept       = "or repeat the command with --accept"
	checkGenerator = "check that the file is complete, " + orAccept
)

// Run holds the inputs of one run that the guards need.
type Run struct {
	Files, Site string  // the names of all generated files, and of the site file
	MaxRemovals *uint32 // nil for the default
	Accept      bool    // a person accepts all refusals, and all hosts that are left out
	Before      *State  // after the last run that was not refused

	// Begin sets the other fields anew for each reading of the files.
	After   *State // if this run is not refused
	Losses  []Loss
	Lost    []string // the hosts that the reading removes or moves; OfConfig completes the list
	leftOut []leftOutHost
}

// Begin records a reading of the generated files, of which made is the result. failed holds the files,
// folders and names that could not be read or resolved.
func (r *Run) Begin(report *importer.Report, made *config.Config, failed []string) {
	came, of := report.Came(importer.Reservation)
	r.After = &State{Lost: of - came}
	r.Lost = nil
	r.leftOut = findLeftOut(report, made)
	r.recordLeftOut()
	r.recordLosses(report, failed)
	for i := range made.Subnets {
		if p := made.Subnets[i].Prefix; !slices.Contains(report.Borrowed, p) {
			r.After.Subnets = append(r.After.Subnets, p)
		}
	}
}

// OfFiles returns the refusals that follow from the files alone.
func (r *Run) OfFiles() []Refusal {
	out := r.refusals(r.isNew)
	if r.Before.SiteHasKeys && !r.After.SiteHasKeys {
		out = append(out, Refusal{
			Guard:  EmptySite,
			File:   r.Site,
			Text:   "the site file has lost all its settings",
			Remedy: "restore the file, " + orAccept,
		})
	}
	generated := make(map[netip.Prefix]bool, len(r.After.Subnets))
	for _, p := range r.After.Subnets {
		generated[p] = true
	}
	// The site file can keep such a subnet in the configuration, so OfConfig may not notice the loss.
	for _, p := range r.Before.Subnets {
		if !generated[p] {
			out = append(out, r.disappears("subnet "+p.String()))
		}
	}
	return out
}

// OfLineEnds returns the refusals for the generated files that end inside a line, if a host is lost.
// Call it after OfConfig.
func (r *Run) OfLineEnds(files []string) (out []Refusal) {
	if len(r.Lost) == 0 {
		return nil
	}
	for _, name := range files {
		out = append(out, Refusal{
			Guard:  Unfinished,
			File:   name,
			Text:   "the file ends inside a line, and the host " + r.Lost[0] + " would be removed or moved",
			Remedy: "complete the file and end its last line, " + orAccept,
		})
	}
	return out
}

func (r *Run) disappears(what string) Refusal {
	return Refusal{Guard: Disappearance, File: r.Files, Text: what + " would disappear", Remedy: checkGenerator}
}

// OfDiff returns the refusals that follow from a node's comparison with the base revision, which is 0 if no
// stored revision is the result of an earlier run.
func (r *Run) OfDiff(d *adminv1.DiffConfigResponse, base uint64) (out []Refusal) {
	if base == 0 {
		out = append(out, Refusal{
			Guard:  FirstRun,
			File:   r.Files,
			Text:   "the cluster's configuration does not come from an earlier run of this command",
			Remedy: "read the preview, and repeat the command with --accept",
		})
	}
	if slices.ContainsFunc(d.GetChanges(), removesSharedSetting) {
		out = append(out, r.refusals(r.mayCostSetting)...)
	}
	if base != 0 && slices.ContainsFunc(d.GetChanges(), turnsOnGeneratedNames) {
		out = append(out, Refusal{
			Guard:  Renaming,
			File:   r.Files,
			Text:   "ddns.generate would be turned on, which can rename running machines",
			Remedy: "read the preview of --dry-run, and repeat the command with --accept",
		})
	}
	for _, o := range d.GetOverwritten() {
		if o.GetOutsideFile() {
			out = append(out, r.conflict(o.GetPath()+": "+o.GetText()))
			continue
		}
		if base == 0 {
			continue // The refusal of the first run covers all edits.
		}
		text := o.GetPath() + ": " + o.GetText()
		if o.GetRevision() != 0 {
			text += fmt.Sprintf(" (undoes revision %d by %s)", o.GetRevision(), o.GetAuthor())
		}
		refusal := Refusal{
			Guard:  Edit,
			File:   r.Site,
			Text:   text,
			Remedy: "write the cluster's value into this file, or undo it with --accept",
		}
		if ofHostOrClass(o.GetPath()) {
			refusal.Remedy = "make the same change where the host or class is defined, or undo it with --accept"
		}
		out = append(out, refusal)
	}
	for _, text := range d.GetConflicts() {
		out = append(out, r.conflict(text))
	}
	return out
}

// ofHostOrClass reports whether the path of a change leads to a reservation, a class, or settings by class.
func ofHostOrClass(path string) bool {
	kinds := []config.StepKind{
		config.StepReservation, config.StepGlobalReservation, config.StepClass, config.StepByClass,
	}
	return slices.ContainsFunc(kinds, func(kind config.StepKind) bool {
		return strings.Contains(", "+path, ", "+string(kind)+" ")
	})
}

func removesSharedSetting(c *adminv1.Change) bool {
	return c.GetKind() == string(config.Removed) && !ofHostOrClass(c.GetPath())
}

func turnsOnGeneratedNames(c *adminv1.Change) bool {
	return c.GetKind() == string(config.Added) && strings.HasSuffix(c.GetPath(), "ddns.generate")
}

func (r *Run) conflict(text string) Refusal {
	return Refusal{Guard: Conflict, File: r.Files, Text: text, Remedy: "correct either side, " + orAccept}
}

// OfConfig returns the refusals for the subnets, service addresses, ranges and hosts of now that next lacks.
func (r *Run) OfConfig(now, next *config.Config) (out []Refusal) {
	subnets := make(map[netip.Prefix]*config.Subnet, len(next.Subnets))
	for i := range next.Subnets {
		subnets[next.Subnets[i].Prefix] = &next.Subnets[i]
	}
	for i := range now.Subnets {
		old := &now.Subnets[i]
		kept := subnets[old.Prefix]
		if kept == nil {
			out = append(out, r.disappears("subnet "+old.Prefix.String()))
			continue
		}
		if old.ServiceAddress.IsValid() && !kept.ServiceAddress.IsValid() {
			refusal := r.disappears("the service address " + old.ServiceAddress.String())
			refusal.File = r.Site
			out = append(out, refusal)
		}
		for j := range old.Pools {
			if gone := old.Pools[j].Range; !overlapsPool(kept, gone) {
				out = append(out, r.disappears("range "+gone.String()))
			}
		}
	}
	lost, all := lostHosts(now, next)
	names := humanize.Each(lost, func(old *config.Reservation) string {
		return strings.TrimSpace(old.Hostname + " " + old.Names()[0])
	})
	r.Lost = slices.Concat(names, r.Lost)
	out = append(out, r.ofLostHosts(lost, now, next)...)
	limit := (&config.Source{MaxRemovals: r.MaxRemovals}).LossesMax(all)
	if len(lost) > limit {
		out = append(out, Refusal{
			Guard: Removals,
			File:  r.Files,
			Text: fmt.Sprintf("%d of %d hosts would be removed or moved, such as %s, and --max-removals allows %d",
				len(lost), all, names[0], limit),
			Remedy: checkGenerator,
		})
	}
	return out
}

func overlapsPool(s *config.Subnet, r config.AddrRange) bool {
	return slices.ContainsFunc(s.Pools, func(p config.Pool) bool {
		return !p.Range.Last.Less(r.First) && !r.Last.Less(p.Range.First)
	})
}

// promise is an address or a prefix for one identifier. Without both, it says that the identifier is known.
type promise struct {
	identifier string
	address    netip.Addr
	prefix     netip.Prefix
}

// lostHosts returns the reservations of now that next removes or moves, and the number of all reservations of
// now. It skips the reservations that commands have added, because the nodes keep them.
func lostHosts(now, next *config.Config) (lost []*config.Reservation, all int) {
	promised := make(map[promise]bool)
	eachHost(next, func(r *config.Reservation) {
		for _, name := range r.Names() {
			promised[promise{identifier: name}] = true
			promised[promise{identifier: name, address: r.Address}] = true
			promised[promise{identifier: name, prefix: r.Prefix}] = true
		}
	})
	eachHost(now, func(r *config.Reservation) {
		if r.Keep {
			return
		}
		all++
		for _, name := range r.Names() {
			keepsAddress := promised[promise{identifier: name, address: r.Address}]
			keepsPrefix := promised[promise{identifier: name, prefix: r.Prefix}]
			if !keepsAddress || !keepsPrefix {
				lost = append(lost, r)
				return
			}
		}
	})
	return lost, all
}

// ChangedAddresses returns the addresses of the reservations of c that changes add or alter.
func ChangedAddresses(c *config.Config, changes []*adminv1.Change) (out []netip.Addr) {
	firstStep := func(path string) string {
		step, _, _ := strings.Cut(path, ", ")
		return step
	}
	changed := make(map[string]bool)
	for _, change := range changes {
		if _, rest, ok := strings.Cut(change.GetPath(), string(config.StepReservation)+" "); ok {
			changed[firstStep(rest)] = true
		}
	}
	eachHost(c, func(r *config.Reservation) {
		if r.Address.IsValid() && changed[firstStep(r.Names()[0])] {
			out = append(out, r.Address)
		}
	})
	return out
}

func eachHost(c *config.Config, visit func(*config.Reservation)) {
	for i := range c.Reservations {
		visit(&c.Reservations[i])
	}
	for i := range c.Subnets {
		for j := range c.Subnets[i].Reservations {
			visit(&c.Subnets[i].Reservations[j])
		}
	}
}
