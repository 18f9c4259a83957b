package rehearsal

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"port67/server/dhcp4/wire4"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// This file lists the differences between two servers' answers that no client notices. Each Kind has a
// proof with a real client in test/lab (design/admin.md#rehearsal).
//
// TestHarmless in the lab gives the answers of ISC dhcpd and of a node to a real client, and compares the
// outcomes. A kind without such a trial fails the tests, because the RFCs do not predict clients: dhclient
// uses a router that it did not request, and UEFI boots from a URL only if option 60 says HTTPClient.
// With -all-firmware, the test adds UEFI and U-Boot.

// Benign is a kind of harmless difference.
type Benign uint8

// The kinds. None is for a difference that a client may notice, and Count follows the last kind.
const (
	NotBenign Benign = iota
	BenignNoAddress
	BenignNoFile
	BenignOwnServer
	BenignServerName
	BenignHTTPClass
	BenignDNSUpdates
	BenignFromSubnet
	BenignSameRoutes
	BenignEndMarker
	BenignLetterCase
	BenignRepeated
	BenignNotAsked
	BenignFirstLease
	BenignRemainder
	BenignOfferedName
	BenignKinds
)

// String returns the reason why no client notices the difference. It is empty for None.
func (k Benign) String() string {
	return [BenignKinds]string{
		BenignNoAddress:   "the client gets no address either way",
		BenignNoFile:      "the old server names itself, but the client loads no file",
		BenignOwnServer:   "each server names itself",
		BenignServerName:  "option 66 repeats the next server",
		BenignHTTPClass:   "both vendor classes name HTTP boot",
		BenignDNSUpdates:  "the option only reports DNS updates",
		BenignFromSubnet:  "the value follows from the subnet",
		BenignSameRoutes:  "the option repeats the routes of option 121",
		BenignEndMarker:   "only the end marker differs",
		BenignLetterCase:  "only the case of the letters differs",
		BenignRepeated:    "the old server repeats the value that the client sent",
		BenignNotAsked:    "the client does not ask for the option",
		BenignFirstLease:  "a failover pair limits the first lease to its MCLT",
		BenignRemainder:   "the old server tells the remainder of a recent lease",
		BenignOfferedName: "only the offers differ, and the client uses the name in the ACK",
	}[k]
}

// readQuery fills in c.query, and reports whether the client's DHCPv4 message is known. Only the answer of a
// Stage has the message.
func (c *Comparer) readQuery() bool { return wire4.ParseInto(&c.query, c.after.query) == nil }

func (c *Comparer) harmlessNextServer() Benign {
	switch b, a := c.before, c.after; {
	case string(b.NextServer.AsSlice()) != b.Server:
	// A root path that begins with a slash is on the next server.
	case a.nextNode && !bytes.HasPrefix(b.option(opt4.RootPath), []byte("/")):
		return BenignOwnServer
	case b.BootFile == "" && a.BootFile == "" && b.NextServer.IsValid() && !c.loadsFile():
		return BenignNoFile
	}
	return NotBenign
}

// loadsFile reports whether the client may load a file from the next server, although no boot file is named.
// Boards and phones choose the name themselves. PXE firmware, and other clients that request the name, wait
// to be told, unless option 43 directs them. A node names itself only if it has files to deliver.
func (c *Comparer) loadsFile() bool {
	q, old := &c.query, c.before
	if !c.readQuery() {
		return false
	}
	wanted, _ := q.Wanted()
	vendor, _ := q.Options.Get(opt4.VendorClass)
	_, architecture := q.Options.Get(opt4.Architecture)
	loader := func(name string) bool { return bytes.HasPrefix(vendor, []byte(name)) }
	asks := func(code uint8) bool { return slices.Contains(wanted, code) }
	switch {
	case q.Type == 0 || len(q.File) > 0 || old.option(opt4.RootPath) != nil || slices.ContainsFunc([]string{
		"U-Boot", "barebox", "Etherboot", "onie_vendor", "Linux ipconfig", "anaconda",
	}, loader):
		return true
	case q.Firmware():
		return old.nextNode || old.option(opt4.VendorOptions) != nil
	case asks(opt4.BootSize) || asks(opt4.BootFile):
		return old.nextNode || architecture || asks(opt4.TFTPAddresses)
	}
	return architecture || asks(opt4.TFTPServer) || asks(opt4.TFTPAddresses)
}

// harmlessServerName judges a server name that repeats the next server. Boot firmware prefers the next
// server, but a phone or a switch may load its settings only if it gets option 66. A client that asks
// for nothing to load does not miss the name.
func (c *Comparer) harmlessServerName() Benign {
	derived := func(a *Answer) bool { return a.ServerName == "" || a.ServerName == a.field(WhatNextServer) }
	both := c.before.ServerName != "" && c.after.ServerName != ""
	if derived(c.before) && derived(c.after) && (both || !c.readQuery() || c.query.Firmware()) {
		return BenignServerName
	}
	if c.after.ServerName == "" && c.before.BootFile == "" && c.readQuery() && !c.query.Firmware() {
		wanted, listed := c.query.Wanted()
		if listed && !slices.Contains(wanted, opt4.TFTPServer) && !slices.Contains(wanted, opt4.BootFile) &&
			!c.loadsFile() {
			return BenignNotAsked
		}
	}
	return NotBenign
}

