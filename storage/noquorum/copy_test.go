package noquorum_test

import (
	"bytes"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/internal/wallclock"
	"port67/server/boot"
	"port67/server/dhcp"
	"port67/server/dhcp/classify"
	"port67/server/dhcp/exchange"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
	"port67/storage/noquorum"
	"port67/storage/reservation"
	"port67/storage/storagetest"
)

const link, on = "10.67.0.0/16", "without-quorum: {reservations: on}"

var address = netip.MustParseAddr("10.67.1.1")

// site is a cluster of three nodes with one subnet, whose pool has only address.
type site struct {
	*storagetest.NoQuorum
	t *testing.T
}

func newSite(t *testing.T, subnet string) site {
	s := site{storagetest.New(), t}
	s.must(s.Found("c", storagetest.Member("n1", "10.67.0.2"), storagetest.Member("n2", "10.67.0.3")))
	s.must(s.Must(s.set("", subnet)))
	return s
}

func (s site) must(err error) {
	if s.t.Helper(); err != nil {
		s.t.Fatal(err)
	}
}

func (s site) view() storage.View { return storage.ViewOf(s.State) }

// set returns the command for a configuration with top-level keys, and keys of the subnet.
func (s site) set(top, subnet string) storage.SetConfig {
	c, problems := configfile.Decode("", []byte(top+"\nsubnets: [{prefix: "+link+", pools: [10.67.1.1-10.67.1.1], "+
		subnet+"}]"), classify.Accept)
	if len(problems) > 0 {
		s.t.Fatal(problems)
	}
	return storage.SetConfig{Expected: s.view().Revision(), Config: c}
}

func card(n byte) []byte { return []byte{2, 0x67, 0, 0, 0, n} }

func client(n byte) *storage.Client {
	return &storage.Client{Key: lease.HardwareKey(1, card(n)), HType: 1, CHAddr: string(card(n))}
}

// reserve returns the command that gives address to the cards, by changing its record if there is one.
func (s site) reserve(cards ...byte) storage.ChangeReservations {
	r, _ := s.view().Reservations().At(address)
	r.Subnet, r.Address, r.Hardware = netip.MustParsePrefix(link), address, nil
	for _, n := range cards {
		r.Hardware = append(r.Hardware, card(n))
	}
	return storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r, Delete: cards == nil}}}
}

func bind(n byte) storage.Bind {
	return storage.Bind{Client: *client(n), Link: link, Addr: address, Mode: storage.Selecting}
}

// gets checks whether the log would give address to a card.
func (s site) gets(n byte, want bool, when string) {
	s.t.Helper()
	s.must(s.Must(storage.Tick{}))
	if r := s.view().Outlook(bind(n)); (r.Refusal == storage.Granted) != want {
		s.t.Errorf("%s: card %d: got %v %s, want granted: %v", when, n, r.Refusal, r.Detail, want)
	}
	if a, _ := s.view().Suitable(*client(n), link, netip.Addr{}, nil, nil); (a == address) != want {
		s.t.Errorf("%s: card %d is offered %v, want an offer: %v", when, n, a, want)
	}
}

// copyOf returns what node self serves if it has also stored these commands, and the first of them are
// committed.
func (s site) copyOf(self storage.NodeID, committed uint64, stored ...storage.Command) *noquorum.Copy {
	var b bytes.Buffer
	_, err := s.State.Freeze().WriteTo(&b)
	s.must(err)
	state, err := storage.Restore(&b)
	s.must(err)
	return noquorum.Build(state, self, s.Index+committed, func(yield func(uint64, storage.Entry) bool) {
		for i, c := range stored {
			yield(s.Index+1+uint64(i), storage.Entry{At: s.At, Commands: []storage.Command{c}})
		}
	})
}

