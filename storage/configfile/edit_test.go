package configfile

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"port67/storage/config"
)

// clone returns a copy that can be changed.
func clone(t testing.TB, c *config.Config) *config.Config {
	t.Helper()
	octets, err := c.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	out, err := config.Unmarshal(octets)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// edited returns text with reservation i of subnet 0 added, changed by f, or deleted if f is nil.
func edited(t testing.TB, text string, kind EditKind, i int, f func(*config.Reservation)) string {
	t.Helper()
	old := decode(t, text)
	updated := clone(t, old)
	list := &updated.Subnets[0].Reservations
	switch kind {
	case Add:
		*list = append(*list, config.Reservation{})
		i = len(*list) - 1
		f(&(*list)[i])
	case Change:
		f(&(*list)[i])
	case Delete:
		*list = slices.Delete(*list, i, i+1)
	}
	got, err := Edit{Subnet: 0, Index: i, Kind: kind}.Rewrite(text, old, updated)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func addPrinter(r *config.Reservation) {
	r.Hardware, r.Address = [][]byte{{2, 0x67, 0, 0, 0, 9}}, netip.MustParseAddr("10.67.0.9")
}

const printer = `hardware: "02:67:00:00:00:09"`

// A new element is written in the style of its list, and nothing else changes.
func TestEdit_Add(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"in lines": {
			"subnets:\n  - prefix: 10.67.0.0/16\n    reservations:\n      # the lab\n      - hardware: 02:67:00:00:00:01 # a\n        # b\n" +
				"        # c\n\n    # d\n    t1: 40%\n",
			"subnets:\n  - prefix: 10.67.0.0/16\n    reservations:\n      # the lab\n      - hardware: 02:67:00:00:00:01 # a\n        # b\n" +
				"        # c\n      - " + printer + "\n        address: 10.67.0.9\n\n    # d\n    t1: 40%\n",
		},
		"dashes below the key, no line end": {
			"subnets:\n- prefix: 10.67.0.0/16\n  reservations:\n  - hardware: 02:67:00:00:00:01",
			"subnets:\n- prefix: 10.67.0.0/16\n  reservations:\n  - hardware: 02:67:00:00:00:01\n  - " + printer + "\n    address: 10.67.0.9",
		},
		"brief": {
			"subnets:\n  - prefix: 10.67.0.0/16\n    reservations:\n      - {hardware: 02:67:00:00:00:01}   # a\nt1: 40%\n",
			"subnets:\n  - prefix: 10.67.0.0/16\n    reservations:\n      - {hardware: 02:67:00:00:00:01}   # a\n      - {" + printer +
				", address: 10.67.0.9}\nt1: 40%\n",
		},
		"brackets": {
			"subnets: [{prefix: 10.67.0.0/16, reservations: [{hardware: 02:67:00:00:00:01}]}] # a\n",
			"subnets: [{prefix: 10.67.0.0/16, reservations: [{hardware: 02:67:00:00:00:01}, {" + printer + ", address: 10.67.0.9}]}] # a\n",
		},
		"brackets over lines": {
			"subnets:\n  - prefix: 10.67.0.0/16\n    reservations: [\n      {hardware: 02:67:00:00:00:01} # a\n    ]\n",
			"subnets:\n  - prefix: 10.67.0.0/16\n    reservations: [\n      {hardware: 02:67:00:00:00:01}, # a\n      {" + printer +
				", address: 10.67.0.9}\n    ]\n",
		},
		"empty": {
			"subnets:\n  - prefix: 10.67.0.0/16\n    reservations: []   # none\n    t1: 40%\n",
			"subnets:\n  - prefix: 10.67.0.0/16\n    reservations:   # none\n      - " + printer + "\n        address: 10.67.0.9\n    t1: 40%\n",
		},
		"no key": {
			"subnets:\n- prefix: 10.67.0.0/16 # a\n  # b\n# c\nt1: 40%\n",
			"subnets:\n- prefix: 10.67.0.0/16 # a\n  # b\n  reservations:\n  - " + printer + "\n    address: 10.67.0.9\n# c\nt1: 40%\n",
		},
		"no key in brackets": {
			"subnets:\n  - {prefix: 10.67.0.0/16}\n",
			"subnets:\n  - {prefix: 10.67.0.0/16, reservations: [{" + printer + ", address: 10.67.0.9}]}\n",
		},
		"Windows": {
			"subnets:\r\n  - prefix: 10.67.0.0/16\r\n    reservations:\r\n      - hardware: 02:67:00:00:00:01\r\nt1: 40%\r\n",
			"subnets:\r\n  - prefix: 10.67.0.0/16\r\n    reservations:\r\n      - hardware: 02:67:00:00:00:01\r\n      - " + printer +
				"\r\n        address: 10.67.0.9\r\nt1: 40%\r\n",
		},
	} {
		if got := edited(t, c.text, Add, 0, addPrinter); got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, c.want)
		}
	}
}

