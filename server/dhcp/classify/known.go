package classify

import (
	"bytes"
	"crypto/sha256"
	"maps"
	"reflect"
	"slices"
	"strings"

	"port67/storage/config"
)

// This file keeps a test from being compiled again, because a provisioning system can write thousands.

// standsAlone reports whether the class has a test whose meaning depends only on the definitions of options,
// and not on other classes.
func standsAlone(c *config.Class) bool {
	return c.Test != "" && c.Template == "" && !strings.Contains(c.Test, "member")
}

// definitionsOf returns the part of c on which all tests depend.
func definitionsOf(c *config.Config) *config.Config {
	return &config.Config{OptionDefinitions: c.OptionDefinitions, OptionSpaces: c.OptionSpaces}
}

// knownTests returns the tests of old that mean the same in c, each with an index into old.Classes. old may
// be nil.
func knownTests(old, c *config.Config) map[string]int {
	if old == nil || !reflect.DeepEqual(definitionsOf(old), definitionsOf(c)) {
		return nil
	}
	known := make(map[string]int, len(old.Classes))
	for i := range old.Classes {
		if standsAlone(&old.Classes[i]) {
			known[old.Classes[i].Test] = i
		}
	}
	return known
}

// CheckAfter is Check for a configuration that follows old, whose tests are valid. old may be nil.
func CheckAfter(old, c *config.Config) []config.Problem {
	known := knownTests(old, c)
	return checkExcept(c, func(class *config.Class) bool {
		_, isKnown := known[class.Test]
		return isKnown
	})
}

// checkExcept is Check without the tests that are known to be valid.
func checkExcept(c *config.Config, isValid func(*config.Class) bool) []config.Problem {
	rest := *c
	rest.Classes = slices.Clone(c.Classes)
	for i := range rest.Classes {
		if class := &rest.Classes[i]; standsAlone(class) && isValid(class) {
			class.Test = ""
		}
	}
	return Check(&rest)
}

// fingerprint identifies a test together with the definitions of options.
type fingerprint [fingerprintLen]byte

const fingerprintLen = 12

// Memo remembers valid tests from one run of a program to the next.
type Memo struct {
	earlier, current map[fingerprint]bool
}

// NewMemo returns a Memo that knows the tests in a result of Bytes, which may be nil.
func NewMemo(stored []byte) *Memo {
	m := &Memo{earlier: map[fingerprint]bool{}, current: map[fingerprint]bool{}}
	for ; len(stored) >= fingerprintLen; stored = stored[fingerprintLen:] {
		m.earlier[fingerprint(stored)] = true
	}
	return m
}

// Check is the function Check, but compiles only the tests that m does not know.
func (m *Memo) Check(c *config.Config) []config.Problem {
	definitions, err := definitionsOf(c).Marshal()
	if err != nil {
		return Check(c)
	}
	digest := sha256.Sum256(definitions)
	found := map[fingerprint]bool{}
	problems := checkExcept(c, func(class *config.Class) bool {
		sum := sha256.Sum256(append(digest[:], class.Test...))
		f := fingerprint(sum[:])
		found[f] = true
		return m.earlier[f] || m.current[f]
	})
	if len(problems) == 0 {
		maps.Copy(m.current, found)
	}
	return problems
}

// Accept is the function Accept with the method Check.
func (m *Memo) Accept(c *config.Config) []config.Problem { return accept(c, m.Check(c)) }

// Bytes returns the tests that Check has found valid since NewMemo.
func (m *Memo) Bytes() (stored []byte) {
	byValue := func(a, b fingerprint) int { return bytes.Compare(a[:], b[:]) }
	for _, f := range slices.SortedFunc(maps.Keys(m.current), byValue) {
		stored = append(stored, f[:]...)
	}
	return stored
}
