package change

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/server/dhcp"
	"port67/server/diag/lastseen"
	"port67/server/rehearsal"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
	"port67/storage/reservation"
	"port67/storage/storagetest"
)

const drawnRacks, drawnCards = 4, 12

// drawing is a random site. Each choice depends only on the seed and its name, so an edit changes no other.
type drawing struct {
	seed   int
	edits  map[string]int // how often each choice was drawn again
	choice []string       // the names of the choices in the last text
}

func (d *drawing) number(name string, n int) int {
	sum := sha256.Sum256(fmt.Append(nil, d.seed, name, d.edits[name]))
	return (int(sum[0])<<8 | int(sum[1])) % n
}

// pick returns one of the values in one of oneIn cases, and otherwise "". An edit sets or removes the value.
func (d *drawing) pick(name string, oneIn int, values ...string) string {
	d.choice = append(d.choice, name)
	isSet := (&drawing{seed: d.seed}).number(name+" is set", oneIn) == 0
	if edits := d.edits[name]; edits > 0 {
		isSet = !isSet || d.number(name, 5) < 2
	}
	if !isSet {
		return ""
	}
	return values[d.number(name, len(values))] + ", "
}

// settings draws inherited keys. family is 4, 6, or 0 for both.
func (d *drawing) settings(at string, family int) string {
	text := d.pick(at+" settings", 4, "lease: 2h", "lease: {default: 20m}", "by-class: [{classes: [cam], lease: 3h}]",
		"by-class: [{classes: [known], lease: 4h}]")
	if family == 6 {
		return text + d.pick(at+" options", 4, `options6: {dns-servers: ["2001:db8::54"]}`)
	}
	return text + d.pick(at+" options", 4, "options: {domain-name-servers: [10.9.9.9]}", "boot-file-name: a.efi",
		"options: {boot-file-name: [{value: b.efi, classes: [cam]}]}", "next-server: node",
		`options: {domain-name: {template: "{{node}}"}}`)
}

func (d *drawing) guard(at string) string {
	return d.pick(at+" classes", 12, "classes: [cam]", "classes: [known]", "classes: [unknown]", "classes: [not-cam]")
}

func cardOf(n int) string { return fmt.Sprintf("02:67:00:00:00:%02x", n) }

// host draws a reservation for one of the cards, or nothing. places are addresses and prefixes.
func (d *drawing) host(at string, family int, places ...string) string {
	n := d.number(at+" host card", drawnCards+4)
	who := d.pick(at+" host", 2, "hardware: '"+cardOf(n)+"'", "hardware: '"+cardOf(n)+"'",
		"duid: '00:03:00:01:"+cardOf(n)+"'", "hardware: '"+cardOf(n)+"'", fmt.Sprint("circuit-id: 'text:p", n, "'"))
	if who == "" {
		return ""
	}
	return fmt.Sprintf("{%s%s%shostname: h%d}, ", who, d.pick(at+" host address", 1, places...),
		d.settings(at+" host", family), d.number(at+" host name", 4))
}

func (d *drawing) subnet4(at, stem string) string {
	pool := d.pick(at+" pool", 1, `range: "S.10-S.12"`, `range: "S.11-S.19"`, `range: "S.10-S.10"`)
	if pool != "" {
		pool = "{" + pool + d.settings(at+" pool", 4) + d.guard(at+" pool") + "}"
	}
	text := "{prefix: S.0/24, pools: [" + pool + "], reservations: [" +
		d.host(at, 4, "address: S.11", "address: S.30") + "], " + d.settings(at, 4) + d.guard(at) +
		d.pick(at+" way", 12, "relays: [10.99.0.1]", "relays: [10.99.0.2, S.1]", "relays: [10.1.0.1]",
			"interfaces: [eth0]", "interfaces: [eth1]") +
		d.pick(at+" server", 12, "service-address: S.67", "server-id: 10.0.0.2", "server-id: 10.99.0.67") +
		d.pick(at+" domain", 12, "ddns: {domain: example.org}", "ddns: {domain: lab.example.org}") +
		d.pick(at+" identity", 4, "identity: {one-lease-per-client: on}") +
		d.pick(at+" scope", 16, "reservations-in-subnet: off", "reservations-global: off") + "}, "
	return strings.ReplaceAll(text, "S.", stem)
}

func (d *drawing) subnet6(at string, rack int) string {
	pools := d.pick(at+" pool", 1, `"N:R::10-N:R::12"`, `"N:R::11-N:R::19"`) +
		d.pick(at+" prefixes", 1, `{range: "N:1R00::/56", length: 58}`, `{range: "N:1R00::/57", length: 60}`)
	text := `{prefix: "N:R::/64", pools: [` + pools + "], reservations: [" +
		d.host(at, 6, `address: "N:R::11"`, `prefix: "N:1R00::/58"`) + "], " + d.settings(at, 6) + d.guard(at) +
		d.pick(at+" way", 8, "interface-ids: ['text:p1', 'text:p2', 'text:p3']", "interfaces: [eth0]",
			"interfaces: [eth1]", `relays: ["N:99::1"]`) + "}, "
	return strings.NewReplacer("N:", "2001:db8:", "R", fmt.Sprint(rack)).Replace(text)
}

