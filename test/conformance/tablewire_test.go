package conformance

import (
	"bytes"
	"fmt"
)

// optRapid is defined in RFC 4039, and optFQDN in RFC 4702.
const (
	optRapid = 80
	optFQDN  = 81
)

// atOnce tests rapid commit and min-secs (rows V4-111 and V4-115), and the client's name (row V4-069).
func atOnce() []Vector {
	quick, patient := by("10.83.0.1"), by("10.84.0.1")
	rapid := opt(optRapid)
	wired := []byte("\x07printer\x07example\x03org\x00")
	fqdn := func(flags byte, name ...byte) Edit { return opt(optFQDN, append([]byte{flags, 0, 0}, name...)...) }
	answered := func(flags byte, name ...byte) Check {
		return that(func(r *Reply, _ *Memory) string {
			switch got := r.Get(optFQDN); {
			case len(got) < 3:
				return "without option 81"
			case !bytes.Equal(got[:3], []byte{flags, 255, 255}):
				return fmt.Sprintf("option 81 with flags %02x, codes %d and %d", got[0], got[1], got[2])
			case !bytes.Equal(got[3:], name):
				return fmt.Sprintf("option 81 with the name %q", got[3:])
			}
			return ""
		})
	}
	const noRapid = "RFC 4039: a server MAY use rapid commit. dnsmasq is the only other server that supports " +
		"it, either on all links or on none."
	const noUpdates = "RFC 4702 §2: flag N of option 81 says that the server does not update the DNS; S is " +
		"then 0, and both RCODE fields are 255. No server updates the DNS in this test. Kea sets flag N, " +
		"but sends other RCODEs."
	return []Vector{
		{Rows: "V4-111 W-015", Asks: "rapid commit: ACK with option 80, and a lease", Note: noRapid, Steps: then(
			discover(quick, rapid).want(ack(), every(optRapid, optLease), inside("10.83.0.0/24")),
			renew(leased).want(ack(), yours(leased), none(optRapid)))},
		{Rows: "V4-111", Asks: "rapid commit again: the same address", Note: noRapid, Steps: then(
			discover(quick, rapid).want(ack()).before(), discover(quick, rapid).want(ack(), yours(leased)))},
		{Rows: "V4-111", Asks: "rapid commit of another client's address: another one", Note: noRapid, Steps: then(
			discover(quick, rapid).want(ack()).before(),
			discover(quick, rapid, asks(other(0))).client(1).want(ack(), notYours(other(0))))},
		{Rows: "V4-111", Asks: "rapid commit not asked for: OFFER without option 80", Steps: then(
			discover(quick, list(1, optRapid)).want(offer(), none(optRapid)))},
		{Rows: "V4-111", Asks: "rapid commit where it is off: OFFER without option 80", Note: noRapid, Steps: then(
			discover(rapid).want(offer(), none(optRapid)))},
		{Rows: "V4-115", Asks: "secs below min-secs: silence", Steps: then(discover(patient, secs(4)).silent()),
			Note: "ISC dhcpd is the only other server with a setting like `min-secs`."},
		{Rows: "V4-115", Asks: "secs of min-secs: OFFER", Steps: then(discover(patient, secs(5)).want(offer()))},
		{Rows: "V4-115 W-005", Asks: "secs below min-secs, octets swapped: silence", Steps: then(
			discover(patient, secs(0x0400)).silent()),
			Note: "Some clients swap the octets of secs (HA-003). ISC dhcpd detects this with " +
				"`check-secs-byte-order`."},
		{Rows: "V4-115", Asks: "a REQUEST whatever secs says: ACK", Steps: then(
			discover(patient, secs(5)).want(offer()).before(), selecting(patient, secs(0)).want(ack(), yours(leased)))},
		{Rows: "V4-069", Asks: "option 81 not sent: none in the reply", Steps: then(
			discover(list(1, optFQDN)).want(offer(), none(optFQDN)))},
		{Rows: "V4-069", Asks: "option 81 with S: N and O in OFFER and ACK, the name as it came", Note: noUpdates, Steps: then(
			discover(fqdn(5, wired...)).want(offer(), answered(0x0e, wired...)),
			selecting(fqdn(5, wired...)).want(ack(), answered(0x0e, wired...)))},
		{Rows: "V4-069", Asks: "option 81 without S: N alone", Note: noUpdates, Steps: then(
			discover(fqdn(4, wired...)).want(offer(), answered(0x0c, wired...)))},
		{Rows: "V4-069", Asks: "option 81 with N: N alone", Note: noUpdates, Steps: then(
			discover(fqdn(0x0c, wired...)).want(offer(), answered(0x0c, wired...)))},
		{Rows: "V4-069", Asks: "option 81 in ASCII: answered in ASCII", Note: noUpdates, Steps: then(
			discover(fqdn(1, []byte("printer.example.org")...)).want(offer(), answered(0x0a, []byte("printer.example.org")...)))},
	}
}
