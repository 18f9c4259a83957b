package storage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"port67/internal/feature"
	"port67/storage/lease"
)

// This file keeps one history for each text of the configuration (design/configuration.md#parts).

// deletedPartsKept is the number of parts without a text whose history and result of sync the state keeps.
const deletedPartsKept = 32

// PartText is the text of a named part, as its author wrote it.
type PartText struct{ Part, Source string }

// Part is what the state keeps about one text of the configuration. Its slices are never changed in place.
type Part struct {
	Name string // empty for the main text
	// Created is the first revision of a named part.
	Created uint64

	history   []Revision // oldest first; a revision without a Source has deleted the named part
	lastFiles lastFiles  // the last file of each account (level 11)
	sync      SyncState  // the result of the last run of dhcpctl sync (level 11)
}

// Parts returns the main text, and then the named parts by name, including recently deleted ones.
func (v View) Parts() []Part { return append([]Part{v.s.main}, v.s.parts...) }

// Part returns one of the Parts. It has only a Name if the state knows no such part.
func (v View) Part(name string) Part { return v.s.part(name) }

// Configured returns the time of the last change of the configuration, or 0 if there was none.
func (v View) Configured() lease.Instant { return v.s.configured() }

// History returns the stored revisions of p, oldest first. The caller must not change them.
func (p Part) History() []Revision { return p.history }

// Current returns the last revision of p. It is zero if there is none.
func (p Part) Current() Revision {
	if len(p.history) == 0 {
		return Revision{}
	}
	return p.history[len(p.history)-1]
}

// Sync returns the state of dhcpctl sync for p.
func (p Part) Sync() SyncState { return p.sync }

func (s *State) partIndex(name string) (int, bool) {
	return slices.BinarySearchFunc(s.parts, name, func(p Part, name string) int {
		return strings.Compare(p.Name, name)
	})
}

func (s *State) part(name string) Part {
	if name == "" {
		return s.main
	}
	if i, found := s.partIndex(name); found {
		return s.parts[i]
	}
	return Part{Name: name}
}

// putPart replaces or adds a part.
func (s *State) putPart(p Part) {
	s.settled.changed()
	if p.Name == "" {
		s.main = p
		return
	}
	s.parts = slices.Clone(s.parts)
	i, found := s.partIndex(p.Name)
	if found {
		s.parts = slices.Delete(s.parts, i, i+1)
	}
	if len(p.history) > 0 || p.sync != (SyncState{}) {
		s.parts = slices.Insert(s.parts, i, p)
	}
}

func (s *State) configured() lease.Instant {
	last := s.main.Current().At
	for i := range s.parts {
		last = max(last, s.parts[i].Current().At)
	}
	return last
}

// usesParts reports whether c needs feature.Parts for its texts.
func (c SetConfig) usesParts() bool { return c.KeepsMain || len(c.Parts) > 0 }

// Size returns the number of bytes in the texts of c.
func (c SetConfig) Size() int {
	size := len(c.Source)
	for _, p := range c.Parts {
		size += len(p.Source)
	}
	return size
}

// Same reports whether c and other are the same command, with the same Config value.
func (c SetConfig) Same(other SetConfig) bool {
	return c.Expected == other.Expected && c.Config == other.Config && c.Ahead == other.Ahead &&
		c.Author == other.Author && c.Comment == other.Comment && c.Wall == other.Wall &&
		c.Source == other.Source && c.KeepsMain == other.KeepsMain && slices.Equal(c.Parts, other.Parts)
}

// whyUnfitTexts returns why the texts of c cannot be stored, or "".
func (s *State) whyUnfitTexts(c SetConfig) string {
	if c.KeepsMain && c.Source != "" {
		return "the main text is both kept and replaced"
	}
	replaced := make(map[string]bool, len(c.Parts))
	for _, p := range c.Parts {
		if replaced[p.Part] || p.Source == "" || !c.Config.HasPart(p.Part) {
			return fmt.Sprintf("the text of part %q is repeated, empty or not in the configuration", p.Part)
		}
		replaced[p.Part] = true
	}
	size := c.Size()
	if c.KeepsMain {
		size += len(s.main.Current().Source)
	}
	for i := range s.parts {
		if p := &s.parts[i]; !replaced[p.Name] && c.Config.HasPart(p.Name) {
			size += len(p.Current().Source)
		}
	}
	if size > SourceLenMax {
		return fmt.Sprintf("the texts of all parts together are longer than %d MiB", SourceLenMax>>20)
	}
	return ""
}