// rack draws the subnets of a rack, its shared network and its global reservations.
func (d *drawing) rack(n int) (subnets, network, hosts string) {
	at, stem := fmt.Sprint("rack ", n), fmt.Sprintf("10.%d.0.", n)
	var prefixes []string
	if d.pick(at+" has IPv4", 1, "yes") != "" {
		subnets += d.subnet4(at, stem)
		prefixes = append(prefixes, stem+"0/24")
		hosts += d.host(at+" global", 4, "address: "+stem+"12", "address: "+stem+"31")
	}
	if d.pick(at+" has a second subnet", 4, "yes") != "" {
		subnets += d.subnet4(at+" second", fmt.Sprintf("10.%d.1.", n))
		prefixes = append(prefixes, fmt.Sprintf("10.%d.1.0/24", n))
	}
	if d.pick(at+" has IPv6", 2, "yes") != "" {
		subnets += d.subnet6(at+" IPv6", n)
		prefixes = append(prefixes, fmt.Sprintf(`"2001:db8:%d::/64"`, n))
		hosts += d.host(at+" IPv6 global", 6, fmt.Sprintf(`address: "2001:db8:%d::12"`, n),
			fmt.Sprintf(`prefix: "2001:db8:1%d00:40::/58"`, n))
	}
	if d.pick(at+" is shared", 3, "yes") != "" {
		network = fmt.Sprintf("{name: n%d, subnets: [%s], %s%s}, ", n, strings.Join(prefixes, ", "),
			d.settings(at+" network", 0), d.guard(at+" network"))
	}
	return subnets, network, hosts
}

// config returns the configuration, or nil if the drawn one is invalid.
func (d *drawing) config() *config.Config {
	d.choice = nil
	var subnets []string
	var networks, hosts string
	for n := range drawnRacks {
		s, network, h := d.rack(n)
		subnets = append(subnets, s)
		networks += network
		hosts += h
	}
	if d.pick("order", 2, "reversed") != "" {
		slices.Reverse(subnets)
	}
	classes := "{name: cam, lease: 30m, " +
		"test: \"pkt.hardware in ['02:67:00:00:00:03', '02:67:00:00:00:04']\", " +
		d.pick("class", 16, "limit: 1", "boot-file-name: cam.efi") + "}"
	text := "{" + d.settings("top", 0) + d.pick("domain", 3, "ddns: {domain: example.org}") +
		d.pick("identity", 3, "identity: {one-lease-per-client: on}", "identity: {match: mac}") +
		d.pick("deny", 16, "deny: [unknown]") + "classes: [" + classes + "], shared-networks: [" + networks +
		"], subnets: [" + strings.Join(subnets, "") + "], reservations: [" + hosts + "]}"
	c, problems := configfile.Decode("dhcp.yaml", []byte(text))
	if len(problems) > 0 {
		return nil
	}
	return c
}

// edited returns the drawing with up to two choices drawn again.
func (d *drawing) edited(n int) *drawing {
	next := &drawing{seed: d.seed, edits: map[string]int{}}
	maps.Copy(next.edits, d.edits)
	for i := range 1 + n%2 {
		next.edits[d.choice[d.number(fmt.Sprint("edit ", n, i), len(d.choice))]] += n + 1
	}
	return next
}

// ownInterface is on the first two racks. The interface eth1 belongs to another node.
func ownInterface() dhcp.Ingress {
	own := netip.MustParsePrefix("10.0.0.2/24")
	return dhcp.Ingress{
		Interface: "eth0", IfIndex: 1, MTU: 1500, Local: own.Addr(),
		Prefixes:  []netip.Prefix{own, netip.MustParsePrefix("10.0.1.2/24")},
		Prefixes6: []netip.Prefix{netip.MustParsePrefix("2001:db8::2/64")},
	}
}

