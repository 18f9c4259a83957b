package classify

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"port67/storage/config"
)

// randomTest returns a test of the forms that the index understands, mixed with others.
func randomTest(r *rand.Rand, depth int) string {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	word := func() string { return pick("", "a", "ab", "abc", "b") }
	code := pick("12", "60", "61", "77", "57")
	switch w := word(); r.IntN(9 + 4*min(depth, 1)) {
	case 0:
		return fmt.Sprintf(`pkt.option(%s) == %s%q`, code, pick("", "b"), w)
	case 1:
		return fmt.Sprintf(`b%q == pkt.raw(%s)`, w, code)
	case 2:
		return fmt.Sprintf(`substring(pkt.raw(%s), %d, %d) == b%q`, code, r.IntN(2), r.IntN(4), w)
	case 3:
		return fmt.Sprintf(`pkt.option(%s).startsWith(%q)`, code, w)
	case 4:
		return fmt.Sprintf(`text(pkt.raw(%s)) in [%q, %s]`, code, w, pick(`"b"`, `pkt.interface`))
	case 5:
		return fmt.Sprintf(`hex(substring(pkt.raw(12), 0, number(pkt.raw(%s)))) == "61"`, code)
	case 6:
		return fmt.Sprintf(`pkt.has(%s)`, code)
	case 7:
		return fmt.Sprintf(`member("by-name:%s")`, pick("a", "ab"))
	case 8:
		return fmt.Sprintf(`pkt.option(%s) in []`, code)
	case 9:
		return "!(" + randomTest(r, depth-1) + ")"
	}
	return fmt.Sprintf("(%s %s %s)", randomTest(r, depth-1), pick("&&", "||"), randomTest(r, depth-1))
}

// The index does not change the classes of a message. It only hides errors of tests that cannot be true.
func TestIndex_OnlySavesWork(t *testing.T) {
	r := rand.New(rand.NewPCG(67, 1))
	c := &config.Config{
		Classes: []config.Class{{Name: "by-name", Template: `text(pkt.raw(12))`}},
		Deny:    []string{"by-name:a", "by-name:abc", config.PXE},
	}
	for i := range 300 {
		c.Classes = append(c.Classes, config.Class{Name: fmt.Sprint("c", i), Test: randomTest(r, 2)})
		c.Deny = append(c.Deny, fmt.Sprint("c", i))
	}
	indexed, plain := compile(t, c), compile(t, c)
	earlier := *c
	earlier.Classes = slices.Concat(c.Classes[:1], c.Classes[101:])
	earlier.Deny = c.Deny[200:]
	reused := compileAfter(t, compile(t, &earlier), c)
	plain.index = &index{}
	for i := range plain.used {
		plain.index.always = append(plain.index.always, i)
	}
	if n := len(indexed.index.always); n > 200 {
		t.Fatalf("%d of 300 classes are not in the index", n)
	}
	values := [][]byte{nil, {}, []byte("a"), []byte("ab"), []byte("abc"), []byte("b"), []byte("\x01a\x01b")}
	for range 200 {
		p, sent := packet(), options{}
		for _, code := range []uint8{12, 60, 61, 77, 57} {
			if v := values[r.IntN(len(values))]; v != nil {
				sent[code] = v
			}
		}
		p.Options = sent
		want, _ := plain.Of(p, false)
		for i, set := range []*Set{indexed, reused} {
			if got, _ := set.Of(p, false); !slices.Equal(got, want) {
				t.Fatalf("set %d, options %q: got %v, want %v", i, sent, got, want)
			}
		}
	}
}

// thousands returns 5,000 classes in the forms that imports produce. packet() is in one of them.
func thousands(t testing.TB) *Set {
	t.Helper()
	c := one(config.Class{Name: "it", Test: `relay.circuit_id == b"ge-0"`})
	for i := range 5000 {
		test := []string{
			`relay.circuit_id == b"ge-%04d"`, `pkt.has(60) && substring(pkt.raw(60), 0, 6) == b"v-%04d"`,
			`substring(pkt.raw(60), 0, 6) == b"docsis" && pkt.hardware in ["%d"]`, `pkt.option(12).startsWith("h%d")`,
		}[i%4]
		c.Classes = append(c.Classes, config.Class{Name: fmt.Sprint("c", i), Test: fmt.Sprintf(test, i)})
		c.Deny = append(c.Deny, fmt.Sprint("c", i))
	}
	return compile(t, c)
}

func TestIndex_EvaluatesOnlyWhatCanMatch(t *testing.T) {
	s := thousands(t)
	if found := s.index.candidates(&evaluation{set: s, packet: packet()}); len(found) != 1 ||
		len(s.index.subjects) != 4 {
		t.Errorf("%d tests and %d subjects are evaluated, want 1 and 4", len(found), len(s.index.subjects))
	}
}

func BenchmarkOf_5000Classes(b *testing.B) {
	s, p := thousands(b), packet()
	for b.Loop() {
		s.Of(p, false)
	}
}
