package rehearsal

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp"
)

// question describes a client's message. This file reads messages without the server's codec, so that a bug
// in that codec cannot hide itself.
type question struct {
	kind, details string
	stage         string // the identifiers, classes and name of the sender
	wantsAddress  bool
}

func readQuestion(t *testing.T, b []byte, ipv6 bool) question {
	if ipv6 {
		return readQuestion6(message6(t, b))
	}
	m := message4(t, b)
	q := question{kind: m.MessageType().String(), stage: "hardware " + m.ClientHWAddr.String()}
	q.wantsAddress = m.MessageType() == dhcpv4.MessageTypeDiscover || m.MessageType() == dhcpv4.MessageTypeRequest
	if m.MessageType() == dhcpv4.MessageTypeNone {
		q.kind, q.wantsAddress = "BOOTREQUEST", true
	}
	if id := m.Options.Get(dhcpv4.OptionClientIdentifier); id != nil {
		q.stage += fmt.Sprintf(", identifier %x", id)
	}
	if class := m.ClassIdentifier(); class != "" {
		q.stage += fmt.Sprintf(", vendor class %q", class)
	}
	if class := m.UserClass(); class != nil {
		q.stage += fmt.Sprintf(", user class %q", class)
	}
	if name := m.HostName(); name != "" {
		q.stage += fmt.Sprintf(", host name %q", name)
	}
	if a := m.RequestedIPAddress(); a != nil {
		q.details += fmt.Sprint(", for ", a)
	}
	if m.IsBroadcast() {
		q.details += ", broadcast flag"
	}
	if list := m.Options.Get(dhcpv4.OptionParameterRequestList); list != nil {
		q.details += fmt.Sprint(", options ", list)
	}
	return q
}

func readQuestion6(m *dhcpv6.Message) question {
	q := question{kind: m.Type().String(), stage: fmt.Sprintf("DUID %x", m.Options.ClientID().ToBytes())}
	for _, ia := range m.Options.IANA() {
		q.stage += fmt.Sprintf(", IAID %x", ia.IaId)
		q.wantsAddress = slices.Contains([]dhcpv6.MessageType{
			dhcpv6.MessageTypeSolicit, dhcpv6.MessageTypeRequest, dhcpv6.MessageTypeRenew, dhcpv6.MessageTypeRebind,
		}, m.Type())
		for _, a := range ia.Options.Addresses() {
			q.details += fmt.Sprint(", for ", a.IPv6Addr)
		}
	}
	for _, class := range m.Options.VendorClasses() {
		q.stage += fmt.Sprintf(", vendor class %q", class.Data)
	}
	if class := m.Options.UserClasses(); class != nil {
		q.stage += fmt.Sprintf(", user class %q", class)
	}
	if types := m.Options.ArchTypes(); types != nil {
		q.stage += fmt.Sprintf(", architecture %d", types)
	}
	if list := m.Options.RequestedOptions(); len(list) > 0 {
		q.details += fmt.Sprintf(", options %d", list)
	}
	return q
}

// describeAnswer returns a line for the type and header of an answer, and a line for each option.
func describeAnswer(t *testing.T, b []byte, ipv6 bool) (head string, options []string) {
	if ipv6 {
		m := message6(t, b)
		for _, o := range m.Options.Options {
			text := o.String()
			if o.Code() == dhcpv6.OptionClientID {
				text = fmt.Sprintf("Client ID: %x", o.ToBytes()) // The library prints some DUIDs as raw octets.
			}
			options = append(options, text)
		}
		return m.Type().String(), options
	}
	m := message4(t, b)
	head = fmt.Sprintf("%v, %d octets, flags %#x, ciaddr %v, yiaddr %v, siaddr %v, sname %q, file %q", m.MessageType(),
		len(b), m.Flags, m.ClientIPAddr, m.YourIPAddr, m.ServerIPAddr, m.ServerHostName, m.BootFileName)
	m.Options.Del(dhcpv4.OptionDHCPMessageType)
	for line := range strings.Lines(m.Options.String()) {
		options = append(options, strings.TrimSpace(line))
	}
	return head, options
}

func describeDest(to dhcp.Dest) string {
	text := netip.AddrPortFrom(to.Addr, to.Port).String()
	if to.Kind == dhcp.DestRaw {
		text += " at " + net.HardwareAddr(to.HW[:]).String()
	}
	return text
}

func message4(t *testing.T, b []byte) *dhcpv4.DHCPv4 {
	m, err := dhcpv4.FromBytes(b)
	if err != nil {
		t.Fatalf("%v: %x", err, b)
	}
	return m
}

func message6(t *testing.T, b []byte) *dhcpv6.Message {
	m, err := dhcpv6.MessageFromBytes(b)
	if err != nil {
		t.Fatalf("%v: %x", err, b)
	}
	return m
}
