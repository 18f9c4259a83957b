//go:build lab

package lab

import (
	"fmt"
	"net"
	"net/netip"
	"testing"

	"github.com/chromedp/chromedp"

	"port67/server/admin/admintest"
)

const serverRoomConfig = `lease: {default: 8h, max: 8h}
subnets:
  - {prefix: 10.67.0.0/16, pools: [10.67.1.0-10.67.1.99]}
  - {prefix: 10.70.0.0/24, name: rack-a, pools: [10.70.0.100-10.70.0.199]}
  - {prefix: 10.71.0.0/24, name: rack-b}
  - {prefix: "2001:db8:71::/64"}
`

// serverRoom is a cluster with reserved servers behind relay agents, and a browser that shows its console.
type serverRoom struct {
	*browser
	rig   *rig
	agent *net.UDPConn
}

func serverCard(n uint8) string { return fmt.Sprintf("02:67:00:00:00:%02x", n) }

// takes lets a server request an address, and waits for its lease. As with systemd-networkd, the client
// identifier contains a DUID.
func (b serverRoom) takes(card uint8, address string) {
	b.t.Helper()
	a := netip.MustParseAddr(address).As4()
	relay := netip.AddrFrom4([4]byte{a[0], a[1], a[2], 1})
	id := "\x3d\xff\x00\x00\x00\x01\x00\x02\x00\x00\xab\x11server-" + string([]byte{card})
	request := admintest.Relayed(card, relay.String(), "\x35\x03", "\x32"+string(a[:]), "\x36\x0a\x43\x00\x02", id)
	_, err := b.agent.WriteToUDPAddrPort(request, netip.AddrPortFrom(addrOf(1), 67))
	b.rig.must(err)
	b.rig.says(1, "lease show "+address, `(?s)status +bound.*`+serverCard(card))
}

// visit opens a page, and waits for a text on it.
func (b serverRoom) visit(page, text string) {
	b.t.Helper()
	b.do("visit "+page, chromedp.Evaluate[chromedp.Void](`location.hash = "#/`+page+`"`))
	b.reads("main", text)
}

// reads waits until an element contains a text.
func (b serverRoom) reads(selector, text string) {
	b.t.Helper()
	b.until(fmt.Sprintf("text(%q).includes(%q)", selector, text))
}

func (b serverRoom) tick(box string) {
	b.t.Helper()
	b.do("check "+box, click(`//dialog//input[@name="`+box+`"]`))
}

// confirm submits the open dialog, waits for a warning, and submits again.
func (b serverRoom) confirm(button, warning, picture string) {
	b.t.Helper()
	b.press(button)
	b.reads("dialog [role=alert]", warning)
	b.picture(picture)
	b.press(button)
	b.until(`!document.querySelector("dialog")`)
}

// TestConsole_Servers replaces and moves reserved servers in the console.
//
//lab:heavy
func TestConsole_Servers(t *testing.T) {
	r := newBareRig(t, Options{Config: serverRoomConfig})
	b := serverRoom{browser: newBrowser(t), rig: r}
	r.must(addHost(t, r.Lab, "agent", LAN, "10.67.0.250/16").In(func() (err error) {
		b.agent, err = net.ListenUDP("udp4", &net.UDPAddr{Port: 67})
		return err
	}))
	defer b.agent.Close()
	for i, address := range []string{"10.70.0.11", "10.71.0.12", "10.71.0.13", "10.71.0.14"} {
		card := uint8(i + 1)
		_, err := r.Ctl(t.Context(), 1, "reservation", "add", "--address", address, "--hardware", serverCard(card),
			"--hostname", fmt.Sprint("db", card), "--label", "owner=ada")
		r.must(err)
		b.takes(card, address)
	}
	b.openLink(r.Node(1), r.at(1).sees("dhcpctl console", `(https://\S+)`))
	b.countServers()
	b.freeAfterwards()
	b.replaceByTable()
	b.moveServer()
	b.addRack()
	b.replaceWithoutNode()
}

func (b serverRoom) countServers() {
	b.visit("subnets", "4 IPv4 addresses in use")
	b.shows(texts("tbody td:nth-child(4)"), "0|1|3|0")
	b.picture("racks")
	b.visit("subnets/10.71.0.0/24", "In use3")
	b.picture("rack")
	b.visit("device/db2", "What it would get now")
	b.reads(".done > p", "It has 10.71.0.12")
	b.shows(texts("main .bad"), "")
	b.picture("rack-server")
}