func TestWait_NeedsEveryMemberAndTheShortLease(t *testing.T) {
	for name, end := range map[string]func(site) []storage.Command{
		"another card": func(s site) []storage.Command { return []storage.Command{s.reserve(2)} },
		"deleted":      func(s site) []storage.Command { return []storage.Command{s.reserve()} },
		"turned off":   func(s site) []storage.Command { return []storage.Command{s.set("", ""), s.reserve(2)} },
		"the file overrules it": func(s site) []storage.Command {
			return []storage.Command{s.set("", on+", reservations: [{address: 10.67.1.1, hardware: 02:67:00:00:00:02}]")}
		},
	} {
		s := newSite(t, on)
		s.must(s.Must(s.reserve(1)))
		s.must(s.Must(end(s)...))
		s.Pass(1000 * time.Hour)
		s.gets(2, false, name+", unconfirmed")
		if c := s.copyOf("n1", 0); c.Len() != 0 {
			t.Errorf("%s: a node serves %d reservations during the wait, want none", name, c.Len())
		}
		taken := s.Apply(storage.TakeLease{Client: *client(2), Addr: address, Left: 60})
		if taken.Refusal != storage.Reserved {
			t.Errorf("%s: an import is %v, want it refused", name, taken.Refusal)
		}
		s.must(s.Must(storage.EndWaits{Through: s.view().Waits().Open() - 1}))
		s.Pass(time.Hour)
		s.gets(2, false, name+", an earlier change is confirmed")
		s.must(s.Must(storage.EndWaits{Through: s.view().Waits().Open()}))
		s.Pass(13 * time.Minute)
		s.gets(2, false, name+", within the grace period")
		s.Pass(time.Minute)
		s.gets(2, true, name+", afterwards")
	}
}

// A node that is cut off may serve card 1 under any identifier.
func TestWait_BarsClientsThatWereOneWithTheFormerDevice(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1)))
	s.must(s.Must(s.reserve(1, 2), bind(2)))
	s.must(s.Must(s.reserve(2)))
	s.Pass(time.Minute)
	before, _ := s.view().Lease(address)
	extended := s.Apply(storage.Extend{Addr: address, Key: client(2).Key, HType: 1, CHAddr: client(2).CHAddr})
	if r := s.Apply(bind(2)); r.Refusal != storage.Granted || r.Lease.Booked != before.Booked ||
		extended.Refusal == storage.Granted {
		t.Errorf("the remaining card: got %+v and an extension %v, want the rest of its booking", r, extended.Refusal)
	}
	s.Pass(1000 * time.Hour)
	s.gets(2, false, "after its booking")
	s.must(s.Must(s.reserve()))
	guest := bind(1)
	if guest.Client.Key = lease.ClientIDKey([]byte("vm")); s.Apply(guest).Refusal == storage.Granted {
		t.Error("a guest on the former card gets the address")
	}
}

func TestGrant_NoLongerThanTheUsualLease(t *testing.T) {
	s := newSite(t, "lease: {default: 10m, max: 1d}, without-quorum: {reservations: on, lease: 1d}")
	s.must(s.Must(s.reserve(1)))
	if l, _ := s.copyOf("n1", 0).Grant(client(1), link, 86400); l.AckedTime != 600 {
		t.Errorf("got %d s, want 600", l.AckedTime)
	}
}

func TestAlone_ScriptForAReservationInTheFile(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.set("next-server: node\nboot-scripts: {a.ipxe: \"echo {{address}}\"}",
		on+", reservations: [{address: 10.67.1.1, hardware: 02:67:00:00:00:01}]")))
	a := boot.WithoutQuorum(s.view(), boot.Request{From: address, Node: netip.MustParseAddr("10.67.0.2"), Name: "a.ipxe"})
	if script, err := a.Script(nil); !strings.Contains(script, address.String()) {
		t.Errorf("got %q, %v; want the script", script, err)
	}
}

func TestChanges_CountANewMember(t *testing.T) {
	s := newSite(t, on)
	before := noquorum.Changes(s.view())
	if s.must(s.Must(storage.PutNode{Node: storagetest.Member("n3", "10.67.0.4")})); noquorum.Changes(s.view()) == before {
		t.Error("no checkpoint would prove to the new node that it is a member")
	}
}

func TestWait_OnlyIfThePromiseShrinks(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1)))
	s.must(s.Must(s.reserve(1, 2), s.set("", "without-quorum: {reservations: on, lease: 20m}")))
	if all := s.view().Waits().All(); len(all) != 0 {
		t.Errorf("after a further card and a longer lease: got %v, want no wait", all)
	}
	s.must(s.Must(s.set("", on)))
	if all := s.view().Waits().All(); len(all) != 1 || all[0].Lease != 1200 {
		t.Errorf("after a shorter lease: got %v, want a wait for 20m", all)
	}
	s.gets(1, true, "its own wait")
}

func TestWait_EndsWithAForcedDeletion(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1), bind(1)))
	s.must(s.Must(s.reserve(2)))
	s.must(s.Must(storage.EndWaits{Through: s.view().Waits().Open()}, storage.DeleteLease{Addr: address, Force: true}))
	s.gets(2, true, "the former device is off")
}

