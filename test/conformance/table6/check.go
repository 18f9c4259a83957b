package table6

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"
)

// This file has the checks that the table uses. All checks except silence fail if there is no reply.

// silence expects no reply.
func silence() Check {
	return Check{Silence: true, See: func(r *Reply, _ *Memory) string {
		if r == nil {
			return ""
		}
		return r.name()
	}}
}

// see turns f into a check. If there is no reply, the check fails without calling f.
func see(f func(r *Reply, m *Memory) string) Check {
	return Check{See: func(r *Reply, m *Memory) string {
		if r == nil {
			return "silent"
		}
		return f(r, m)
	}}
}

// told expects a message type and a status of the whole message.
func told(kind dhcpv6.MessageType, status iana.StatusCode) Check {
	return see(func(r *Reply, _ *Memory) string {
		if r.Message.MessageType == kind && r.status() == status {
			return ""
		}
		return r.name()
	})
}

func advertise() Check { return told(dhcpv6.MessageTypeAdvertise, iana.StatusSuccess) }
func reply() Check     { return told(dhcpv6.MessageTypeReply, iana.StatusSuccess) }

// check turns f into a check of one IA in the reply.
func (i IA) check(f func(t *ToldIA, m *Memory) string) Check {
	return see(func(r *Reply, m *Memory) string {
		t, ok := r.find(i)
		if !ok {
			return "without " + i.String()
		}
		if said := f(&t, m); said != "" {
			return i.String() + ": " + said
		}
		return ""
	})
}

// leases returns the leases of an IA that have a lifetime.
func (t *ToldIA) leases() []ToldLease {
	return slices.DeleteFunc(slices.Clone(t.Leases), func(l ToldLease) bool { return l.Valid == 0 })
}

// what briefly describes the contents of an IA.
func (t *ToldIA) what() string {
	var words []string
	if t.Status != iana.StatusSuccess {
		words = append(words, t.Status.String())
	}
	for _, l := range t.Leases {
		word := "an address"
		if t.Kind == dhcpv6.OptionIAPD {
			word = fmt.Sprintf("a /%d", l.Prefix.Bits())
		}
		if l.Valid == 0 {
			word += " with lifetime 0"
		}
		words = append(words, word)
	}
	if words == nil {
		return "empty"
	}
	return strings.Join(words, ", ")
}

// in expects one lease within a prefix. For a delegated prefix, bits is the expected length.
func (i IA) in(prefix string, bits ...int) Check {
	return i.check(func(t *ToldIA, _ *Memory) string {
		switch l := t.leases(); {
		case len(l) != 1 || t.Status != iana.StatusSuccess:
			return t.what()
		case !netip.MustParsePrefix(prefix).Contains(l[0].Prefix.Addr()):
			return fmt.Sprintf("%s outside %s", t.what(), prefix)
		case len(bits) > 0 && l[0].Prefix.Bits() != bits[0]:
			return t.what()
		}
		return ""
	})
}

// gets expects exactly one lease, for n.
func (i IA) gets(n Name) Check {
	return i.check(func(t *ToldIA, m *Memory) string {
		l := t.leases()
		if len(l) == 1 && l[0].Prefix != n(m) {
			return "another one"
		}
		if len(l) != 1 {
			return t.what()
		}
		return ""
	})
}

// getsNot expects exactly one lease, but not for n.
func (i IA) getsNot(n Name) Check {
	return i.check(func(t *ToldIA, m *Memory) string {
		l := t.leases()
		if len(l) == 1 && l[0].Prefix == n(m) {
			return "that same one"
		}
		if len(l) != 1 {
			return t.what()
		}
		return ""
	})
}

// loses expects a lease with lifetimes of 0.
func (i IA) loses(n Name) Check {
	return i.check(func(t *ToldIA, m *Memory) string {
		for _, l := range t.Leases {
			if l.Prefix == n(m) && l.Valid == 0 && l.Preferred == 0 {
				return ""
			}
		}
		return t.what()
	})
}

// status expects a status and no lease in an IA.
func (i IA) status(want iana.StatusCode) Check {
	return i.check(func(t *ToldIA, _ *Memory) string {
		if t.Status == want && len(t.leases()) == 0 {
			return ""
		}
		return t.what()
	})
}

// done expects the reply to a RELEASE or DECLINE to omit the IA, or to contain it with only Success. RFC 9915
// §18.3.7 requires only the IAs without a lease.
func (i IA) done() Check {
	return see(func(r *Reply, _ *Memory) string {
		if t, ok := r.find(i); ok && (t.Status != iana.StatusSuccess || len(t.leases()) > 0) {
			return fmt.Sprintf("%v: %s", i, t.what())
		}
		return ""
	})
}

// absent expects the reply not to contain the IA.
func (i IA) absent() Check {
	return see(func(r *Reply, _ *Memory) string {
		if t, ok := r.find(i); ok {
			return fmt.Sprintf("%v: %s", i, t.what())
		}
		return ""
	})
}

