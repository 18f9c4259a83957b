package stories

import (
	"fmt"
	"math/bits"
	"net/netip"
	"slices"
	"strings"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
)

// The links of a world. Each number is the second octet of the link's addresses.
const (
	// crowded has more clients than addresses, and the shortest times that are allowed.
	crowded = 1
	// calm always has room for a newcomer, and the story sets its lease time.
	calm = 2
	// officeLink is changed by an administrator. Its longest leases exceed twice the grace period, which would
	// otherwise hide a wrong booking.
	officeLink = 3
	// quiet has the longest lease time of the office, and never changes. It is for the tenants.
	quiet = 4
	// tight is like quiet, but its pools are so small that a newcomer is booked only for its lease time. So the
	// first renewal needs the log.
	tight = 5
	// racks has the squatters, the clones and the machines with several cards. Nodes offer its lowest free
	// addresses, which the squatters use.
	racks = 6
	// walled is behind a router that sometimes answers every ping.
	walled = 7
)

// The top level has a short lease time, because the default would prolong a recovery.
const (
	siteText = `
lease: {min: 10s, default: 10s}
booking: {grace: 10s + 1%%, pause: 1s%s}
subnets:
`
	subnetText = "  - {prefix: %q, lease: {default: %[2]s, max: %[2]s}, pools: [%s], reservations: [%s]}\n"
	pingedText = `  - {prefix: 10.%d.0.0/24, lease: {default: %s, max: %[2]s}, allocation: lowest,
     pools: [10.%[1]d.0.10-10.%[1]d.0.250]}
  - {prefix: "2001:db8:%[1]d::/64", lease: {default: %[2]s, max: %[2]s}, pools: ["2001:db8:%[1]d::/120"]}
`
)

const (
	firstHost, hosts = 10, 24 // the last octets of all pools and reservations in the office
	residents        = 11
	residents4       = 6 // the other residents use DHCPv6
)

// plan is the office as its administrator wants it.
type plan struct {
	first, last int // the pool
	mask        int
	delegated   int // the length of the range of delegated prefixes
	lease       time.Duration
	own         ownTimes
	hasFactor   bool // booking.factor is written, so bookings do not depend on the tenure
	residents   [residents]*client
	reserved    [residents]int // the last octet, or 0
	// replugged are the devices that have left the port of a resident, and still run.
	replugged [residents]*client
}

// numberOf returns the number of the resident that has the card of c, or -1 for a visitor.
func (p *plan) numberOf(c *client) int {
	return slices.IndexFunc(p.residents[:], func(r *client) bool { return slices.Equal(r.card, c.card) })
}

// allows reports whether p entitles a resident, or a visitor with the number -1, to an address.
func (p *plan) allows(resident int, a netip.Addr) bool {
	host := lastOctet(a)
	if owner := slices.Index(p.reserved[:], host); owner >= 0 && p.residents[owner].six == a.Is6() {
		return owner == resident
	}
	return p.first <= host && host <= p.last
}

// waits reports whether a resident lacks its reserved address.
func (p *plan) waits(resident int) bool {
	c := p.residents[resident]
	return p.reserved[resident] != 0 && c.address() != officeAddr(c.six, p.reserved[resident])
}

// prefer returns the next resident from first on that meets a condition, or else first.
func prefer(first int, condition func(resident int) bool) int {
	for i := range residents {
		if next := (first + i) % residents; condition(next) {
			return next
		}
	}
	return first
}

// inFile reports whether the reservation of a resident is in the configuration. Otherwise it is a record.
func inFile(resident int) bool { return resident%2 == 1 }

// portOf returns the switch port for which the address of a resident is reserved. It returns "" if the address
// is reserved for the card.
func portOf(resident int) string {
	if resident == residents4-2 || resident >= residents-2 {
		return fmt.Sprint("port", resident)
	}
	return ""
}

// reservation returns the reservation of a resident.
func (p *plan) reservation(resident int) *adminv1.Reservation {
	c := p.residents[resident]
	r := &adminv1.Reservation{
		Address:  officeAddr(c.six, p.reserved[resident]).String(),
		Hostname: fmt.Sprint("resident", resident),
	}
	if c.port == "" {
		r.Hardware = []string{c.card.String()}
	} else {
		r.CircuitId = []string{"text:" + c.port}
	}
	return r
}

func officeAddr(six bool, host int) netip.Addr {
	if six {
		return netip.MustParseAddr(fmt.Sprintf("2001:db8:3::%x", host))
	}
	return netip.AddrFrom4([4]byte{10, officeLink, 0, byte(host)})
}