func TestBuild_NeedsEveryStateThatMayBeCommitted(t *testing.T) {
	s := newSite(t, on)
	made := s.reserve(1)
	if got := s.copyOf("n1", 0, made).Len(); got != 0 {
		t.Errorf("an uncommitted reservation: %d are served, want 0", got)
	}
	if l, ok := s.copyOf("n1", 1, made).Grant(client(1), link, 0); !ok || l.Addr != address || l.AckedTime != 600 {
		t.Errorf("a committed reservation: got %+v, %v, want %v for 10m", l, ok, address)
	}
	s.must(s.Must(made))
	back := s.set("", on)
	back.Expected++
	for name, c := range map[string]*noquorum.Copy{
		"off and on again":     s.copyOf("n1", 0, s.set("", ""), back),
		"a node that is new":   s.copyOf("n9", 0),
		"a removed node":       s.copyOf("n2", 0, storage.RemoveNode{ID: "n2"}),
		"an uncommitted other": s.copyOf("n1", 0, s.reserve(2)),
	} {
		if c.Len() != 0 {
			t.Errorf("%s: %d are served, want 0", name, c.Len())
		}
	}
	if _, ok := s.copyOf("n1", 0).Grant(client(2), link, 0); ok {
		t.Error("a device without a reservation is served")
	}
}

func TestPromises_LeaveOutPlacesAndOtherHolders(t *testing.T) {
	s := newSite(t, on+", reservations: [{address: 10.67.2.1, circuit-id: aa}]")
	s.must(s.Must(bind(2), s.reserve(1)))
	if got := s.view().PinnedAddresses(); len(got) != 0 {
		t.Errorf("got %v, want none while another client has a booking", got)
	}
	s.Pass(1000 * time.Hour)
	if s.must(s.Must(storage.Tick{})); len(s.view().PinnedAddresses()) != 1 {
		t.Errorf("got %v, want only %v", s.view().PinnedAddresses(), address)
	}
}

func TestPromises_ANodeKeepsTheAddressThatItHasLeased(t *testing.T) {
	for _, leased := range []bool{false, true} {
		s := newSite(t, on)
		if s.must(s.Must(s.reserve(1))); leased {
			s.must(s.Must(bind(1)))
		}
		join := storage.PutNode{Node: storagetest.Member("n3", address.String())}
		s.must(s.Must(join))
		s.gets(1, leased, "the address of a node")
		s.Pass(1000 * time.Hour)
		s.must(s.Must(join, s.set("deny: [unknown]", on)))
		s.gets(1, leased, "after the node was off for long")
	}
}

// The reserved machine has been off for long, and a node is given its address as a static one.
func TestPromises_AnEndedLeaseDoesNotOpenTheAddressOfANode(t *testing.T) {
	join := storage.PutNode{Node: storagetest.Member("n3", address.String())}
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1), bind(1)))
	s.Pass(1000 * time.Hour)
	s.must(s.Must(join))
	s.gets(1, false, "the node joins later")

	s = newSite(t, on)
	s.must(s.Must(s.reserve(1), bind(1)))
	s.Pass(1000 * time.Hour)
	s.must(s.Must(storage.ReplaceNode{Old: "n2", Node: storagetest.Member("n4", address.String())}))
	s.gets(1, false, "the node replaces another")

	s = newSite(t, "")
	s.must(s.Must(s.reserve(1), bind(1), join))
	s.Pass(1000 * time.Hour)
	s.must(s.Must(s.set("", on)))
	s.gets(1, false, "the setting is turned on later")
}

// offer returns the boot file in the offer of a node without a quorum to card 1, and false if there is no offer.
func (s site) offer(vendor string) (string, bool) {
	m, err := dhcpv4.NewDiscovery(net.HardwareAddr(card(1)), dhcpv4.WithOption(dhcpv4.OptClassIdentifier(vendor)))
	s.must(err)
	m.NumSeconds = 4
	m.GatewayIPAddr = net.IPv4(10, 67, 0, 1)
	q, err := wire4.Parse(m.ToBytes())
	s.must(err)
	c := s.copyOf("n1", 0)
	in := dhcp.Ingress{Interface: "eth0", Prefixes: []netip.Prefix{netip.MustParsePrefix("10.67.0.2/16")}}
	in.Dst = in.Prefixes[0].Addr()
	d := dhcp4.Decide(c.View(), &q, &in, &dhcp4.NodeFacts{
		Node: "n1", NoQuorumCopy: c, Waited: true, Peers: exchange.NewPeers(1, wallclock.System{}),
	})
	reply, _ := dhcp4.Reply(&d, d.Answer.Result, new(dhcp4.Scratch))
	return reply.File, d.Silence == 0 && reply.YIAddr == address
}

