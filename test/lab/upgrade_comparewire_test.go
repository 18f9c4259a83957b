//go:build lab

package lab

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"
	"github.com/miekg/dns"

	"port67/test/clients"
	"port67/test/compat/replies"
)

// optionOctets reads a value in a question: an IPv4 address, 0x with hex digits, or text with + for a space.
func optionOctets(value string) []byte {
	if a, err := netip.ParseAddr(value); err == nil {
		return a.AsSlice()
	}
	if b, err := hex.DecodeString(strings.TrimPrefix(value, "0x")); err == nil && strings.HasPrefix(value, "0x") {
		return b
	}
	return []byte(strings.ReplaceAll(value, "+", " "))
}

// optionCode panics if a question has a word that is neither a known name nor the code of an option.
func optionCode(name string) int {
	code, err := strconv.Atoi(name)
	if err != nil {
		panic(err)
	}
	return code
}

// numberedHardware returns the hardware address that ends with two hex digits.
func numberedHardware(digits string) net.HardwareAddr { return optionOctets("0x0267000000" + digits) }

// datagram sends a message from the devices, and returns the reply. If no reply is expected, the wait
// is short, because the metrics reveal a later reply.
func (s *siteCopy) datagram(from, to string, message []byte, silent bool) ([]byte, error) {
	server, network := netip.MustParseAddrPort(to), "udp6"
	if server.Addr().Is4() {
		network = "udp4"
	}
	c, zone, err := s.devices.ListenUDP(network, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(from)))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	server = netip.AddrPortFrom(server.Addr().WithZone(zone), server.Port())
	if _, err := c.WriteToUDPAddrPort(message, server); err != nil {
		return nil, err
	}
	wait := comparisonPatience
	if silent {
		wait = 100 * time.Millisecond
	}
	c.SetReadDeadline(time.Now().Add(wait))
	reply := make([]byte, 4096)
	n, err := c.Read(reply)
	return reply[:n], err
}

// message4 builds a message from its type, its client, and words of the form NAME=VALUE.
func (s *siteCopy) message4(words []string) *dhcpv4.DHCPv4 {
	m := &dhcpv4.DHCPv4{OpCode: dhcpv4.OpcodeBootRequest, Options: dhcpv4.Options{
		55: {1, 3, 6, 7, 12, 15, 42, 43, 51, 66, 67, 82, 119, 121, 125, 162, 224, 225, 226, 242},
	}}
	s.xid++
	binary.BigEndian.PutUint32(m.TransactionID[:], s.xid)
	m.SetBroadcast()
	if words[0] != "bootp" {
		m.Options[53] = []byte{map[string]byte{
			"bind": 1, "discover": 1, "request": 3, "decline": 4, "release": 7, "inform": 8, "query": 10, "bulk": 14,
		}[words[0]]}
	}
	if words[1] != "-" {
		m.HWType, m.ClientHWAddr = iana.HWTypeEthernet, numberedHardware(words[1])
	}
	for _, word := range words[2:] {
		name, text, _ := strings.Cut(word, "=")
		switch value := optionOctets(text); name {
		case "giaddr":
			m.GatewayIPAddr = value
		case "ciaddr":
			m.ClientIPAddr = value
		case "secs":
			m.NumSeconds = binary.BigEndian.Uint16(value)
		case "file":
			m.BootFileName = text
		case "82.1", "82.2", "82.5", "82.12":
			m.Options[82] = slices.Concat(m.Options[82], []byte{byte(optionCode(name[3:])), byte(len(value))}, value)
		default:
			m.Options[byte(optionCode(name))] = value
		}
	}
	return m
}

// dhcp4 sends a message. For the type bind, it sends a DISCOVER and requests the offered address.
func (s *siteCopy) dhcp4(words []string, silent bool) (any, error) {
	m := s.message4(words)
	from, to := "0.0.0.0:68", "255.255.255.255:67"
	if m.GatewayIPAddr != nil {
		from, to = "0.0.0.0:67", s.node.Addr+":67"
	}
	if words[0] == "release" {
		from, to = m.ClientIPAddr.String()+":68", s.node.Addr+":67"
	}
	if words[0] == "bulk" {
		return s.bulkQuery(m.ToBytes())
	}
	got := replies.Closed{}
	for {
		b, err := s.datagram(from, to, m.ToBytes(), silent)
		if err != nil {
			return got, err
		}
		reply, err := addReply4(got, b)
		if err != nil || words[0] != "bind" || len(got) == 2 {
			return got, err
		}
		m.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeRequest))
		m.UpdateOption(dhcpv4.OptRequestedIPAddress(reply.YourIPAddr))
		m.UpdateOption(dhcpv4.OptServerIdentifier(reply.ServerIdentifier()))
	}
}

// addReply4 parses a reply, and adds its fields and options to replies.
func addReply4(got replies.Closed, b []byte) (*dhcpv4.DHCPv4, error) {
	m, err := dhcpv4.FromBytes(b)
	if err != nil {
		return nil, err
	}
	fields := replies.Closed{
		"size": len(b), "header": hex.EncodeToString(b[:12]), "ciaddr": m.ClientIPAddr, "yiaddr": m.YourIPAddr,
		"siaddr": m.ServerIPAddr, "giaddr": m.GatewayIPAddr, "chaddr": m.ClientHWAddr,
		"sname": strings.TrimRight(string(b[44:108]), "\x00"), "file": strings.TrimRight(string(b[108:236]), "\x00"),
	}
	for code, value := range m.Options {
		fields[fmt.Sprint(code)] = string(value)
		if seconds := []byte{51, 58, 59, 91, 152, 153}; slices.Contains(seconds, code) && len(value) == 4 {
			fields[fmt.Sprint(code)] = binary.BigEndian.Uint32(value)
		}
	}
	got.Add("reply", fields)
	return m, nil
}

