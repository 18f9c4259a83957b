//go:build lab

package lab

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"port67/server/admin/admintest"
)

const unservedConfig = `classes: [{name: phones, test: 'pkt.option(60) == "phone"'}]
subnets:
  - {prefix: 10.67.0.0/16, pools: [10.67.1.0-10.67.1.99]}
  - {prefix: 10.70.0.0/24, name: cameras, pools: [10.70.0.10-10.70.0.10]}
  - {prefix: 10.71.0.0/24, name: voice, pools: [{range: 10.71.0.10-10.71.0.99, classes: [phones]}]}
  - {prefix: 10.72.0.0/24, name: office, pools: [10.72.0.10-10.72.0.99]}
`

// TestUnserved_FourDevices sends the messages of devices that get no address for four reasons, each through a
// relay agent. The console, explain and doctor must name the reason. Then the test follows the console's link
// to the form for the missing subnet, and changes the members of the cluster in the console.
//
//lab:heavy
func TestUnserved_FourDevices(t *testing.T) {
	r := newBareRig(t, Options{Config: unservedConfig})
	agent, err := r.AddHost(t.Context(), "", LAN, "10.67.0.250/16")
	r.must(err)
	var conn *net.UDPConn
	r.must(agent.In(func() (err error) {
		conn, err = net.ListenUDP("udp4", &net.UDPAddr{Port: 67})
		return err
	}))
	defer conn.Close()
	relay := func(client uint8, giaddr string, options ...string) {
		_, err := conn.WriteToUDPAddrPort(admintest.Relayed(client, giaddr, options...),
			netip.AddrPortFrom(addrOf(2), 67))
		r.must(err)
	}
	const discover, request = "\x35\x01", "\x35\x03"
	n1, n2 := r.at(1), r.at(2)
	n2.hasLeader()
	relay(0x01, "10.70.0.1", request, "\x32\x0a\x46\x00\x0a", "\x36\x0a\x43\x00\x03")
	n2.sees("dhcpctl lease show 10.70.0.10", `status +bound`)
	for i := range uint8(3) { // A cause is reported when it affects three clients.
		relay(0x10+i, "10.70.0.1", discover)
		relay(0x20+i, "10.99.0.1", discover)
		relay(0x30+i, "10.71.0.1", discover)
		relay(0x40+i, "10.72.0.1", request, "\x32\xc0\xa8\x01\x64", "\x36\xc0\xa8\x01\x01")
	}

	b := newBrowser(t)
	b.openLink(n1.node, n1.sees("dhcpctl console", `(https://\S+)`))
	for _, d := range []struct{ hardware, through, reason, finding string }{
		{"02:67:00:00:00:10", "10.70.0.1 (cameras)", "no free address", "no free address"},
		{"02:67:00:00:00:20", "10.99.0.1", "no subnet is configured", "no subnet contains 10.99.0.1"},
		{"02:67:00:00:00:30", "10.71.0.1 (voice)", "no pool is open", "no pool is open to its classes"},
		{"02:67:00:00:00:40", "10.72.0.1 (office)", "chose another DHCP server", "it chose the DHCP server 192.168.1.1"},
	} {
		line := "ago through " + d.through + ": " + d.reason
		t.Log(n1.sees("dhcpctl explain --hardware "+d.hardware, `^(Asked \d+ \w+ `+regexp.QuoteMeta(line)+`.*)`))
		t.Log(n2.sees("dhcpctl doctor", `(\S+ asked \d+ \w+ `+regexp.QuoteMeta("ago through "+d.through+": "+d.finding)+`.*)`))
		b.do("find "+d.hardware, chromedp.SetValue("[name=device]", d.hardware), chromedp.Focus("[name=device]"),
			chromedp.KeyEvent("\r"),
			chromedp.WaitVisible(`//main//div[@class="problem"]/p[2][contains(text(), "`+line+`")]`))
		b.see("Answered by")
		b.shows(`String(document.querySelector("main").innerText.match(/What to do|Remedy/g))`, "What to do")
	}
	b.see("Find the DHCP server 192.168.1.1")
	b.picture("unserved-device")
	b.do("find a silent device", chromedp.Evaluate[chromedp.Void](`location.hash = "#/device/02:67:00:00:00:77"`))
	b.see("The location of the device is unknown")
	b.do("give its subnet", chromedp.SetValue("[name=link]", "10.72.0.0/24"), chromedp.Focus("[name=link]"), chromedp.KeyEvent("\r"))
	b.see("OFFER 10.72.0.")
	b.do("open a lease", chromedp.Evaluate[chromedp.Void](`location.hash = "#/leases/10.70.0.10"`))
	b.see("(cameras): got 10.70.0.10")

	b.open("Doctor")
	b.see("no subnet contains 10.99.0.1")
	b.picture("unserved-doctor")
	b.do("follow the finding", click(`//a[text()="Add subnet 10.99.0.0/24…"]`),
		chromedp.WaitVisible("dialog [name=prefix]"))
	if got := b.typed("prefix") + " " + b.typed("routers"); got != "10.99.0.0/24 10.99.0.1" {
		t.Errorf("the form has %q, want the prefix and the router of the link", got)
	}
	b.press("Cancel")

	b.open("Nodes")
	next := r.Node(r.follower()).Name
	b.choose(next, "Make leader")
	b.press("Make leader")
	n1.sees("dhcpctl cluster status", `leader +`+next)
	b.do("the dialog closes", chromedp.WaitNotPresent("dialog"))
	b.choose("n3", "Remove")
	b.press("Remove")
	n1.sees("dhcpctl node list | grep -c '^n[0-9]'", `^2\n`)
}

// A real relay agent on a link without a subnet forwards only to a follower. The webhook, which the leader
// calls, and doctor on the leader's machine still report the link.
func TestUnserved_OnlyAFollowerIsAsked(t *testing.T) {
	r := newBareRig(t, Options{Config: `event-receivers: [{name: chat, url: "http://10.67.0.60:8080/", format: text, events: [alarm]}]
subnets: [{prefix: 10.67.0.0/16, pools: [10.67.1.0-10.67.1.99]}]
`})
	ctx := t.Context()
	host, err := r.AddHost(ctx, "chat", LAN, "10.67.0.60/16")
	r.must(err)
	var port net.Listener
	r.must(host.In(func() (err error) {
		port, err = net.Listen("tcp", "10.67.0.60:8080")
		return err
	}))
	var raised atomic.Bool
	web := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		if body, _ := io.ReadAll(req.Body); bytes.Contains(body, []byte("no subnet contains 10.68.0.1")) {
			raised.Store(true)
		}
	})}
	go func() { _ = web.Serve(port) }() // Serve always returns an error after Close.
	defer web.Close()
	relay, err := r.StartRelay(ctx, r.Node(r.follower()).Addr)
	r.must(err)
	defer relay.Kill()
	for range 3 {
		h, err := r.AddHost(ctx, "", Far, "")
		r.must(err)
		c, err := r.StartClient(h, Udhcpc, 600)
		r.must(err)
		defer c.End()
	}
	leader, err := r.Leader(ctx)
	r.must(err)
	r.at(leader).sees("dhcpctl doctor", "ago through 10.68.0.1: no subnet contains 10.68.0.1")
	r.must(Poll(ctx, "the alarm at the webhook", time.Minute, func(context.Context) error {
		if !raised.Load() {
			return errors.New("not received")
		}
		return nil
	}))
}
