package main

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// header is the first line of an input file.
const header = "go test fuzz v1"

// value is one argument of a fuzz target. Its text is the contents of a string or []byte, or else a number,
// true or false.
type value struct{ kind, text string }

// input holds the arguments of a fuzz target.
type input []value

var argument = regexp.MustCompile(`^(\[\]byte|string|byte|uint16|uint32|uint64|bool)\((.*)\)$`)

// read parses the format of String and of go test -fuzz.
func read(text string) (in input, err error) {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	if lines[0] != header {
		return nil, fmt.Errorf("the first line is %q, want %q", lines[0], header)
	}
	for _, line := range lines[1:] {
		m := argument.FindStringSubmatch(line)
		if m == nil {
			return nil, fmt.Errorf("%q has an unknown type", line)
		}
		v := value{m[1], m[2]}
		switch v.kind {
		case "string", "[]byte":
			v.text, err = strconv.Unquote(m[2])
		case "byte":
			var char string
			char, err = strconv.Unquote(m[2])
			n, _ := utf8.DecodeRuneInString(char)
			v.text = strconv.Itoa(int(n))
		}
		if err != nil {
			return nil, fmt.Errorf("%q: %w", line, err)
		}
		in = append(in, v)
	}
	return in, nil
}

// String returns the input in the file format.
func (in input) String() string {
	var b strings.Builder
	b.WriteString(header + "\n")
	for _, v := range in {
		text := v.text
		switch v.kind {
		case "string", "[]byte":
			text = strconv.Quote(text)
		case "byte":
			n, _ := strconv.Atoi(text)
			text = strconv.QuoteRune(rune(n))
		}
		fmt.Fprintf(&b, "%s(%s)\n", v.kind, text)
	}
	return b.String()
}

// change returns a mutation of one of the known inputs, which may contain parts of the other inputs.
func change(r *rand.Rand, known []input) input {
	in := slices.Clone(known[r.IntN(len(known))])
	for range 1 + r.IntN(4) {
		i := r.IntN(len(in))
		switch v := &in[i]; v.kind {
		case "string", "[]byte":
			v.text = string(edit(r, []byte(v.text), known[r.IntN(len(known))][i].text))
		case "byte":
			v.text = strconv.Itoa(r.IntN(1 << 8))
		case "uint16":
			v.text = strconv.Itoa(r.IntN(1 << 16))
		case "uint32":
			v.text = strconv.FormatUint(uint64(r.Uint32()), 10)
		case "uint64":
			v.text = strconv.FormatUint(r.Uint64(), 10)
		case "bool":
			v.text = strconv.FormatBool(r.IntN(2) == 0)
		}
	}
	return in
}

// edge lists boundary bytes, which affect lengths, signs and line structure.
const edge = "\x00\x01\x7f\x80\xff\n\" {}"

// edit mutates b at one position. It may insert a part of other.
func edit(r *rand.Rand, b []byte, other string) []byte {
	from := r.IntN(len(b) + 1)
	to := min(len(b), from+1+r.IntN(16))
	switch n := r.IntN(6); {
	case n == 0: // Delete a part.
		return slices.Delete(b, from, to)
	case n == 1: // Duplicate a part.
		return slices.Insert(b, from, slices.Clone(b[from:to])...)
	case n == 2 && other != "": // Replace a part with bytes from another input.
		i := r.IntN(len(other))
		return slices.Replace(b, from, to, []byte(other[i:min(len(other), i+1+r.IntN(64))])...)
	case from == len(b):
		return append(b, edge[r.IntN(len(edge))])
	case n == 3:
		b[from] = edge[r.IntN(len(edge))]
	case n == 4:
		b[from] ^= 1 << r.IntN(8)
	default:
		b[from] += byte(r.IntN(9)) - 4
	}
	return b
}