// bulkQuery sends a query over TCP, and reads the replies up to DHCPLEASEQUERYDONE.
func (s *siteCopy) bulkQuery(query []byte) (any, error) {
	const done = 15
	c, err := s.connect("10.67.0.9", s.node.Addr+":67")
	if err != nil {
		return nil, err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(comparisonPatience))
	c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(query))), query...))
	got := replies.Closed{}
	for {
		var size uint16
		if err := binary.Read(c, binary.BigEndian, &size); err != nil {
			return got, err
		}
		b := make([]byte, size)
		if _, err := io.ReadFull(c, b); err != nil {
			return got, err
		}
		if m, err := addReply4(got, b); err != nil || m.MessageType() == done {
			return got, err
		}
	}
}

// dhcp6 sends messages of the types in the first word. Each message repeats the server's identifier and the
// leases from the previous reply.
func (s *siteCopy) dhcp6(words []string, silent bool) (any, error) {
	m := &dhcpv6.Message{}
	m.AddOption(dhcpv6.OptClientID(&dhcpv6.DUIDLL{HWType: 1, LinkLayerAddr: numberedHardware(words[1])}))
	m.AddOption(dhcpv6.OptElapsedTime(0))
	m.AddOption(dhcpv6.OptRequestedOption(23, 31, 39, 59, 67))
	var link net.IP
	for _, word := range words[2:] {
		switch name, text, _ := strings.Cut(word, "="); name {
		case "link":
			link = net.ParseIP(text)
		case "address":
			m.AddOption(&dhcpv6.OptIANA{})
		case "prefix":
			m.AddOption(&dhcpv6.OptIAPD{})
		default:
			code := dhcpv6.OptionCode(optionCode(name))
			m.AddOption(&dhcpv6.OptionGeneric{OptionCode: code, OptionData: optionOctets(text)})
		}
	}
	got := replies.Closed{}
	for kind := range strings.SplitSeq(words[0], ",") {
		m.MessageType = map[string]dhcpv6.MessageType{
			"solicit": 1, "request": 3, "confirm": 4, "renew": 5, "rebind": 6, "release": 8, "decline": 9, "inform": 11,
		}[kind]
		if kind == "confirm" || kind == "rebind" {
			m.Options.Del(dhcpv6.OptionServerID)
		}
		reply, err := s.exchange6(m, link, silent)
		if err != nil {
			return got, err
		}
		fields := replies.Closed{"type": reply.MessageType}
		for _, o := range reply.Options.Options {
			fields.Add(fmt.Sprint(int(o.Code())), o.String())
			if c := o.Code(); c == dhcpv6.OptionServerID || c == dhcpv6.OptionIANA || c == dhcpv6.OptionIAPD {
				m.UpdateOption(o)
			}
		}
		got.Add(kind, fields)
	}
	return got, nil
}

// exchange6 sends a message directly, or through a relay agent on a link.
func (s *siteCopy) exchange6(m *dhcpv6.Message, link net.IP, silent bool) (*dhcpv6.Message, error) {
	s.xid++
	m.TransactionID = dhcpv6.TransactionID(binary.BigEndian.AppendUint32(nil, s.xid)[1:])
	from, to, b := "[::]:546", "[ff02::1:2]:547", m.ToBytes()
	if link != nil {
		relayed, err := dhcpv6.EncapsulateRelay(m, dhcpv6.MessageTypeRelayForward, link, net.ParseIP("fe80::67"))
		if err != nil {
			return nil, err
		}
		from, to, b = "[::]:547", "[2001:db8:67::2]:547", relayed.ToBytes()
	}
	b, err := s.datagram(from, to, b, silent)
	if err != nil {
		return nil, err
	}
	reply, err := dhcpv6.FromBytes(b)
	if err != nil {
		return nil, err
	}
	return reply.GetInnerMessage()
}

// resolve sends a DNS query over TCP, which also serves for zone transfers.
func (s *siteCopy) resolve(kind, name string) (any, error) {
	c, err := s.connect("10.67.0.9", s.node.Addr+":53")
	if err != nil {
		return nil, err
	}
	defer c.Close()
	query := new(dns.Msg).SetQuestion(name+".", dns.StringToType[kind])
	query.Id = 67
	client := dns.Client{Timeout: comparisonPatience}
	reply, _, err := client.ExchangeWithConn(query, &dns.Conn{Conn: c})
	if err == nil && len(reply.Answer) == 0 {
		err = fmt.Errorf("no records: %v", reply)
	}
	return replies.Lines(reply.String()), err
}

func (s *siteCopy) tftp(from, name string) (any, error) {
	c, _, err := s.devices.ListenUDP("udp4", &net.UDPAddr{IP: net.ParseIP(from)})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var file strings.Builder
	err = clients.TFTP{Block: firmwareBlock}.Get(c, netip.MustParseAddrPort(s.node.Addr+":69"), name, &file)
	return replies.Closed{"served": err == nil, "out": replies.Lines(file.String())}, err
}