func (p *plan) subnet(six bool) netip.Prefix {
	if six {
		return netip.PrefixFrom(officeAddr(six, 0), 64)
	}
	return netip.PrefixFrom(officeAddr(six, 0), p.mask)
}

// config returns the configuration of the world and its text. p is ignored if the world has no office.
func (w *world) config(p plan) (*config.Config, string) {
	factor := ""
	if p.hasFactor {
		factor = ", factor: 2"
	}
	source := fmt.Sprintf(siteText, factor)
	if w.office != nil {
		source += p.subnetText(false)
		source += p.subnetText(true)
		source += tenantSubnets(quiet, 250, w.office.lease)
		source += tenantSubnets(tight, 18, w.office.lease)
		source += fmt.Sprintf(pingedText, racks, seconds(w.office.lease))
		source += fmt.Sprintf(pingedText, walled, seconds(w.office.lease))
	}
	if w.rivals {
		source += tenantSubnets(quiet, 250, pairLease)
		source += tenantSubnets(tight, 15, 10*time.Second)
	}
	source += fmt.Sprintf(subnetText, "10.1.0.0/24", "10s", "10.1.0.10-10.1.0.21", "")
	source += fmt.Sprintf(subnetText, "10.2.0.0/24", w.lease, "10.2.0.10-10.2.0.99", "")
	source += p.classText()
	if w.office != nil && w.office.gone {
		source += "identity: {old-device-gone: on}\n"
	}
	c, problems := configfile.Decode("dhcp.yaml", []byte(source))
	if c == nil {
		w.end(fmt.Errorf("configuration: %v\n%s", problems, source))
	} else if w.office != nil && w.office.alone { // A text cannot have such a short lease.
		c.Subnets[0].WithoutQuorum.Reservations = true
		c.Subnets[0].WithoutQuorum.Lease = lease.Seconds(w.office.lease / time.Second)
	}
	return c, source
}

// tenantSubnets returns both subnets of a link, with pools from 10 to last, and at least half as many prefixes.
func tenantSubnets(link, last int, lease time.Duration) string {
	pool4 := fmt.Sprintf("10.%d.0.10-10.%[1]d.0.%d", link, last)
	pool6 := fmt.Sprintf(`"2001:db8:%d::a-2001:db8:%[1]d::%x"`, link, last)
	length := 48 + bits.Len(uint(last-firstHost)) - 1
	prefixes := fmt.Sprintf(`{range: "2001:db8:%d000::/48", length: %d}`, link, length)
	return fmt.Sprintf(subnetText, fmt.Sprintf("10.%d.0.0/24", link), seconds(lease), pool4, "") +
		fmt.Sprintf(subnetText, fmt.Sprintf("2001:db8:%d::/64", link), seconds(lease), pool6+", "+prefixes, "")
}

func seconds(d time.Duration) string { return fmt.Sprintf("%ds", d/time.Second) }

func (p *plan) subnetText(six bool) string {
	ofPool := p.own.pool4
	if six {
		ofPool = p.own.pool6
	}
	pools := fmt.Sprintf(`{range: "%v-%v"%s}`, officeAddr(six, p.first), officeAddr(six, p.last), leaseKey(ofPool))
	if six { // The length of the delegated prefixes changes with the mask.
		pools += fmt.Sprintf(`, {range: "2001:db8:1000::/%d", length: %d%s}`, p.delegated, p.mask+35,
			leaseKey(p.own.prefixes))
	}
	var reservations []string
	for i, c := range p.residents {
		if p.reserved[i] != 0 && inFile(i) && c.six == six {
			reservations = append(reservations, fileEntry(p.reservation(i), p.own.reservations[i]))
		}
	}
	return fmt.Sprintf(subnetText, p.subnet(six), seconds(p.lease), pools, strings.Join(reservations, ", "))
}

// fileEntry returns r as an entry of the configuration file, with its own lease time unless that is 0.
func fileEntry(r *adminv1.Reservation, own time.Duration) string {
	identifier := fmt.Sprintf("hardware: %q", r.GetHardware())
	if len(r.GetCircuitId()) > 0 {
		identifier = fmt.Sprintf("circuit-id: %q", r.GetCircuitId())
	}
	return fmt.Sprintf("{%s, address: %q, hostname: %s%s}", identifier, r.GetAddress(), r.GetHostname(),
		leaseKey(own))
}
