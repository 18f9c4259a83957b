//go:build lab

package imports

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"port67/ops/importer"
)

//lab:quick
func TestKea_Generated(t *testing.T) {
	s := keaServer()
	s.Usual = append(s.Usual, usualLifetimes6()...)
	s.Usual = append(s.Usual, Usual{"Kea takes turns among the pools that admit a client", func(d *Difference) bool {
		return d.What == "pool"
	}}, Usual{"Kea returns option 17 even without sub-options", func(d *Difference) bool {
		return d.What == "option6 17" && d.Theirs == "[00 00 7e d9]" && d.Ours == ""
	}})
	// Kea refuses a class that has the bounds of valid-lifetime without that statement.
	s.Partial = func(e importer.Entry) bool { return strings.HasPrefix(e.Why, "the preferred lifetime of the class") }
	s.Explains = func(e importer.Entry, d *Difference) bool { return s.Partial(e) && followsPreferred(d) }
	playGenerated(t, forClients(s), generateKea, 8)
}

// keaObject is an object of Kea's configuration.
type keaObject map[string]any

func (o keaObject) add(key string, item any) {
	list, _ := o[key].([]any)
	o[key] = append(list, item)
}

// keaFile is a configuration of Kea under construction.
type keaFile struct{ site }

func generateKea(r *rand.Rand) Case {
	f := &keaFile{newSite(r)}
	root := f.root()
	subnets := f.byProtocol("subnet4", "subnet6")
	local := f.subnet(localNet)
	local["interface"] = "eth0"
	root.add(subnets, local)
	if f.oneIn(2) {
		root.add(subnets, f.subnet(relayedNet))
	} else {
		network := f.level("network", keaObject{"name": "far"})
		network["relay"] = keaObject{"ip-addresses": []string{f.address(relayedNet, 1)}}
		network.add(subnets, f.subnet(relayedNet))
		network.add(subnets, f.subnet(secondNet))
		root.add("shared-networks", network)
	}
	if f.oneIn(3) {
		root["reservations-global"] = true
		root.add("reservations", f.reservation(localNet+r.IntN(2)))
	}
	f.addStrangers()
	for i := range f.clients {
		f.clients[i].Options6 = []Option6{{17, "\x00\x00\x7e\xd9"}}
	}
	text, _ := json.MarshalIndent(keaObject{f.byProtocol("Dhcp4", "Dhcp6"): root}, "", " ") // All values are plain.
	return Case{Config: string(text), Clients: f.clients}
}

// root returns the global settings and the classes: a, b, the class required, which applies only where a
// level requires it, and the class listed, whose members come from reservations.
func (f *keaFile) root() keaObject {
	root := f.level("file", keaObject{
		"interfaces-config": keaObject{"interfaces": []string{"eth0"}},
		"lease-database":    keaObject{"type": "memfile", "persist": false},
	})
	root.add("option-def", keaObject{"name": "rack", "code": 240, "type": "string"})
	for code, name := range []string{"image", "script"} {
		root.add("option-def", keaObject{"name": name, "code": code + 1, "type": "string", "space": f.vendorSpace()})
	}
	if f.six {
		root["interfaces-config"] = keaObject{"interfaces": []string{"eth0", "eth0/" + server6}}
		root["server-id"] = keaObject{"type": "LL", "persist": false}
	}
	root.add("client-classes", f.level("class", keaObject{"name": "a", "test": f.test()}))
	root.add("client-classes", f.level("class", keaObject{"name": "b", "test": f.test()}))
	root.add("client-classes", f.level("required", keaObject{
		"name": "required", "test": f.test(), "only-if-required": true,
	}))
	root.add("client-classes", f.level("class", keaObject{"name": "listed"}))
	if f.oneIn(10) {
		root.add("client-classes", keaObject{"name": "DROP", "test": "member('a') and member('b')"})
	}
	return root
}

func (f *keaFile) vendorSpace() string {
	return f.byProtocol("vendor-encapsulated-options-space", "vendor-32473")
}

// test returns a test that some of the clients pass.
func (f *keaFile) test() string {
	if f.six {
		return f.any("substring(option[15].hex, 2, 4) == 'gold'", "option[15].exists", "not option[16].exists",
			"substring(option[15].hex, 2, all) == 'iron' or option[16].exists")
	}
	return f.any("option[77].hex == 'gold'", "option[77].exists", "not option[60].exists",
		"substring(option[60].hex, 0, 2) == 'ac'")
}

