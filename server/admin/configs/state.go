package configs

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"port67/internal/feature"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
)

// State is the current configuration.
type State struct {
	Config   *config.Config // nil until the first configuration is applied
	Compiled *config.Compiled
	Revision uint64 // the last revision of any part
	Now      lease.Instant
	level    uint32
	room     *historyRoom
	// marksSince is the instant from which every file has its mark. It is the start of feature level 7.
	marksSince lease.Instant
	parts      []storage.Part // as View.Parts returns them
	filers     [2]string      // the names under which the caller has a last file, its own first
}

// Current returns the current configuration.
func Current(ctx context.Context, b api.Backend, stale bool) (State, error) {
	p := State{room: &historyRoom{ctx: ctx}}
	p.filers = [2]string{filerOf(ctx), filerOf(withInteractive(ctx, !isInteractive(ctx)))}
	err := b.Read(ctx, stale, func(v storage.View) {
		p.Revision, p.Compiled, p.Now, p.level = v.Revision(), v.Config(), v.Clock(), v.Level()
		if p.Compiled != nil {
			p.Config = p.Compiled.Config
		}
		p.parts = v.Parts()
		p.marksSince = v.Calendar().Began()
	})
	p.Now = b.EstimateClock(p.Now)
	return p, err
}

// Level returns the feature level of the cluster.
func (p *State) Level() uint32 { return p.level }

// pinDefaults gives a new configuration the defaults of this release, if the cluster's feature level has
// other defaults. The gate would accept the configuration without them, and clients would get other routes.
func (p *State) pinDefaults(next *config.Config) {
	if p.level < feature.Defaults {
		next.PinDefaults()
	}
	p.fillMaximums(next)
}

// fillMaximums gives a decoded text the lease.max that it needs at the cluster's feature level.
func (p *State) fillMaximums(c *config.Config) {
	if p.level < feature.DefaultAsMax {
		c.FillMaximums()
	}
}

// hasParts reports whether the cluster has named parts, or remembers any.
func (p *State) hasParts() bool { return len(p.parts) > 1 }

func (p *State) stored(name string) storage.Part {
	i, found := slices.BinarySearchFunc(p.parts, name, func(part storage.Part, name string) int {
		return strings.Compare(part.Name, name)
	})
	if !found {
		return storage.Part{Name: name}
	}
	return p.parts[i]
}

// Source returns the current text of a part as its author wrote it, or "" if there is none.
func (p *State) Source(part string) string { return sourceOf(new(p.stored(part).Current())) }

// Site returns the configuration in the form in which texts can be replaced.
func (p *State) Site() configfile.Site { return new(p.Next()).Site(p) }

// ParsePart returns the part that a field of a request names. That part must exist.
func (p *State) ParsePart(field, name string) (string, error) {
	part := config.PartNamed(name)
	if part != "" && !p.Config.HasPart(part) {
		return "", errNoPart(field, name)
	}
	return part, nil
}

func errNoPart(field, name string) error {
	return api.ErrNotFound(field, name, "no such part: dhcpctl config list shows the parts, and a text "+
		"with the key part creates one")
}

// Part is the view of one text on the configuration. Its revisions are those that have changed this text.
// Each stands for the current configuration with that version of the text.
type Part struct {
	*State
	Name     string             // empty for the main text
	Revision uint64             // its last revision, or 0 if there is none
	History  []storage.Revision // its stored revisions, with the current one last
	// lastFile is the last file of the caller, or else the other last file of its account. Its Revision is 0 if
	// the cluster remembers none.
	lastFile     storage.LastFile
	droppedFiles []storage.Revision // the last files of accounts that History no longer has
}

// Part returns the view of a text, which need not exist.
func (p *State) Part(name string) *Part {
	stored := p.stored(name)
	own, _ := stored.LastFile(p.filers[0])
	other, _ := stored.LastFile(p.filers[1])
	return &Part{
		State:        p,
		Name:         name,
		Revision:     stored.Current().Revision,
		History:      stored.History(),
		lastFile:     cmp.Or(own, other),
		droppedFiles: stored.DroppedFiles(),
	}
}

// Current returns the last revision of p. It is zero if there is none.
func (p *Part) Current() storage.Revision { return p.stored(p.Name).Current() }

// inForceAt returns the stored revision of p that was current at a revision of the cluster.
func (p *Part) inForceAt(revision uint64) (storage.Revision, bool) {
	if h, ok := RevisionIn(p.History, revision); ok || !p.hasParts() || revision > p.State.Revision {
		return h, ok
	}
	for _, h := range slices.Backward(p.History) {
		if h.Revision < revision {
			return h, true
		}
	}
	return storage.Revision{}, false
}

// IsAt reports whether p has not changed since a revision of the cluster.
func (p *Part) IsAt(revision uint64) bool {
	return p.Revision <= revision && revision <= p.State.Revision
}

// RevisionIn finds a revision in history.
func RevisionIn(history []storage.Revision, revision uint64) (storage.Revision, bool) {
	for _, h := range history {
		if h.Revision == revision {
			return h, true
		}
	}
	return storage.Revision{}, false
}
