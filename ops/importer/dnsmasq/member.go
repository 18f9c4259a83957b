package dnsmasq

import (
	"slices"

	"port67/ops/importer"
)

// protocol holds the tests and settings that differ between DHCPv4 and DHCPv6.
type protocol struct {
	speaks   string // the test for its clients, because a class applies to both protocols
	informs  string // the test for a client that asks for no address
	lifetime func(obj *importer.Value, at importer.Place, seconds uint32)
}

func protocol4() protocol {
	return protocol{"option[53].exists or member('BOOTP')", "pkt4.msgtype == 8", lifetime}
}

func protocol6() protocol { return protocol{"option[1].exists", "pkt6.msgtype == 11", lifetime6} }

// ignoredTag is the tag of the hosts with the word ignore.
const ignoredTag = "ignored-hosts"

// listing is a reservation with the tags that its client gets from it.
type listing struct {
	*importer.Value
	id   string
	tags []string
}

// findLocalTags finds the tags of hosts that apply on only some of a protocol's subnets.
func (t *translator) findLocalTags(hosts []*host, subnets []*subnet) {
	for _, h := range hosts {
		for _, tag := range h.set {
			t.local[tag] = t.local[tag] || len(subnets) > 1 && !h.roams()
		}
	}
}

// assignClasses puts the clients of reservations into the classes of their tags, if a condition uses these
// classes. It returns the reservations of clients that another reservation puts into other classes.
func (t *translator) assignClasses() (conflicts []listing) {
	first := make(map[string][]string)
	for _, l := range t.listings {
		var classes []string
		for _, tag := range l.tags {
			if t.members[tag] != "" {
				classes = append(classes, t.members[tag])
			}
		}
		slices.Sort(classes)
		classes = slices.Compact(classes)
		for _, class := range classes {
			l.Add("client-classes", importer.NewText(l.Place, class))
		}
		if other, seen := first[l.id]; !seen {
			first[l.id] = classes
		} else if !slices.Equal(other, classes) {
			conflicts = append(conflicts, l)
		}
	}
	return conflicts
}

// finishClasses completes the classes of one protocol, whose rules c has.
func (t *translator) finishClasses(c *translator) {
	t.ignored(c)
	for _, l := range c.assignClasses() {
		t.Say(l.Place, importer.Omitted,
			"the client has other tags on another link, but here it is in the classes of both links",
			"set the values in its reservations")
	}
}

// dropClass is the class whose clients get no answer.
const dropClass = "DROP"

// ignored creates the class of clients that get no answer, with the rules of c. It comes after all classes
// that its test refers to.
func (t *translator) ignored(c *translator) {
	var tests []string
	var at importer.Place
	for _, d := range c.denied {
		if t.ofRanges(d.when) {
			t.Say(d.Place, importer.Omitted, "the condition depends on the tag of a range",
				"restrict the pool to classes")
			continue
		}
		t.Say(d.Place, importer.Imported, "", "")
		if name, never := c.guard(d.Place, d.when, nil); !never {
			tests, at = append(tests, testOf(name)), d.Place
		}
	}
	if len(tests) == 0 {
		return
	}
	test := c.either(at, "ignored", tests)
	if len(t.subnets) > 0 && len(t.subnets6) > 0 {
		test = "(" + c.protocol.speaks + ") and (" + test + ")"
	}
	v := &importer.Value{Place: at, Form: importer.Object}
	v.Set("name", importer.NewText(at, dropClass))
	v.Set("test", importer.NewText(at, test))
	c.out.Add("client-classes", v)
}
