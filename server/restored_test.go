package server

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/storagetest"
)

// restoreAfter replaces the cluster by one that is restored from a backup of that age.
func (s *site) restoreAfter(t *testing.T, age time.Duration) {
	t.Helper()
	const wall = 1_800_000_000
	s.alone.Apply(storage.Checkpoint{Wall: wall})
	found := storage.Found{
		ClusterID: "restored", CACert: []byte{1}, CAKey: []byte{2}, Node: storagetest.Member("n1", "10.67.0.2"),
	}
	if r := s.alone.State.Revive(found, wall+int64(age/time.Second)); r.Refusal != storage.Granted {
		t.Fatal(r.Detail)
	}
	if err := s.alone.Own(func(int) storage.NodeID { return "n1" }); err != nil {
		t.Fatal(err)
	}
}

// A device that boots after a restore gets its address if its booking of two hours certainly still runs.
func TestServe4_P1_BootAfterARestore(t *testing.T) {
	for age, served := range map[time.Duration]bool{time.Hour: true, 3 * time.Hour: false} {
		s, server := newSite(t)
		say := func(line string) (dhcp4.MessageType, string) {
			payload, in := parseScript(t, strings.Fields(line))
			server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
			kind, a := s.reply(uint32(payload[7]))
			return kind, a.String()
		}
		_, had := say("DISCOVER xid=1")
		say("REQUEST xid=2 sid=10.67.0.2 ip=" + had)
		s.restoreAfter(t, age)
		_, offered := say("DISCOVER xid=3")
		kind, _ := say("REQUEST xid=4 sid=10.67.0.2 ip=" + had)
		if (offered == had) != served || (kind == dhcp4.ACK) != served || kind == dhcp4.NAK {
			t.Errorf("backup of %v: had %s, is offered %s and gets %v; want it served: %t", age, had, offered, kind, served)
		}
	}
}

func TestServe6_P1_BootAfterARestore(t *testing.T) {
	s := newSite6(t, floor6)
	had, _ := s.bind(1, na(1), pd(1))
	s.restoreAfter(t, time.Hour)
	if got, _ := s.bind(1, na(1), pd(1)); !slices.Equal(got, had) {
		t.Errorf("got %v, had %v", got, had)
	}
}

// If the bookings may have ended, only a renewal that names them proves that the client still has them. A
// router that has rebound for less than 20 s may be booting.
func TestServe6_P1_UncertainAfterARestore(t *testing.T) {
	s := newSite6(t, floor6)
	had, server := s.bind(1, na(1), pd(1))
	s.restoreAfter(t, 3*time.Hour)
	for _, m := range []*dhcpv6.Message{
		message(dhcpv6.MessageTypeSolicit, 1, na(1), pd(1)),
		message(dhcpv6.MessageTypeRequest, 1, server, na(1, had[0]), pd(1, had[1])),
		message(dhcpv6.MessageTypeRebind, 1, pd(1, had[1])),
		message(dhcpv6.MessageTypeRebind, 1, na(1, had[0]), pd(1, had[1]), dhcpv6.OptElapsedTime(11*time.Second)),
		message(dhcpv6.MessageTypeRebind, 1, na(1, had[0]), pd(1)),
		message(dhcpv6.MessageTypeRebind, 1, na(1), pd(1), dhcpv6.OptElapsedTime(time.Minute)),
		message(dhcpv6.MessageTypeRenew, 1, server, na(1), pd(1)),
	} {
		if got, _ := gets(s.say(m)); len(got) > 0 {
			t.Errorf("%v gets %v", m.MessageType, got)
		}
	}
	renewal := message(dhcpv6.MessageTypeRenew, 1, server, na(1, had[0]), pd(1, had[1]))
	if got, _ := gets(s.say(renewal)); !slices.Equal(got, had) {
		t.Errorf("renewed as %v, had %v", got, had)
	}
}

// Router 2 got its prefix after the backup. Router 1 boots, and remembers that prefix from long ago.
func TestServe6_P1_ACertainLeaseProvesNoOtherPrefix(t *testing.T) {
	old := newSite6(t, floor6)
	old.bind(1, pd(1))
	taken, _ := old.bind(2, pd(1))

	s := newSite6(t, floor6)
	own, _ := s.bind(1, pd(1))
	s.restoreAfter(t, time.Minute)
	if got, _ := gets(s.say(message(dhcpv6.MessageTypeRebind, 1, pd(1, taken[0])))); !slices.Equal(got, own) {
		t.Errorf("the router that boots gets %v, want %v", got, own)
	}
	running := message(dhcpv6.MessageTypeRebind, 2, pd(1, taken[0]), dhcpv6.OptElapsedTime(time.Minute))
	if got, _ := gets(s.say(running)); !slices.Equal(got, taken) {
		t.Errorf("the running router gets %v, want %v", got, taken)
	}
}