// start draws the first message of client n.
func (d *drawing) start(node *rehearsal.Stage, n int) rehearsal.Message {
	draw := func(what string, of int) int { return d.number(fmt.Sprint("client ", n, what), of) }
	subnets, card := node.View().Config().Subnets(), draw("card", drawnCards)
	sub := subnets[draw("subnet", len(subnets))]
	inSubnet, foreign := sub.Prefix.Addr().Next(), netip.MustParseAddr("10.99.0.1")
	c := rehearsal.Description{
		Hardware: []byte{2, 0x67, 0, 0, 0, byte(card)}, Relay: inSubnet, CircuitID: fmt.Append(nil, "p", card),
		Delegation: draw("router", 2) == 0, Inform: draw("informs", 12) == 0,
		Options: []rehearsal.Option{{Code: 55, Data: []byte{1, 3, 6, 15, 66, 67}}},
	}
	name := rehearsal.Option{Code: opt4.FQDN, Data: []byte("\x01\x00\x00pc")}
	if inSubnet.Is6() {
		c.DUID = append([]byte{0, 3, 0, 1}, c.Hardware...)
		c.Options = []rehearsal.Option{{Code: 6, Data: []byte{0, 23, 0, opt6.FQDN}}}
		name = rehearsal.Option{Code: opt6.FQDN, Data: []byte("\x01\x02pc")}
		foreign = netip.MustParseAddr("2001:db8:99::1")
	}
	if draw("name", 3) == 0 {
		c.Options = append(c.Options, name)
	}
	way := draw("way", 16)
	switch {
	case way == 0:
		c.Relay = foreign
	case way == 1 && inSubnet.Is4():
		c.Relay = foreign
		c.CircuitID = inSubnet.AsSlice()
	case way == 2 && inSubnet.Is4():
		c.Relay = foreign
		c.Options = append(c.Options, rehearsal.Option{Code: opt4.SubnetSelection, Data: inSubnet.AsSlice()})
	case way == 3 || way == 4:
		c.Relay = netip.Addr{}
		c.CircuitID = nil
	}
	m := node.MessageOf(&c, sub)
	m.Payload = bytes.Replace(m.Payload, append([]byte{1, 4}, c.CircuitID...),
		append([]byte{lease.SubOptionLinkSelection, 4}, c.CircuitID...), len(c.CircuitID)/4)
	in := ownInterface()
	if way == 3 {
		in = m.Ingress
		in.Interface = "eth1"
	}
	in.Src, in.Dst, in.Hardware = m.Ingress.Src, m.Ingress.Dst, m.Ingress.Hardware
	if c.Relay.Is4() {
		in.Dst = in.Local
	}
	m.Ingress = in
	return m
}

// populate lets the clients ask, and returns the messages that the nodes remember.
func (d *drawing) populate(node *rehearsal.Stage) (all []Message) {
	for n := range 3 * drawnCards {
		history := d.number(fmt.Sprint("history ", n), 8)
		send := func(m *rehearsal.Message) rehearsal.Answer {
			node.Advance(node.Now().Add(2 * time.Second))
			a, in := node.Play(m), &m.Ingress
			kept := &lastseen.Message{
				Time: node.Now(), Outcome: a.Outcome, Interface: in.Interface, Src: in.Src, Dst: in.Dst,
				Frame: in.Hardware, Payload: m.Payload,
			}
			for i, l := range a.Leases {
				sub, _ := node.View().Config().SubnetOf(l.Addr)
				kept.Link, kept.Leases[i] = sub.Link.Name, lastseen.Lease{Addr: l.Addr, Bits: l.Bits}
				if a.Kind == rehearsal.Grant {
					kept.Leases[i].Time = a.LeaseTime
				}
			}
			isForgotten := history == 1 || history == 2 && m.Ingress.Src.Port() == 67
			if !isForgotten {
				all = append(all, Message{Message: kept, Own: in.Interface == "eth0"})
			}
			return a
		}
		m := d.start(node, n)
		if offer := send(&m); offer.HasAddress() && history > 0 {
			m = node.Accept(&m, &offer)
			if got := send(&m); got.HasAddress() && history < 5 {
				send(new(node.Renewal(&m, got.Leases[0].Addr)))
			}
		}
	}
	return all
}

// drawnSite returns a site whose clients have asked before its last edit, or nil if a drawn file is invalid.
func drawnSite(t *testing.T, seed int) (*drawing, storage.View, Options) {
	first := &drawing{seed: seed}
	earlier := first.config()
	now := first.edited(99)
	current := now.config()
	if earlier == nil || current == nil {
		return nil, storage.View{}, Options{}
	}
	alone := storagetest.New()
	if err := alone.Found("site", storagetest.Member("n1", "10.0.0.2")); err != nil {
		t.Fatal(err)
	}
	node, err := rehearsal.StageOn(alone.State, earlier, time.Unix(1_800_000_000, 0))
	if err != nil {
		t.Fatal(err)
	}
	for n := range drawnRacks * 2 {
		r := reservation.Record{
			Number: uint64(n + 1), Revision: 1, Subnet: netip.MustParsePrefix(fmt.Sprintf("10.%d.0.0/24", n/2)),
			Hardware: [][]byte{{2, 0x67, 0, 0, 0, byte(n%2*8 + first.number(fmt.Sprint("record ", n), 8))}},
		}
		if n%2 == 0 {
			r.Address = netip.MustParseAddr(fmt.Sprintf("10.%d.0.31", n/2))
		} else {
			r.Hostname = "h1"
			r.Subnet = netip.PrefixFrom(r.Subnet.Addr(), 23+seed%2)
		}
		if first.number(fmt.Sprint("has record ", n), 2) == 0 {
			node.View().Reservations().Put(r)
		}
	}
	o := Options{Messages: first.populate(node), Served: []dhcp.Ingress{ownInterface()}}
	if node, err = rehearsal.StageOn(alone.State, current, node.Now()); err != nil {
		return nil, storage.View{}, Options{}
	}
	o.State, o.At, o.Now, o.Continue = alone.State.Freeze(), node.Now(), node.Now(), func() bool { return true }
	return now, node.View(), o
}
