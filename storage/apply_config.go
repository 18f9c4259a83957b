package storage

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/lease"
	"port67/storage/reservation/pinned"
)

// Limits of the configuration history, which includes the current revision: the number of revisions, and the
// total size of their texts in bytes. The previous revision is always kept.
const (
	revisionsKept = 32
	sourcesKept   = 64 << 20
)

// SourceLenMax is the maximum size of a configuration text in bytes. It is limited because the text is
// replicated, and up to revisionsKept texts are kept. Below feature level 3 the limit is sourceLenMaxLevel2.
const (
	SourceLenMax       = 24 << 20
	sourceLenMaxLevel2 = 4 << 20
)

// Hopeless returns the Result of c if c is refused in every state, so that it need not be written to the log.
func (c SetConfig) Hopeless() (r Result, yes bool) {
	if c.Size() > SourceLenMax {
		return refuse(InvalidConfig, fmt.Sprintf("the text is longer than %d MiB", SourceLenMax>>20)), true
	}
	return Result{}, false
}

// Revision is the current configuration or an earlier one.
type Revision struct {
	Revision uint64
	Source   string // as the administrator wrote it
	Author   string
	Comment  string
	Wall     int64         // wall time of the proposal in seconds since 1970, for display
	At       lease.Instant // cluster time at which it took effect
}

// checkedConfig is a configuration that may replace the current one, with the pins that it may end.
type checkedConfig struct {
	compiled     *config.Compiled
	text         []byte
	pinnedBefore []pinned.Wait
}

// checkConfig returns the configuration of c, or nil and the refusal of c. It does not change s.
func (s *State) checkConfig(c SetConfig) (*checkedConfig, Result) {
	switch {
	case c.Expected != s.revision:
		return nil, refuse(WrongRevision, "the configuration has been changed in the meantime")
	case c.Config == nil:
		return nil, refuse(InvalidConfig, "no configuration given")
	}
	if r, hopeless := c.Hopeless(); hopeless {
		return nil, r
	}
	if r, beyond := c.Beyond(s.level); beyond && !c.passedLevel4(s.level) {
		return nil, r
	}
	if why := s.whyUnfitTexts(c); why != "" {
		return nil, refuse(InvalidConfig, why)
	}
	compiled, text, why := c.compile(s.level)
	if why != "" {
		return nil, refuse(InvalidConfig, why)
	}
	if why := s.whyClashes(compiled); why != "" {
		return nil, refuse(InvalidConfig, why)
	}
	pinnedBefore := s.pinnedAtRisk(compiled)
	if served := slices.Concat(pinnedBefore, s.ended.All()); len(served) > 0 {
		if why := s.whySplitBy(compiled.Beside(s.reservations), served); why != "" {
			return nil, refuse(InvalidConfig, why)
		}
	}
	return &checkedConfig{compiled, text, pinnedBefore}, Result{}
}

// whyClashes returns a refusal if next needs the address of a record for another purpose, and otherwise "".
func (s *State) whyClashes(next *config.Compiled) string {
	if s.before(feature.Together) || !s.reservations.Any() {
		return ""
	}
	for _, c := range crosscheck.NewClashes(s.config, next, s.reservations) {
		if !c.InFile {
			return c.String()
		}
	}
	return ""
}

// setConfig replaces the configuration unless it was changed meanwhile. Leases that are no longer in a pool
// are kept until their address is reusable.
func (s *State) setConfig(c SetConfig) Result {
	next, refusal := s.checkConfig(c)
	if next == nil {
		return refusal
	}
	compiled := next.compiled
	s.retireService(compiled)
	s.followReceivers(compiled.Config)
	s.followSources(compiled.Config)
	s.leases.CountBy(counter(compiled), countUnder(s.config, compiled))
	s.revision = max(s.revision, s.recovery.caution.floor) + 1
	s.noteReplaced(compiled)
	s.awaitNewConfig(compiled)
	s.reassign(func() []netip.Addr { return compiled.Reassigned(s.config) })
	s.distrustOverlapped(compiled)
	former := s.config
	s.config, s.text = compiled.Beside(s.reservations), next.text
	s.markReservedImports(former)
	s.unpin(next.pinnedBefore)
	s.storeTexts(c)
	s.noteWall(c.Wall)
	s.leases.IndexFacets(facetsWanted(compiled)...)
	if len(compiled.NameDomains()) > 0 {
		s.raiseSerials(c.Wall, serialStep)
	}
	s.settled.changed()
	return Result{}
}

// facetsWanted returns the facets by which leases are looked up under c, in addition to address and client.
func facetsWanted(c *config.Compiled) (wanted []lease.Facet) {
	if c.AnswersLeaseQueries() {
		wanted = append(wanted, lease.ByHardware, lease.ByRemoteID, lease.ByRelayID)
	}
	if len(c.NameDomains()) > 0 {
		wanted = append(wanted, lease.ByName)
	}
	return wanted
}

// compile compiles c, or returns the reason why c is invalid. It compiles from the text that snapshots store,
// so that a restored state has exactly the same configuration.
func compile(c *config.Config, level uint32) (out *config.Compiled, text []byte, why string) {
	text, err := c.Marshal()
	if err != nil {
		return nil, nil, err.Error()
	}
	out, err = compileText(text, level)
	if err != nil {
		return nil, nil, err.Error()
	}
	return out, text, ""
}

// CompiledAhead holds the slow results that Apply needs for a configuration.
type CompiledAhead struct {
	of       *config.Config
	needs    requirement
	level    uint32
	compiled *config.Compiled
	text     []byte
}

