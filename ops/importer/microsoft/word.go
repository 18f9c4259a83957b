package microsoft

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
)

// oneOf returns the word that e holds, in the spelling of words. It returns the first word if e is empty, and
// also if e holds an unknown word, which it reports.
func (t *translator) oneOf(e *element, words ...string) string {
	if i := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, e.text) }); i >= 0 {
		return words[i]
	}
	if e.text != "" {
		t.Say(e.Place, importer.Omitted, fmt.Sprintf("%.40q is not one of %s, so %s was assumed", e.text,
			strings.Join(words, ", "), words[0]), "correct the value")
	}
	return words[0]
}

// isOn is oneOf for true and false.
func (t *translator) isOn(e *element, usual bool) bool {
	return t.oneOf(e, strconv.FormatBool(usual), strconv.FormatBool(!usual)) == "true"
}

// numberOf is oneOf for a number.
func (t *translator) numberOf(e *element, usual uint64) uint64 {
	n, err := strconv.ParseUint(e.text, 10, 32)
	if err == nil {
		return n
	}
	if e.text != "" {
		t.Say(e.Place, importer.Omitted, fmt.Sprintf("%.40q is not a number, so %d was assumed", e.text, usual),
			"correct the value")
	}
	return usual
}
