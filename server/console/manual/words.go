package manual

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// wordsMax bounds the work of a search, which needs no login.
	wordsMax = 8
	// stemMin is the minimum length of a stem in bytes.
	stemMin = 3
	// fillers are the words of a question that say nothing about its subject.
	fillers = "a an and are be can could do does for from how i in is it must my of on or should the to " +
		"we what when where which why with"
)

// backUp matches the verb for which the manual has the noun "backup".
var backUp = regexp.MustCompile(`\bback(?:s|ed|ing)?[ -]+up\b`)

// word is a word of a query, in lower case.
type word struct {
	typed string
	stems []string // of the typed word, and of the manual's term for it
}

// span is a range of bytes in a text.
type span struct{ from, to int }

// wordsOf splits a query into words. It omits fillers, unless the query has no other words.
func wordsOf(query string) (words []word) {
	all := strings.Fields(backUp.ReplaceAllString(lower(strings.ToValidUTF8(query, " ")), "backup"))
	var telling []string
	for _, typed := range all {
		typed = strings.Trim(typed, "?!,;:\"'`()")
		typed = strings.TrimRight(typed, ".")
		if typed != "" && !slices.Contains(strings.Fields(fillers), typed) {
			telling = append(telling, typed)
		}
	}
	if len(telling) == 0 {
		telling = all
	}
	for _, typed := range telling[:min(len(telling), wordsMax)] {
		w := word{typed: typed, stems: []string{stem(typed)}}
		switch typed { // The manual says "address" and "hardware address" instead.
		case "ip", "ips":
			w.stems = []string{"ip", stem("address")}
		case "mac", "macs":
			w.stems = []string{"mac", stem("hardware")}
		}
		words = append(words, w)
	}
	return words
}

// lower returns a text in lower case. It keeps the few letters whose length would change, so that a span of
// the result is also a span of the text.
func lower(text string) string {
	return strings.Map(func(r rune) rune {
		if small := unicode.ToLower(r); utf8.RuneLen(small) == utf8.RuneLen(r) {
			return small
		}
		return r
	}, text)
}

// stem returns the beginning that the forms of an English word share, such as "reserv" for "reserved" and
// "reservations".
func stem(w string) string {
	for _, endings := range [][]string{
		{"ies", "ied", "es", "s"}, {"ment"}, {"ing", "ion", "ed", "e", "y"}, {"at"},
	} {
		for _, ending := range endings {
			if rest, found := strings.CutSuffix(w, ending); found && len(rest) >= stemMin {
				w = rest
				break
			}
		}
	}
	if last := len(w) - 1; last >= stemMin && w[last] == w[last-1] && 'a' <= w[last] && w[last] <= 'z' {
		return w[:last] // as in "running"
	}
	return w
}

func inWord(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// occurrences returns the places of part in text.
func occurrences(text, part string) (all []span) {
	for at := 0; ; at += len(part) {
		skipped := strings.Index(text[at:], part)
		if skipped < 0 {
			return all
		}
		at += skipped
		all = append(all, span{at, at + len(part)})
	}
}

// whole returns the places where a text in lower case has any form of the word as a whole word.
func (w word) whole(text string) (all []span) {
	for _, s := range w.stems {
		for _, at := range occurrences(text, s) {
			if before, _ := utf8.DecodeLastRuneInString(text[:at.from]); inWord(before) {
				continue
			}
			at.to = len(text) - len(strings.TrimLeftFunc(text[at.to:], inWord))
			if stem(text[at.from:at.to]) == s {
				all = append(all, at)
			}
		}
	}
	return all
}
