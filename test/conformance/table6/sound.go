package table6

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"
)

// unsound returns the violations of the rules that apply to every reply of Port67 (RFC 9915 §16, §18.3
// and §19.3).
func (r *Reply) unsound(m *Memory) []string {
	var wrong []string
	say := func(ok bool, text string, args ...any) {
		if !ok {
			wrong = append(wrong, fmt.Sprintf(text, args...))
		}
	}
	sent := m.Sent.Message
	say(r.Message.TransactionID == sent.TransactionID, "another transaction")
	for _, code := range []dhcpv6.OptionCode{dhcpv6.OptionClientID, dhcpv6.OptionServerID} {
		say(len(r.Message.GetOption(code)) <= 1, "option %d twice", int(code))
	}
	if id := sent.GetOneOption(dhcpv6.OptionClientID); id != nil {
		say(bytes.Equal(r.get(int(dhcpv6.OptionClientID)), id.ToBytes()), "another client identifier")
	} else {
		say(r.get(int(dhcpv6.OptionClientID)) == nil, "a client identifier for a client without one")
	}
	say(r.Message.Options.ServerID() != nil, "no server identifier")
	say(r.Dst.Addr() == m.Sent.Src.Addr(), "to %v", r.Dst.Addr())
	for i := range r.IAs {
		t := &r.IAs[i]
		say(slices.ContainsFunc(sent.GetOption(t.Kind), func(o dhcpv6.Option) bool {
			return bytes.Equal(o.ToBytes()[:4], []byte{0, 0, 0, byte(t.ID)})
		}), "%v, for which nobody asked", t.IA)
		say(t.T1 <= t.T2, "T1 %d behind T2 %d", t.T1, t.T2)
		say(len(t.leases()) == 0 || t.Status == iana.StatusSuccess, "%v: %s", t.IA, t.what())
		for _, l := range t.Leases {
			say(l.Preferred <= l.Valid, "preferred for %d s, valid for %d s", l.Preferred, l.Valid)
			say(l.Prefix == l.Prefix.Masked(), "%v has bits behind its length", l.Prefix)
		}
	}
	return append(wrong, r.astray(m.Sent.Whole)...)
}

// astray returns the reasons why the reply would not get back through the relay agents of the message.
func (r *Reply) astray(sent dhcpv6.DHCPv6) []string {
	for _, back := range r.Relays {
		forth, ok := sent.(*dhcpv6.RelayMessage)
		if !ok {
			return []string{"more relay agents than the message had"}
		}
		if back.MessageType != dhcpv6.MessageTypeRelayReply || back.HopCount != forth.HopCount ||
			!back.LinkAddr.Equal(forth.LinkAddr) || !back.PeerAddr.Equal(forth.PeerAddr) ||
			!bytes.Equal(back.Options.InterfaceID(), forth.Options.InterfaceID()) {
			return []string{fmt.Sprintf("a relay agent gets back %v", back)}
		}
		sent = forth.Options.RelayMessage()
	}
	if sent.IsRelay() {
		return []string{"fewer relay agents than the message had"}
	}
	return nil
}
