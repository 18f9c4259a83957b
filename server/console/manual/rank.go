package manual

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

const (
	// gapMax is the number of bytes that may separate the two words of a phrase, as in "add a node".
	gapMax = 6
	// leadLen is the number of bytes at the beginning of a section that usually name its subject.
	leadLen = 120
	// formWeight is the value of another form of a word, such as "added" for "add", in occurrences.
	formWeight = 0.7
	// saturation is the weighted number of occurrences at which a term reaches half of its maximum score.
	saturation = 4
)

// field is a text in lower case that describes a section.
type field struct {
	text   string
	weight float64 // of one occurrence
}

// newField returns a field whose weight falls when the text is longer than usual.
func newField(text string, weight float64, usualLen int) field {
	length := float64(len(text)) / float64(usualLen)
	return field{text: lower(text), weight: weight / (0.25 + 0.75*length)}
}

// fieldsOf returns the fields of a section. The first cell of a row is a field, because the references have
// a row for each key, option and alarm.
func fieldsOf(s section) []field {
	fields := []field{
		newField(s.heading, 5, 20),
		newField(s.title, 3, 20),
		newField(s.summary, 3, 80),
		newField(s.text, 1, 1200),
	}
	lead, _, _ := strings.Cut(strings.TrimSpace(s.text), "\n")
	fields = append(fields, newField(lead[:min(len(lead), leadLen)], 1, leadLen))
	for line := range strings.Lines(s.text) {
		if row, found := strings.CutPrefix(line, "| "); found {
			cell, _, _ := strings.Cut(row, " |")
			fields = append(fields, newField(cell, 1.5, 20))
		}
	}
	return fields
}

// match is a section with its rating for a query.
type match struct {
	section

	// counts has the weighted number of occurrences of each term. Each word gives two terms: the word, and
	// the phrase that the word forms with the previous word.
	counts  []float64
	missing int // the number of words that the section lacks
	partial int // the number of words that the section has only inside other words
	score   float64
}

// matchOf counts the words in a section.
func matchOf(s section, words []word) match {
	m := match{section: s}
	fields := fieldsOf(s)
	previous := make([][]span, len(fields))
	for _, w := range words {
		var whole, inside, phrase float64
		for i, f := range fields {
			places := w.whole(f.text)
			for _, at := range places {
				weight := f.weight
				if f.text[at.from:at.to] != w.typed {
					weight *= formWeight
				}
				whole += weight
				if follows(at, previous[i]) {
					phrase += weight
				}
			}
			previous[i] = places
			inside += f.weight * float64(strings.Count(f.text, w.typed))
		}
		if inside+whole == 0 {
			m.missing++
		} else if whole == 0 {
			m.partial++
		}
		m.counts = append(m.counts, cmp.Or(whole, inside), phrase)
	}
	return m
}

// follows reports whether a place begins shortly after one of the earlier places.
func follows(at span, earlier []span) bool {
	return slices.ContainsFunc(earlier, func(e span) bool { return e.to < at.from && at.from <= e.to+gapMax })
}

// rank returns the sections that have any of the words. Sections with more of the words come first, then
// sections with more whole words, and then sections with a higher score. The score is that of BM25F: rare
// terms count more, and each repetition counts less.
func rank(sections []section, words []word) (found []match) {
	having := map[int]float64{} // the number of sections that have each term
	for _, s := range sections {
		m := matchOf(s, words)
		if m.missing == len(words) {
			continue
		}
		found = append(found, m)
		for term, n := range m.counts {
			if n > 0 {
				having[term]++
			}
		}
	}
	for i := range found {
		m := &found[i]
		for term, n := range m.counts {
			rarity := math.Log(1 + float64(len(sections))/(1+having[term]))
			m.score += m.weight * rarity * n / (n + saturation)
		}
	}
	slices.SortStableFunc(found, func(a, b match) int {
		return cmp.Or(a.missing-b.missing, a.partial-b.partial, cmp.Compare(b.score, a.score))
	})
	return found
}