// level adds settings for a kind of level to o, and returns o.
func (f *keaFile) level(kind string, o keaObject) keaObject {
	f.options(o)
	wide := kind == "file" || kind == "network" || kind == "subnet"
	if (wide || kind == "class") && f.oneIn(3) {
		f.lifetimes(o, wide)
	}
	if kind != "pool" && !f.six && f.oneIn(3) {
		switch key := f.any("next-server", "boot-file-name", "server-hostname"); key {
		case "next-server":
			o[key] = f.fill("@")
		default:
			o[key] = f.fill("text-#")
		}
	}
	if kind == "file" || !wide && kind != "pool" {
		return o
	}
	if f.oneIn(5) {
		o["require-client-classes"] = []string{"required"}
	}
	if kind == "pool" && f.oneIn(2) {
		o["client-class"] = f.any("a", "b", "listed", "KNOWN", "UNKNOWN")
	} else if f.oneIn(8) {
		o["client-class"] = f.any("a", "b")
	}
	return o
}

// lifetimes adds lease times to o. The values are consistent with those of any other level.
func (f *keaFile) lifetimes(o keaObject, withTimers bool) {
	o["valid-lifetime"] = 4000 + 100*f.r.IntN(20)
	if f.oneIn(3) {
		o["min-valid-lifetime"] = 3700 + f.next()
		o["max-valid-lifetime"] = 8000 + f.next()
	}
	if f.six && f.oneIn(2) {
		o["preferred-lifetime"] = 2000 + 100*f.r.IntN(10)
	}
	if withTimers && f.oneIn(2) {
		o["renew-timer"] = 500 + f.next()
		o["rebind-timer"] = 1000 + f.next()
	}
}

// options adds up to two different options to o.
func (f *keaFile) options(o keaObject) {
	all := [][2]string{
		{"image", "image-#"}, {"script", "script-#"}, {"rack", "rack-#"}, {"domain-search", "d#.example.org"},
		{f.byProtocol("domain-name-servers", "dns-servers"), "@, @"},
		{f.byProtocol("tftp-server-name", "bootfile-url"), "boot-#"},
	}
	vendor := false
	for _, i := range f.r.Perm(len(all))[:f.r.IntN(3)] {
		entry := keaObject{"name": all[i][0], "data": f.fill(all[i][1])}
		if i < 2 {
			entry["space"] = f.vendorSpace()
			entry["always-send"] = f.six // Kea sends other sub-options of option 17 only to cable modems.
			vendor = true
		}
		o.add("option-data", entry)
	}
	if vendor && !f.six { // With an entry for option 17, Kea 2.2 sends a client the sub-options of earlier clients.
		o.add("option-data", keaObject{"name": "vendor-encapsulated-options"})
	}
}

func (f *keaFile) subnet(network int) keaObject {
	s := f.level("subnet", keaObject{"id": network, "subnet": f.address(network, 0) + f.byProtocol("/16", "/64")})
	for i := range 1 + f.r.IntN(2) {
		first := 100 + 50*i
		s.add("pools", f.level("pool", keaObject{
			"pool": f.address(network, first) + "-" + f.address(network, first+40),
		}))
	}
	if f.six && f.oneIn(2) {
		s.add("pd-pools", f.level("pool", keaObject{
			"prefix": fmt.Sprintf("2001:db8:%d00::", network), "prefix-len": 48, "delegated-len": 56,
		}))
	}
	for range f.r.IntN(map[int]int{localNet: 4, relayedNet: 2, secondNet: 2}[network]) {
		n := len(f.clients)
		r := f.reservation(network)
		switch {
		case f.oneIn(3):
		case f.six:
			r.add("ip-addresses", f.address(network, 10+n))
		default:
			r["ip-address"] = f.address(network, 10+n)
		}
		s.add("reservations", r)
	}
	return s
}

// reservation returns a reservation without an address for a new client.
func (f *keaFile) reservation(network int) keaObject {
	hardware := f.addClient(fmt.Sprint("host", len(f.clients)), network)
	r := f.level("host", keaObject{})
	if f.six {
		r["duid"] = "00:03:00:01:" + hardware
	} else {
		r["hw-address"] = hardware
	}
	if r["option-data"] == nil || f.oneIn(2) { // Kea refuses an empty reservation.
		r["hostname"] = f.fill("name-#")
	}
	if f.oneIn(2) {
		r["client-classes"] = []string{"listed"}
	}
	return r
}
