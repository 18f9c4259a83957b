package configfile

import (
	"net/netip"
	"slices"

	"github.com/goccy/go-yaml/ast"

	"port67/storage/config"
)

// DecodeOver adds the settings of a file to base, which is the content of one text, and which it modifies. It
// returns the result as Site.Decode does. Mappings merge by key, and the file's value prevails. Subnets merge
// by prefix, and shared networks by name. Classes, reservations, by-class and option definitions are
// appended, and other lists are replaced. The indexes in the path of a problem are those of the merged text.
func (s Site) DecodeOver(base *config.Config, name string, src []byte, checks ...Check,
) (*config.Config, []Problem) {
	defer oneLargeAtATime(len(src))()
	return s.finish([]*decoder{begin(base, name, src, pieceLen)}, nil, checks)
}

// Peek returns the part that a file for DecodeOver names, and the prefixes of its subnets. readable is false
// if the file is not YAML. Peek ignores all other problems, because such a file need not be valid without its
// base.
func Peek(src []byte) (part string, prefixes []netip.Prefix, readable bool) {
	c := new(config.Config)
	d := begin(c, "", src, pieceLen)
	d.readRest(c.Definitions(), new(config.LeaseTimes)) // DecodeOver reports the problems.
	for i := range c.Subnets {
		if p := c.Subnets[i].Prefix; p.IsValid() {
			prefixes = append(prefixes, p.Masked())
		}
	}
	return c.Part, prefixes, d.broken == nil
}

// replaced makes k, the key of a list of mappings, replace the list of the base instead of extending it.
func replaced[H, E any](at func(*H) *[]E, k key[H]) key[H] {
	take := k.take
	k.take = func(d *decoder, path string, n ast.Node, h *H) {
		*at(h) = nil
		take(d, path, n, h)
	}
	return k
}

// replacingOf is mappingsOf for a list that replaces the list of the base.
func replacingOf[H, E any](at func(*H) *[]E, of *form[E]) key[H] {
	return replaced(at, mappingsOf(at, of))
}

// matched returns the key for a list of mappings that merge with those of the base if same reports true.
// same compares only the key with the name id.
func matched[H, E any](at func(*H) *[]E, of *form[E], id string, same func(a, b *E) bool) key[H] {
	k := mappingsOf(at, of)
	take := k.take
	k.take = func(d *decoder, path string, n ast.Node, h *H) {
		unmatched := make([]int, len(*at(h)))
		for i := range unmatched {
			unmatched[i] = i
		}
		if len(unmatched) == 0 {
			take(d, path, n, h)
			return
		}
		d.placedSequence(path, n, func(n ast.Node) int {
			named := identityOf(n, of, id)
			found := slices.IndexFunc(unmatched, func(i int) bool { return same(&(*at(h))[i], named) })
			if found < 0 {
				return len(*at(h))
			}
			index := unmatched[found]
			unmatched = slices.Delete(unmatched, found, found+1) // Validate reports a second use as a duplicate.
			return index
		}, func(i int, path string, n ast.Node) {
			if i == len(*at(h)) {
				*at(h) = append(*at(h), *new(E))
			}
			mapping(d, path, n, &(*at(h))[i], of)
		})
	}
	return k
}

// identityOf returns an element that has only the key id of the mapping n. It reports no problems.
func identityOf[E any](n ast.Node, of *form[E], id string) *E {
	named := new(E)
	trial := &decoder{at: make(map[string]position)}
	pairs, _ := trial.pairs("", n)
	for _, p := range pairs {
		if keyText(p) == id {
			of.keys[of.at[id].key].take(trial, "", p.Value, named)
		}
	}
	return named
}