// harmlessOption judges the differing instances of one option.
func (c *Comparer) harmlessOption(code uint16, was, is []Option) Benign {
	ipv6, httpBoot := c.after.IPv6, func(all []Option) bool {
		return len(all) == 1 && len(all[0].Data) > 6 && bytes.HasPrefix(all[0].Data[6:], []byte("HTTPClient"))
	}
	switch {
	case isFQDN(ipv6, code) && c.newName(was) == c.newName(is):
		return BenignDNSUpdates
	case ipv6 && code == opt6.VendorClass && httpBoot(was) && httpBoot(is):
		return BenignHTTPClass
	case ipv6:
		return NotBenign
	case len(was) == 0:
		return c.harmlessAddition(code, is[0].Data)
	case len(is) == 0:
		return c.harmlessOmission(code, was[0].Data)
	}
	return harmlessChange(code, was[0].Data, is[0].Data)
}

func isFQDN(ipv6 bool, code uint16) bool {
	return ipv6 && code == opt6.FQDN || !ipv6 && code == opt4.FQDN
}

// newName returns the first label of an FQDN option, which a client may adopt as its host name. It returns
// "" if the client has sent that label itself (RFC 4702 §2, RFC 4704 §4).
func (c *Comparer) newName(fqdn []Option) string {
	start := 3
	if c.after.IPv6 {
		start = 1
	}
	if len(fqdn) == 0 || len(fqdn[0].Data) <= start {
		return ""
	}
	name := fqdn[0].Data[start:]
	if c.after.IPv6 || fqdn[0].Data[0]&4 != 0 { // The name is in wire format.
		name = name[1:min(1+int(name[0]), len(name))]
	}
	if label := firstLabel(name); !strings.Contains(strings.ToLower(string(c.after.query)), label) {
		return label
	}
	return ""
}

// firstLabel returns the first label of a host name in lower case.
func firstLabel(name []byte) string {
	label, _, _ := strings.Cut(string(name), ".")
	return strings.ToLower(strings.Trim(label, "\x00"))
}

// harmlessAddition judges an additional DHCPv4 option.
func (c *Comparer) harmlessAddition(code uint16, is []byte) Benign {
	switch {
	case code == opt4.Broadcast && c.isBroadcast(is):
		return BenignFromSubnet
	case code == opt4.MSRoutes && bytes.Equal(c.before.option(opt4.Routes), is):
		return BenignSameRoutes
	case code == opt4.Hostname && c.before.Kind == Offer && c.before.query == nil && c.readQuery() &&
		c.query.Hostname() != "":
		return BenignOfferedName // dnsmasq offers no name that contradicts the client's, but grants it.
	}
	return NotBenign
}

// isBroadcast reports whether data is the broadcast address that the client computes without option 28. A
// client that requests only settings has configured its addresses itself.
func (c *Comparer) isBroadcast(data []byte) bool {
	mask, number := c.after.option(opt4.SubnetMask), binary.BigEndian.Uint32
	return c.after.Kind == Information || c.after.HasAddress() && len(data) == 4 && len(mask) == 4 &&
		number(data) == number(c.after.Leases[0].Addr.AsSlice())|^number(mask)
}

// harmlessChange judges another value of a DHCPv4 option.
func harmlessChange(code uint16, was, is []byte) Benign {
	end := []byte{opt4.End}
	switch {
	case code == opt4.VendorOptions && bytes.Equal(bytes.TrimSuffix(was, end), bytes.TrimSuffix(is, end)):
		return BenignEndMarker
	case (code == opt4.Hostname || code == opt4.DomainName) && bytes.EqualFold(was, is):
		return BenignLetterCase
	}
	return NotBenign
}

// harmlessOmission judges a missing DHCPv4 option. Clients use routers, DNS servers and domains that they
// did not request, and firmware takes a repeated vendor class as the sign of a boot server.
func (c *Comparer) harmlessOmission(code uint16, was []byte) Benign {
	if !c.readQuery() {
		return NotBenign
	}
	sent, _ := c.query.Options.Get(uint8(code))
	own := firstLabel([]byte(c.query.Hostname()))
	wanted, listed := c.query.Wanted()
	switch {
	case code == opt4.Hostname && (firstLabel(was) == firstLabel(sent) || firstLabel(was) == own),
		code == opt4.VendorClass && bytes.Equal(was, sent) && !c.query.Firmware():
		return BenignRepeated
	case code == opt4.Broadcast && c.isBroadcast(was):
		return BenignFromSubnet
	case code == opt4.Hostname && own != "" && listed && !slices.Contains(wanted, opt4.Hostname):
		return BenignNotAsked
	}
	return NotBenign
}