// storeTexts adds the current revision to the history of each text that c replaces or deletes.
func (s *State) storeTexts(c SetConfig) {
	texts := slices.Clone(c.Parts)
	if !c.KeepsMain {
		texts = append(texts, PartText{Source: c.Source})
	}
	for i := range s.parts {
		if p := &s.parts[i]; p.Current().Source != "" && !c.Config.HasPart(p.Name) {
			texts = append(texts, PartText{Part: p.Name})
		}
	}
	for _, t := range texts {
		p := s.part(t.Part)
		if len(p.history) == 0 && p.Name != "" {
			p.Created = s.revision
		}
		p.history = append(slices.Clone(p.history), Revision{
			Revision: s.revision, Source: t.Source, Author: c.Author, Comment: c.Comment, Wall: c.Wall, At: s.clock,
		})
		if !s.before(feature.LastFiles) {
			p.noteRevision(len(p.history) - 1)
		}
		untrimmed := slices.Clone(p.history)
		p.trimHistory(s.level)
		p.trimLastFiles(untrimmed)
		s.putPart(p)
	}
	if len(s.parts) > 0 {
		s.forgetDeletedParts()
		s.shareTextLimits()
	}
}

// forgetDeletedParts drops the oldest parts without a text that exceed deletedPartsKept.
func (s *State) forgetDeletedParts() {
	deleted := slices.DeleteFunc(slices.Clone(s.parts), func(p Part) bool { return p.Current().Source != "" })
	slices.SortStableFunc(deleted, func(a, b Part) int {
		return cmp.Or(cmp.Compare(max(a.Current().At, a.sync.Updated), max(b.Current().At, b.sync.Updated)),
			cmp.Compare(a.Current().Revision, b.Current().Revision))
	})
	for _, p := range deleted[:max(0, len(deleted)-deletedPartsKept)] {
		s.putPart(Part{Name: p.Name})
	}
}

// shareTextLimits drops the oldest texts of any part, until all parts together respect the limits of one. It
// never drops a current text.
func (s *State) shareTextLimits() {
	s.dropOldestTexts(sourcesKept, func(p *Part) ([]Revision, bool) { return p.history, len(p.history) > 1 },
		func(p *Part) {
			untrimmed := p.history
			p.history = slices.Clone(p.history[1:]) // The copy frees the dropped text.
			p.trimLastFiles(untrimmed)
		})
	s.dropOldestTexts(lastFileTextsMax,
		func(p *Part) ([]Revision, bool) { return p.lastFiles.dropped, len(p.lastFiles.dropped) > 0 },
		func(p *Part) {
			p.lastFiles.dropped = p.lastFiles.dropped[1:]
			p.trimLastFiles(nil)
		})
}

// dropOldestTexts calls drop for the part with the oldest text, while the texts of all parts exceed a limit.
// texts returns those of one part, oldest first, and whether the first may be dropped.
func (s *State) dropOldestTexts(limit int, texts func(*Part) ([]Revision, bool), drop func(*Part)) {
	for {
		all := ViewOf(s).Parts()
		size := 0
		var oldest *Part
		var oldestRevision uint64
		for i := range all {
			list, droppable := texts(&all[i])
			for j := range list {
				size += len(list[j].Source)
			}
			if droppable && (oldest == nil || list[0].Revision < oldestRevision) {
				oldest = &all[i]
				oldestRevision = list[0].Revision
			}
		}
		if size <= limit || oldest == nil {
			return
		}
		drop(oldest)
		s.putPart(*oldest)
	}
}

func codeParts(s *State, c *coder) {
	if c.present(len(s.parts) > 0) {
		c.list(&s.parts, func(c *coder, p *Part) {
			c.text(&p.Name)
			c.uint(&p.Created)
			c.list(&p.history, codeRevision)
			p.lastFiles.code(c)
			p.sync.code(c)
		})
	}
}