// Compiled returns c with the slow part of Apply done for a state at the given feature level, so that nobody
// has to wait for the state meanwhile. The result of Apply stays the same. c.Config must be what
// config.Unmarshal has returned for text, and must not be changed afterwards.
func (c SetConfig) Compiled(text []byte, level uint32) SetConfig {
	if c.Config == nil || level < feature.Defaults { // Below that level, compiling changes the Config.
		return c
	}
	if again, err := c.Config.Marshal(); err != nil || !bytes.Equal(again, text) {
		return c
	}
	if compiled, err := compileConfig(c.Config, level); err == nil {
		c.Ahead = &CompiledAhead{of: c.Config, level: level, compiled: compiled, text: text}
		c.Ahead.needs.raise(c.Config.Level())
	}
	return c
}

// Config returns the configuration that will be active if the command is granted.
func (a *CompiledAhead) Config() *config.Compiled { return a.compiled }

func (c SetConfig) compile(level uint32) (out *config.Compiled, text []byte, why string) {
	if a := c.Ahead; a != nil && a.of == c.Config && a.level == level {
		return a.compiled, a.text, ""
	}
	return compile(c.Config, level)
}

func compileText(text []byte, level uint32) (*config.Compiled, error) {
	c, err := config.Unmarshal(text)
	if err != nil {
		return nil, err
	}
	return compileConfig(c, level)
}

func compileConfig(c *config.Config, level uint32) (*config.Compiled, error) {
	if level < feature.Defaults {
		c.PinFormerDefaults()
	}
	compiled, problems := config.CompileAt(c, level)
	if len(problems) > 0 {
		return nil, problemsError(problems)
	}
	return compiled, nil
}

// trimHistory drops the revisions that exceed the limits, in place.
//
// A guarded change of a reservation writes a revision that repeats the text before it. From feature.Repeats
// on, such repeats are counted separately, and are the first to be dropped if the texts are too large.
func (p *Part) trimHistory(level uint32) {
	if level < feature.Repeats {
		p.dropOldestRevisions(level)
		return
	}
	for {
		var repeats []int
		end := len(p.history) // of the revisions whose size counts; the current one cannot be dropped
		for i := 1; i < len(p.history); i++ {
			if p.history[i].Source == p.history[i-1].Source {
				repeats = append(repeats, i)
			}
		}
		if slices.Contains(repeats, end-1) {
			end--
		}
		switch large := tooLarge(p.history[:end]) > 0; {
		case len(repeats) > revisionsKept, large && len(repeats) > 0 && repeats[0] < end:
			p.history = slices.Delete(p.history, repeats[0], repeats[0]+1)
		case len(p.history)-len(repeats) > revisionsKept, large:
			p.history = p.history[1:]
		default:
			return
		}
	}
}

// tooLarge returns the number of oldest revisions to drop so that the texts fit into sourcesKept.
func tooLarge(history []Revision) int {
	total := 0
	for i, r := range slices.Backward(history) {
		if total += len(r.Source); total > sourcesKept && i < len(history)-2 {
			return i + 1
		}
	}
	return 0
}

// recompile compiles the current configuration again for a new feature level.
func (s *State) recompile() {
	if s.config == nil {
		return
	}
	c, err := config.Unmarshal(s.text)
	if err == nil && !s.before(feature.Pins) && c.CopyPins(s.config.Config) {
		if text, err := c.Marshal(); err == nil {
			s.text = text
			s.settled.changed()
		}
	}
	if c, err := compileText(s.text, s.level); err == nil {
		s.config = c.Beside(s.reservations)
	}
}

// problemsError lists the problems of a configuration.
type problemsError []config.Problem

// Error returns the problems, one line each.
func (p problemsError) Error() string {
	var text []byte
	for i, one := range p {
		if i > 0 {
			text = append(text, '\n')
		}
		text = append(append(append(text, one.Path...), ": "...), one.Text...)
	}
	return string(text)
}

// NoteRecordsMax is the maximum number of records in one NoteRecords.
const NoteRecordsMax = 500

// changeZones applies the commands for the zones of DNS servers.
func (s *State) changeZones(c Command) Result {
	if r, beyond := Beyond(c, s.level); beyond {
		return r
	}
	r := Result{}
	switch c := c.(type) {
	case LeadZones:
		s.zones.Term++
		r.Revision = s.zones.Term
	case NoteRecords:
		return s.noteRecords(c)
	case PutZoneKey:
		if why := s.zones.PutKey(c.Key); why != "" {
			return refuse(BadKey, why)
		}
	case DeleteZoneKey:
		s.zones.DeleteKey(c.Name)
	case RetryNames:
		s.zones.Retry(c.Name)
	}
	s.zonesDigest.changed()
	return r
}

func (s *State) noteRecords(c NoteRecords) Result {
	if c.Term != s.zones.Term {
		return refuse(WrongEpoch, "another node has taken over the DNS updates")
	}
	if len(c.Records) > NoteRecordsMax {
		return refuse(Internal, "too many records at once")
	}
	for i := range c.Records {
		if why := c.Records[i].Wrong(); why != "" {
			return refuse(Internal, why)
		}
	}
	for _, r := range c.Records {
		s.zones.Put(r)
	}
	for _, t := range c.Troubles {
		s.zones.NoteTrouble(t)
	}
	if len(c.Troubles) > 0 {
		s.zonesDigest.changed()
	}
	return Result{}
}