// No-break spaces from a web page do not cause the whole text to be rewritten.
func TestEdit_PastedBlanks(t *testing.T) {
	text := "subnets:\n\u00a0\u00a0- prefix: 10.67.0.0/16 # a\n    reservations: []\n"
	if got := edited(t, text, Add, 0, addPrinter); !strings.Contains(got, "# a\n    reservations:\n      - "+printer) {
		t.Errorf("got\n%s", got)
	}
}

// The same holds if all lines are indented with no-break spaces, so that they look like keys at the top.
func TestEdit_OnlyPastedBlanks(t *testing.T) {
	text := "subnets:\n\u00a0\u00a0- prefix: 10.67.0.0/16 # a\n"
	want := "subnets:\n  - prefix: 10.67.0.0/16 # a\n    reservations:\n      - " + printer + "\n        address: 10.67.0.9\n"
	if got := edited(t, text, Add, 0, addPrinter); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// If the smallest change is not enough, the reservation or its list is written anew, and the rest is preserved.
func TestEdit_WrittenAnew(t *testing.T) {
	const head, tail = "subnets: # a\n- prefix: 10.67.0.0/16\n  reservations:\n  # b\n", "t1: 40% # c\n"
	const one, two = "  - hardware: 02:67:00:00:00:01 # d\n", "  - " + printer + "\n    hostname: x\n"
	const options = "    options:\n      interface-mtu: 1400\n"
	for name, c := range map[string]struct {
		edit Edit
		want string
	}{
		"the reservation": {Edit{0, 1, Change}, one + two + options},
		"the list":        {Edit{0, 0, Delete}, two + options},
	} {
		text, want := head+one+two+tail, head+c.want+tail
		got, err := c.edit.Rewrite(text, decode(t, text), decode(t, want))
		if err != nil || got != want {
			t.Errorf("%s: got %v,\n%s\nwant\n%s", name, err, got, want)
		}
	}
}

const twoHosts = `subnets:
  - prefix: 10.67.0.0/16
    reservations:
      # the printer
      - hardware: ["02:67:00:00:00:01", 02:67:00:00:00:02]   # both cards
        # moved from 10.67.0.4
        address: '10.67.0.5' # by ada
        hostname: "printer"

      # the scanner, see ticket
      - hostname: scanner # first
        hardware:
          - 02:67:00:00:00:03 # wired
          - 02:67:00:00:00:04 # wireless
        # its end
# the last line`

// Only the one value changes; comments, quotes and the other lines are preserved.
func TestEdit_Change(t *testing.T) {
	for name, c := range map[string]struct {
		i        int
		f        func(*config.Reservation)
		old, new string
	}{
		"address":      {0, func(r *config.Reservation) { r.Address = netip.MustParseAddr("10.67.0.6") }, "'10.67.0.5'", "'10.67.0.6'"},
		"name":         {0, func(r *config.Reservation) { r.Hostname = "plotter" }, `"printer"`, `"plotter"`},
		"one card":     {0, func(r *config.Reservation) { r.Hardware = r.Hardware[1:] }, `["02:67:00:00:00:01", `, "["},
		"other card":   {0, func(r *config.Reservation) { r.Hardware = r.Hardware[:1] }, ", 02:67:00:00:00:02]", "]"},
		"wired only":   {1, func(r *config.Reservation) { r.Hardware = r.Hardware[:1] }, "          - 02:67:00:00:00:04 # wireless\n", ""},
		"no address":   {0, func(r *config.Reservation) { r.Address = netip.Addr{} }, "        address: '10.67.0.5' # by ada\n", ""},
		"no name":      {1, func(r *config.Reservation) { r.Hostname = "" }, "- hostname: scanner # first\n        hardware:", "- hardware:"},
		"a new key":    {0, func(r *config.Reservation) { r.RARP = true }, "\"printer\"\n", "\"printer\"\n        rarp: on\n"},
		"in the front": {1, func(r *config.Reservation) { r.Hardware, r.ClientID = nil, [][]byte{{1, 2}} }, "", ""},
		"a third card": {
			1, func(r *config.Reservation) { r.Hardware = append(r.Hardware, []byte{2, 0x67, 0, 0, 0, 5}) },
			"# wireless\n", "# wireless\n          - \"02:67:00:00:00:05\"\n",
		},
	} {
		got := edited(t, twoHosts, Change, c.i, c.f)
		if want := strings.Replace(twoHosts, c.old, c.new, 1); c.old != "" && got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		}
		if strings.Count(got, "#") < strings.Count(twoHosts, "#")-2 {
			t.Errorf("%s: comments are lost:\n%s", name, got)
		}
	}
}

