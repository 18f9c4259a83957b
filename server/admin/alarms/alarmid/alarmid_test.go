package alarmid

import (
	"net/netip"
	"testing"
)

// Stored mutes and the nodes of the previous release have these subjects.
func TestSubjects_KeepTheirForms(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{QuorumSubject, "quorum"},
		{NodeSubject("n1"), "node n1"},
		{ReceiverSubject("siem"), "receiver siem"},
		{ServerSubject(netip.MustParseAddr("10.67.0.9")), "DHCP server 10.67.0.9"},
		{SubnetSubject("10.67.0.0/16"), "subnet 10.67.0.0/16"},
		{PoolSubject("10.67.1.1-10.67.1.9"), "pool 10.67.1.1-10.67.1.9"},
		{InterfaceSubject("eth0", "n1"), "interface eth0 of n1"},
		{InterfaceSubject("eth0", ""), "interface eth0"},
		{InterfaceSubject("", "n1"), "interfaces of n1"},
		{InterfaceSubject("", ""), "interfaces"},
		{SegmentSubject("lab", ""), "link lab"},
		{SegmentSubject("lab", "10.1.0.1"), "relay agent 10.1.0.1 for lab"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

func TestInterfaceIn(t *testing.T) {
	for _, name := range []string{"eth0", "of", ""} {
		for _, node := range []string{"n1", ""} {
			subject := InterfaceSubject(name, node)
			if got := InterfaceIn(subject, node); got != name {
				t.Errorf("%s: got %q, want %q", subject, got, name)
			}
		}
	}
}

func TestLinkIn(t *testing.T) {
	for _, link := range []string{"lab", "room for guests and link 2"} {
		for _, relays := range []string{"10.1.0.1 and 10.1.0.2", ""} {
			subject := SegmentSubject(link, relays)
			if got := LinkIn(subject); got != link {
				t.Errorf("%s: got %q, want %q", subject, got, link)
			}
		}
	}
}

func TestNamesNode(t *testing.T) {
	for subject, want := range map[string]bool{
		NodeSubject("n1"):              true,
		InterfaceSubject("eth0", "n1"): true,
		NodeSubject("ann1"):            false,
		QuorumSubject:                  false,
	} {
		if got := NamesNode(subject, "n1"); got != want {
			t.Errorf("%s: got %t, want %t", subject, got, want)
		}
	}
}