func TestAlone_NothingDependsOnALabel(t *testing.T) {
	const top = `boot-file-name: local.efi
next-server: node
classes: [{name: "label:install=yes", boot-file-name: installer.efi}]
boot-scripts: {plain.ipxe: "echo {{hardware}}", image.ipxe: "echo {{label.install}}"}`
	for value, boots := range map[string]bool{"no": true, "yes": false} {
		s := newSite(t, on)
		made := s.reserve(1)
		made.Changes[0].Record.Labels = []reservation.Label{{Key: "install", Value: value}}
		s.must(s.Must(s.set(top, on), made))
		if file, ok := s.offer("PXEClient"); ok != boots || ok && file != "local.efi" {
			t.Errorf("install=%s: firmware gets %q, %v; want local.efi: %v", value, file, ok, boots)
		}
		if file, ok := s.offer("Linux"); !ok || file != "local.efi" {
			t.Errorf("install=%s: the system gets %q, %v; want its address and no installer", value, file, ok)
		}
		request := boot.Request{From: address, Node: netip.MustParseAddr("10.67.0.2"), Name: "plain.ipxe"}
		a := boot.WithoutQuorum(s.view(), request)
		if script, err := a.Script(nil); !strings.Contains(script, config.FormatHardware(card(1))) {
			t.Errorf("a script without labels: got %q, %v", script, err)
		}
		request.Name = "image.ipxe"
		a = boot.WithoutQuorum(s.view(), request)
		if _, err := a.Script(nil); err == nil {
			t.Error("a script with a label is served")
		}
	}
}

func TestKey_RefusesAnUnsuitableLease(t *testing.T) {
	for value, want := range map[string]string{"4m": "at least 5m", "600": "no unit: write a time between 5m and 1d"} {
		_, problems := configfile.Decode("", []byte("subnets: [{prefix: "+link+", without-quorum: {lease: "+value+"}}]"))
		if len(problems) != 1 || !strings.Contains(problems[0].Text, want) {
			t.Errorf("%s: got %v, want one problem with %q", value, problems, want)
		}
	}
}

// A guest shares the card of its host, as a BMC does. They are two clients in every committed state.
func TestGrant_AnUncommittedEntryJoinsNoClients(t *testing.T) {
	s, guest := newSite(t, on), client(1)
	guest.Key = lease.ClientIDKey([]byte("vm"))
	var r reservation.Record
	r.Subnet, r.Address, r.ClientID = netip.MustParsePrefix(link), address.Next(), [][]byte{[]byte("vm")}
	s.must(s.Must(s.reserve(1), storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r}}}, bind(1)))
	if l, ok := s.copyOf("n1", 0).Grant(guest, link, 0); !ok || l.Addr != r.Address {
		t.Fatalf("before: the guest gets %v, %v; want %v", l.Addr, ok, r.Address)
	}
	r, _ = s.view().Reservations().At(r.Address)
	c := s.copyOf("n1", 0, storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r, Delete: true}}})
	if l, ok := c.Grant(guest, link, 0); ok {
		t.Errorf("the guest gets %v, want no answer", l.Addr)
	}
	if _, ok := c.Grant(client(1), link, 0); !ok {
		t.Error("the host is not served")
	}
}

// A node is down, so nothing is confirmed. No node can have served card 2.
func TestWait_UndoingAChangeRestoresTheDevice(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.reserve(1), bind(1)))
	s.must(s.Must(s.reserve(2)))
	if n := s.copyOf("n1", 0).Len(); n != 0 {
		t.Fatalf("%d are served during the wait, want 0", n)
	}
	s.must(s.Must(s.reserve(1)))
	s.Pass(1000 * time.Hour)
	s.gets(1, true, "after the mistake was undone")
	if _, ok := s.copyOf("n1", 0).Grant(client(1), link, 0); !ok {
		t.Error("a lone node does not serve the device")
	}
}

func TestWait_AFurtherCardUnderMatchMAC(t *testing.T) {
	s := newSite(t, on)
	s.must(s.Must(s.set("identity: {match: mac}", on)))
	s.must(s.Must(s.reserve(1)))
	s.must(s.Must(s.reserve(1, 2)))
	s.gets(2, false, "the new card")
	s.gets(1, true, "the only card that a node may serve")
}