// Comments directly above or inside a reservation are removed with it. All other comments are preserved.
func TestEdit_Delete(t *testing.T) {
	for i, cut := range [][2]string{{"      # the printer\n", "\n      # the scanner"}, {"      # the scanner", "# the last"}} {
		from, to := strings.Index(twoHosts, cut[0]), strings.Index(twoHosts, cut[1])
		if got := edited(t, twoHosts, Delete, i, nil); got != twoHosts[:from]+twoHosts[to:] {
			t.Errorf("%d: got\n%s", i, got)
		}
	}
	for text, want := range map[string]string{
		"subnets:\n  - prefix: 10.67.0.0/16\n    reservations: # a\n      # b\n\n      # c\n      - hostname: x\n        hardware: 02:67:00:00:00:01\n": "subnets:\n  - prefix: 10.67.0.0/16\n    reservations: [] # a\n      # b\n\n",
		"subnets:\n  - prefix: 10.67.0.0/16\n    reservations: [{hardware: 02:67:00:00:00:01}, {hardware: 02:67:00:00:00:02}]\n":                        "subnets:\n  - prefix: 10.67.0.0/16\n    reservations: [{hardware: 02:67:00:00:00:02}]\n",
		"subnets:\n  - prefix: 10.67.0.0/16\n    reservations: [\n      {hardware: 02:67:00:00:00:01}, # a\n      {hardware: 02:67:00:00:00:02}]\n":     "subnets:\n  - prefix: 10.67.0.0/16\n    reservations: [\n      {hardware: 02:67:00:00:00:02}]\n",
		"subnets:\n  - {prefix: 10.67.0.0/16, reservations: [{hardware: 02:67:00:00:00:01}]}\n":                                                         "subnets:\n  - {prefix: 10.67.0.0/16, reservations: []}\n",
	} {
		if got := edited(t, text, Delete, 0, nil); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

// A text that does not match the configuration in force, because it was read by other rules, is rewritten.
func TestEdit_NeverMeansSomethingElse(t *testing.T) {
	old := decode(t, "t1: 40%\nsubnets: [{prefix: 10.67.0.0/16}]\n")
	updated := clone(t, old)
	updated.Reservations = []config.Reservation{{Hardware: [][]byte{{2, 0x67, 0, 0, 0, 9}}}}
	got, err := Edit{Subnet: Global, Kind: Add}.Rewrite("t1: 30%\nsubnets: [{prefix: 10.67.0.0/16}]\n", old, updated)
	want, _ := Encode(updated)
	if err != nil || got != string(want) {
		t.Errorf("got %v\n%s", err, got)
	}
}

// restyle rewrites a text in another style: different list indentation, brackets, comments and blank lines.
func restyle(t *rapid.T, text string) string {
	root, ok := outline(text)
	if !ok {
		t.Fatalf("not understood:\n%s", text)
	}
	s := styler{t: t, text: text, step: rapid.SampledFrom([]int{0, 2, 4}).Draw(t, "step")}
	s.brief = rapid.Float64Range(0, 0.6).Draw(t, "brief")
	s.block(&root, 0, false)
	out := s.b.String()
	if rapid.Bool().Draw(t, "no line end") {
		out = strings.TrimSuffix(out, "\n")
	}
	return out
}

type styler struct {
	t     *rapid.T
	text  string
	b     strings.Builder
	step  int
	brief float64
	notes int
}

func (s *styler) chance(p float64) bool { return rapid.Float64Range(0, 1).Draw(s.t, "chance") < p }

func (s *styler) raw(p *piece) string { return s.text[p.from:p.to] }

// note randomly writes a comment or nothing.
func (s *styler) note(indent int) {
	if s.chance(0.1) {
		s.notes++
		fmt.Fprintf(&s.b, "%s# note %d: [x] - 'y\n", strings.Repeat(" ", indent), s.notes)
	}
	if s.chance(0.05) {
		s.b.WriteByte('\n')
	}
}

// block writes a list or a mapping in block style. here is true if its first line has already begun.
func (s *styler) block(p *piece, indent int, here bool) {
	for i := range p.parts {
		e := &p.parts[i]
		if i > 0 || !here {
			s.note(indent)
			s.b.WriteString(strings.Repeat(" ", indent))
		}
		head := "- "
		if p.kind == aMapping {
			head = s.text[e.from:e.after]
		}
		s.b.WriteString(head)
		switch v := &e.value; {
		case v.flow || v.kind == aScalar:
			s.b.WriteString(strings.Repeat(" ", 1-len(head)+len(strings.TrimRight(head, " "))) + s.raw(v))
		case s.chance(s.brief):
			s.b.WriteString(" " + s.brackets(v))
		case p.kind == aList:
			s.block(v, indent+2, true)
			continue
		case v.kind == aList:
			s.b.WriteByte('\n')
			s.block(v, indent+s.step, false)
			continue
		default:
			s.b.WriteByte('\n')
			s.block(v, indent+2, false)
			continue
		}
		if s.chance(0.1) {
			s.b.WriteString("  # beside")
		}
		s.b.WriteByte('\n')
	}
}

func (s *styler) brackets(p *piece) string {
	if p.flow || p.kind == aScalar {
		return s.raw(p)
	}
	parts := make([]string, 0, len(p.parts))
	for i := range p.parts {
		e := &p.parts[i]
		text := s.brackets(&e.value)
		if p.kind == aMapping {
			text = s.text[e.from:e.after] + " " + text
		}
		parts = append(parts, text)
	}
	if p.kind == aMapping {
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

// After any edit of any text, the text decodes to the updated configuration, and only lines of the
// reservation have changed.
func TestEdit_AnyTextAnyEdit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		old := anyConfig(t)
		encoded, err := Encode(old)
		if err != nil {
			t.Fatal(err)
		}
		text := restyle(t, string(encoded))
		was, problems := Decode("dhcp.yaml", []byte(text))
		if len(problems) > 0 {
			t.Fatalf("the styler writes what is not valid: %v\n%s", problems, text)
		}
		updated, e := anyEdit(t, was)
		if problems := updated.Validate(); len(problems) > 0 {
			t.Skip(problems)
		}
		got, err := e.Rewrite(text, was, updated)
		if err != nil {
			t.Fatal(err)
		}
		again, problems := Decode("dhcp.yaml", []byte(got))
		if len(problems) > 0 {
			t.Fatalf("%v\n%s", problems, got)
		}
		x, _ := again.Marshal()
		y, _ := updated.Marshal()
		if !bytes.Equal(x, y) {
			t.Fatalf("means something else:\n%s", got)
		}
		wantOthersUnchanged(t, e, text, got)
	})
}

// anyEdit returns c with one reservation added, changed or deleted.
func anyEdit(t *rapid.T, c *config.Config) (*config.Config, Edit) {
	octets, _ := c.Marshal()
	updated, err := config.Unmarshal(octets)
	if err != nil {
		t.Fatal(err)
	}
	e := Edit{Subnet: rapid.IntRange(-1, len(c.Subnets)-1).Draw(t, "subnet")}
	list := &updated.Reservations
	if e.Subnet >= 0 {
		list = &updated.Subnets[e.Subnet].Reservations
	}
	e.Kind = rapid.SampledFrom([]EditKind{Add, Change, Delete}).Draw(t, "kind")
	if len(*list) == 0 {
		e.Kind = Add
	}
	if e.Kind == Add {
		r := config.Reservation{Hardware: [][]byte{{6, 7, 6, 7, 6, 7}}, Hostname: "new"}
		if rapid.Bool().Draw(t, "with settings") {
			r.Settings = anySettings(t)
		}
		*list = append(*list, r)
		e.Index = len(*list) - 1
		return updated, e
	}
	e.Index = rapid.IntRange(0, len(*list)-1).Draw(t, "index")
	if e.Kind == Delete {
		*list = slices.Delete(*list, e.Index, e.Index+1)
		return updated, e
	}
	r := &(*list)[e.Index]
	if rapid.Bool().Draw(t, "hostname") {
		r.Hostname = rapid.SampledFrom([]string{"", "other", "a.example.org"}).Draw(t, "new name")
	}
	if rapid.Bool().Draw(t, "hardware") && len(r.Hardware) > 0 {
		r.Hardware = append(r.Hardware[rapid.IntRange(0, 1).Draw(t, "without"):], []byte{6, 7, 6, 7, 6, 7})
	}
	if rapid.Bool().Draw(t, "RARP") {
		r.RARP = false
	}
	return updated, e
}

// wantOthersUnchanged fails if a line outside the edited reservation has changed, or if an unrelated comment
// is gone.
func wantOthersUnchanged(t *rapid.T, e Edit, before, after string) {
	ed := newEditor(before)
	item, ok := ed.find(e.path(new(config.Config)))
	if !ok && e.Kind != Add {
		t.Fatalf("not understood:\n%s", before)
	}
	own, allowed := "", 1 // the line of the key, or the last one
	if e.Kind != Add {
		from := ed.comment(lineBegin(before, item.from), 0, len(before))
		own = before[from:ed.behind(item.value.to, column(before, item.from))]
		allowed += strings.Count(own, "\n") + 1
	}
	old, now := strings.Split(before, "\n"), strings.Split(after, "\n")
	for len(old) > 0 && len(now) > 0 && old[0] == now[0] {
		old, now = old[1:], now[1:]
	}
	for len(old) > 0 && len(now) > 0 && old[len(old)-1] == now[len(now)-1] {
		old, now = old[:len(old)-1], now[:len(now)-1]
	}
	old = slices.DeleteFunc(old, func(line string) bool { return slices.Contains(now, line) })
	for _, line := range old {
		if strings.HasPrefix(strings.TrimSpace(line), "#") && !(e.Kind == Delete && strings.Contains(own, line)) {
			t.Errorf("lost: %s", line)
		}
	}
	if len(old) > allowed || t.Failed() {
		t.Fatalf("%+v changed %d lines, %d at most were its own:\n%s\n\nbefore\n%s\n\nafter\n%s", e, len(old), allowed,
			strings.Join(old, "\n"), before, after)
	}
}