// freeAfterwards enters a new card without the declaration, so that the server gets a pool address.
func (b serverRoom) freeAfterwards() {
	b.visit("reservations", "db1")
	b.choose("10.70.0.11", "Change")
	b.fill("hardware", serverCard(0x21))
	b.confirm("Change", "check “The old device is gone”", "rack-warning")
	b.takes(0x21, "10.70.0.100")
	b.reads("td .warn", serverCard(1))
	b.picture("rack-reservations")
	b.do("ask for the remedy", click(`//td//a[text()="What to do"]`))
	b.reads(".problem", "The old device is gone…")
	b.visit("", "Some devices do not get their reserved addresses.")
	b.picture("rack-overview")
	b.visit("devices?search="+serverCard(0x21), "Without its reserved address")
	b.shows(texts(".state.with_address"), "")
	b.picture("rack-devices")
	b.visit("leases?search=10.70.0.100", "1 bound")
	b.shows(texts("td .good"), "")
	b.picture("rack-leases")
	b.visit("device/"+serverCard(0x21), "What to do")
	b.reads(".problem > p", "It got 10.70.0.100 instead of its reserved address 10.70.0.11.")
	b.shows(texts("td .good"), "")
	b.picture("rack-blocked")
	b.press("The old device is gone…")
	b.reads("dialog", "has not released 10.70.0.11")
	b.picture("rack-free")
	b.press("Free")
	b.reads(".problem > p", "Its reserved address 10.70.0.11 is free.")
	b.takes(0x21, "10.70.0.11")
}

func (b serverRoom) replaceByTable() {
	b.visit("reservations", "db2")
	b.press("Import a table…")
	b.do("paste", chromedp.SendKeys("dialog [name=pasted]", "address,hardware,hostname\n10.71.0.12,"+serverCard(0x22)+",db2"))
	b.reads("dialog td .warn", serverCard(2))
	b.tick("old_device_gone")
	b.reads("dialog", "The lease of "+serverCard(2)+" will be deleted.")
	b.picture("rack-import")
	b.press("Import")
	b.reads("main", serverCard(0x22))
	b.takes(0x22, "10.71.0.12")
}

func (b serverRoom) moveServer() {
	b.choose("10.71.0.13", "Change")
	b.fill("address", "10.70.0.13")
	b.confirm("Change", "10.71.0.13", "rack-move")
	b.reads("#done", "It is now in 10.70.0.0/24.")
	b.rig.says(1, "reservation list -o wide", `10\.70\.0\.13 .*owner=ada`)
	b.press("Undo")
	b.reads("tbody", "10.71.0.13")
}

// addRack checks that the forms of a subnet write a single lease time.
func (b serverRoom) addRack() {
	apply := func(time string) {
		b.do("see the form", chromedp.WaitVisible("dialog [name=lease_time]"))
		b.fill("lease_time", time)
		b.press("Preview")
		b.do("see the text", chromedp.WaitVisible(`//dialog//ins[contains(., "lease: `+time+`")]`))
		b.press("Apply")
		b.reads("main", "lease.max"+time)
	}
	b.visit("subnets?new=10.72.0.0/24&router=10.72.0.1", "rack-a")
	apply("1h")
	b.press("Change subnet…")
	apply("2h")
}

func (b serverRoom) replaceWithoutNode() {
	_, err := b.rig.Ctl(b.t.Context(), 1, "reservation", "add", "--address", "2001:db8:71::14", "--hardware", serverCard(4))
	b.rig.must(err)
	b.visit("reservations", "db4")
	b.choose("10.71.0.14", "Change")
	b.fill("hardware", serverCard(0x24))
	b.tick("old_device_gone")
	b.log.provoke(outageErrors)
	b.rig.must(b.rig.Node(3).Kill()) // The open form must notice that.
	b.reads("dialog .without-nodes", "without n3")
	b.log.provoke(refusalErrors(400, "/v1/reservations/"))
	b.press("Change")
	b.reads("dialog .problem, dialog .wrong", "n3")
	b.picture("rack-refused")
	b.tick("without_nodes")
	b.confirm("Change", "must stay off until", "rack-without-node")
	b.reads("#done", "The old lease of 10.71.0.14 was deleted")
	b.rig.says(1, "reservation list", "2001:db8:71::14 .*"+serverCard(0x24))
	b.takes(0x24, "10.71.0.14")
}