// times expects the lifetimes of an IA's lease, and its T1 and T2, in seconds.
func (i IA) times(preferred, valid, t1, t2 uint32) Check {
	return i.check(func(t *ToldIA, _ *Memory) string {
		l := t.leases()
		if len(l) == 0 {
			return t.what()
		}
		got := [4]uint32{l[0].Preferred, l[0].Valid, t.T1, t.T2}
		if got != [4]uint32{preferred, valid, t1, t2} {
			return fmt.Sprintf("preferred %d, valid %d, T1 %d, T2 %d", got[0], got[1], got[2], got[3])
		}
		return ""
	})
}

// excludes expects option 67 with the octets b in a delegated prefix, or no such option if b is empty.
func (i IA) excludes(b ...byte) Check {
	return i.check(func(t *ToldIA, _ *Memory) string {
		l := t.leases()
		if len(l) == 1 && bytes.Equal(l[0].Excluded, b) {
			return ""
		}
		if len(l) == 1 && l[0].Excluded == nil {
			return "without option 67"
		}
		if len(l) == 1 {
			return fmt.Sprintf("option 67 is %x", l[0].Excluded)
		}
		return t.what()
	})
}

// sameTimers expects the same T1 and T2 in all IAs.
func sameTimers() Check {
	return see(func(r *Reply, _ *Memory) string {
		for _, t := range r.IAs {
			if t.T1 != r.IAs[0].T1 || t.T2 != r.IAs[0].T2 {
				return fmt.Sprintf("T1 %d and %d, T2 %d and %d", r.IAs[0].T1, t.T1, r.IAs[0].T2, t.T2)
			}
		}
		return ""
	})
}

// has expects an option with these octets.
func has(code int, b ...byte) Check {
	return see(func(r *Reply, _ *Memory) string {
		switch got := r.get(code); {
		case got == nil:
			return fmt.Sprintf("without option %d", code)
		case !bytes.Equal(got, b):
			return fmt.Sprintf("option %d is %x", code, got)
		}
		return ""
	})
}

// none expects these options to be absent.
func none(codes ...int) Check {
	return see(func(r *Reply, _ *Memory) string {
		for _, c := range codes {
			if r.get(c) != nil {
				return fmt.Sprintf("with option %d", c)
			}
		}
		return ""
	})
}

// order expects exactly these options in this order, apart from the identifiers, the IAs, the preference and
// the status.
func order(codes ...int) Check {
	return see(func(r *Reply, _ *Memory) string {
		var got []int
		for _, o := range r.Message.Options.Options {
			switch c := o.Code(); c {
			case dhcpv6.OptionClientID, dhcpv6.OptionServerID, dhcpv6.OptionIANA, dhcpv6.OptionIAPD,
				dhcpv6.OptionPreference, dhcpv6.OptionStatusCode:
			default:
				got = append(got, int(c))
			}
		}
		if slices.Equal(got, codes) {
			return ""
		}
		return fmt.Sprintf("options %v", got)
	})
}

// at expects the destination port of the reply.
func at(port uint16) Check {
	return see(func(r *Reply, _ *Memory) string {
		if r.Dst.Port() == port {
			return ""
		}
		return fmt.Sprintf("to port %d", r.Dst.Port())
	})
}

// through expects the options that each relay agent gets back, starting with the agent nearest to the client.
// Each argument lists option codes, separated by spaces.
func through(codes ...string) Check {
	return see(func(r *Reply, _ *Memory) string {
		var got []string
		for _, relay := range slices.Backward(r.Relays) {
			var back []int
			for _, o := range relay.Options.Options {
				if o.Code() != dhcpv6.OptionRelayMsg {
					back = append(back, int(o.Code()))
				}
			}
			slices.Sort(back)
			got = append(got, strings.Trim(fmt.Sprint(back), "[]"))
		}
		if slices.Equal(got, codes) {
			return ""
		}
		return fmt.Sprintf("relay agents get options %q", got)
	})
}

// home expects each relay agent to get back the fields that it sent.
func home() Check {
	return see(func(r *Reply, m *Memory) string { return strings.Join(r.astray(m.Sent.Whole), "; ") })
}

// differ expects two IAs to have one lease each, and the leases to differ.
func differ(a, b IA) Check {
	return see(func(r *Reply, _ *Memory) string {
		first, _ := r.find(a)
		second, _ := r.find(b)
		x, y := first.leases(), second.leases()
		if len(x) == 1 && len(y) == 1 && !x[0].Prefix.Overlaps(y[0].Prefix) {
			return ""
		}
		if len(x) == 1 && len(y) == 1 {
			return fmt.Sprintf("the same for %v and %v", a, b)
		}
		return fmt.Sprintf("%v: %s, %v: %s", a, first.what(), b, second.what())
	})
}

// apart expects the lease of an IA not to be adjacent to another client's lease for the same IA.
func apart(client int, ia IA) Check {
	return see(func(r *Reply, m *Memory) string {
		t, _ := r.find(ia)
		other := ia.had(m.All[client]).Addr()
		for _, l := range t.leases() {
			if a := l.Prefix.Addr(); a == other.Next() || a == other.Prev() || a == other {
				return "the next one"
			}
		}
		return ""
	})
}
