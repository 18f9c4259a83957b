package load

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// Identity is by what the clients of a group are told apart.
type Identity uint8

const (
	// ByHardware shows no identifier.
	ByHardware Identity = iota
	// ByIdentifier shows one of its own in every message (option 61).
	ByIdentifier
	// AtFirst shows one in its DISCOVER and none later, as some boot loaders do.
	AtFirst
	// Cloned are machines that were copied with the identifier of the first: for a server they are one client.
	Cloned
	// ClonedHardware are copies with one hardware address, which differ in their identifiers.
	ClonedHardware
)

// Habits are what real clients do beside the RFCs, or make of the liberties that these leave.
type Habits struct {
	Identity Identity
	// Hostname is the name that the client sends in option 12. If it is empty, the client sends no name.
	Hostname string
	// Declines is how many of the addresses that it is given the client finds in use by somebody else. It declines
	// them, and begins again after ten seconds (RFC 2131 §3.1 step 5).
	Declines int
	// Flickers loses its power as soon as it is offered an address, once, and begins again with another
	// transaction.
	Flickers bool
	// CutAfter loses its power that long after the first ACK, once, and begins again as if it had never been
	// there: a DISCOVER, and no RELEASE; 0: never.
	CutAfter time.Duration
	// Remembers asks in a DISCOVER for the address that it had last, by option 50 and by ciaddr, too. So
	// NetworkManager does once its lease has run out, although ciaddr should be 0 then.
	Remembers bool
	// Relies goes on with its lease if nobody answers when it boots again, as dhclient, dhcpcd and wicked do.
	Relies bool
	// Insists goes on asking for its address when its lease has run out, as desk telephones do that go on using it,
	// until somebody says yes or no.
	Insists bool
	// Stubborn asks for what it was offered until it is answered, as dhcpcd did for years, also of a server that is gone.
	Stubborn bool
	// Deaf does not hear a NAK when it renews, as NetworkManager, or when it boots again, as Zephyr: it counts on
	// its lease until that ends.
	Deaf bool
	// Picky hears only the server whose offer it has taken until that one answers, as iPXE, NetworkManager and Zephyr.
	Picky bool
	// Renumbers takes another transaction identifier for each message, as small network stacks do.
	Renumbers bool
}

// declinePause is how long a client waits after it has declined an address (RFC 2131 §3.1).
const declinePause = 10 * time.Second

// identify gives the client number i of a group that begins with number first what it is told apart by.
func (c *client) identify(first int) {
	own := append([]byte{1}, c.hw[:]...)
	shared := []byte{0xff, byte(first >> 24), byte(first >> 16), byte(first >> 8), byte(first), 0, 2, 'c', 'l', 'o', 'n', 'e'}
	c.name = name(c.hw)
	switch c.plan.Identity {
	case ByIdentifier, AtFirst:
		c.identifier = own
	case Cloned:
		c.identifier = shared
	case ClonedHardware:
		c.identifier = append(own, 'c')
		c.hw = [6]byte(append([]byte{0x02, 0x68}, shared[1:5]...))
	}
	if c.plan.Identity == Cloned || c.plan.Identity == ClonedHardware {
		c.name = "id:" + hex.EncodeToString(c.identifier)
	}
}

// shown is the identifier that a message carries.
func (c *client) shown(kind dhcpv4.MessageType) []byte {
	if c.plan.Identity == AtFirst && kind != dhcpv4.MessageTypeDiscover {
		return nil
	}
	return c.identifier
}

// ignores says whether the client does not listen to a reply that the RFCs would have it obey.
func (c *client) ignores(r reply) bool {
	switch {
	case r.kind == dhcpv4.MessageTypeNak && (c.state == renewing || c.state == rebooting):
		return c.plan.Deaf
	case c.state == requesting && r.kind != dhcpv4.MessageTypeOffer:
		return c.plan.Picky && r.server != c.server
	}
	return false
}

// offered takes an OFFER: mostly it asks for what is offered.
func (c *client) offered(now time.Duration, r reply, w world) {
	w.answered(c, now)
	w.offered(c, now, r)
	if c.plan.Flickers && !c.flickered {
		c.flickered = true
		c.begin(now, w, selecting)
		return
	}
	c.server, c.addr = r.server, r.yiaddr
	c.state, c.tries = requesting, 0
	// The transaction goes on: same xid, same beginning (RFC 2131 §4.4.1).
	c.transmit(now, w)
}

// decline gives back an address that was just given, since somebody else uses it.
func (c *client) decline(now time.Duration, r reply, w world) {
	c.declined = append(c.declined, declined{r.yiaddr, now})
	c.xid = w.nextXID(c)
	w.send(c, request{
		kind: dhcpv4.MessageTypeDecline, xid: c.xid, hw: c.hw, requested: r.yiaddr, server: r.server,
	}, false)
	c.addr, c.server = netip.Addr{}, netip.Addr{}
	c.state, c.due = idle, now+declinePause
}

// declined is an address that the client knows to be used by somebody else, and since when.
type declined struct {
	addr netip.Addr
	at   time.Duration
}

// asked says in words how the client has asked for what it is refused.
func (c *client) asked() string {
	how := map[state]string{
		rebooting: "INIT-REBOOT", renewing: "renewal", rebinding: "rebinding", insisting: "rebinding after the end",
	}[c.state]
	if c.relay < 0 {
		return how + " on the link"
	}
	return fmt.Sprintf("%s behind relay agent %d", how, c.relay+1)
}
