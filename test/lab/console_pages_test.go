//go:build lab

package lab

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/chromedp"
	"google.golang.org/protobuf/types/known/durationpb"

	"port67/client"
	adminv1 "port67/proto/admin/v1"
)

const (
	// openMax is the time that a page may take from the click until it is complete, on an idle machine.
	openMax = time.Second

	crowdedLeases       = 50_000
	crowdedReservations = 4000
	crowdedSubnets      = 300 // including the large subnet
	leasesOfSmall       = 20  // leases in each small subnet
)

// settle is a script that defines opened(act) in the page. opened returns the milliseconds from act until no
// request is pending, no loading indicator is shown, and the result is painted. A stream counts as pending
// until its response starts.
const settle = `(() => {
  let under = 0;
  const counted = (f) => async function (...given) {
    under++;
    try { return await f.apply(this, given); } finally { under--; }
  };
  window.fetch = counted(window.fetch);
  Response.prototype.text = counted(Response.prototype.text);
  window.opened = (act) => new Promise((resolve) => {
    const begun = performance.now();
    let quiet = 0;
    const frame = () => {
      quiet = under || /Loading…|Connecting…|Examining/.test(document.querySelector("main").textContent) ? 0 : quiet + 1;
      if (quiet > 1) resolve(performance.now() - begun);
      else requestAnimationFrame(frame);
    };
    act();
    setTimeout(frame); // A new address is told to the page in a moment.
  });
})()`

// layoutFaults is a script that lists the violations of the rules for the layout of all pages.
const layoutFaults = `(() => {
  const found = [];
  const visible = (selector) => [...document.querySelectorAll(selector)].filter((e) => e.checkVisibility());
  const data = visible("main :is(tbody tr, dl, .map, .editor, .problem, .done, .empty, .dev, .survival, article)")[0];
  const top = Math.round(data?.getBoundingClientRect().top + scrollY);
  const doubted = visible("#doubts").length > 0; // The notice about old data comes first.
  if (!doubted && innerWidth < 640 && top > 0.4 * innerHeight) found.push("the data begins at " + top + " pixels, below the first 40 % of the screen");
  for (const e of visible("input:not([type=search])")) {
    if (/\d/.test(e.placeholder) && !e.parentElement.querySelector(".inherited")) found.push("an example looks like a value: " + e.outerHTML);
  }
  if (location.hash.startsWith("#/device/") && visible("main :is(.empty, dl:empty)").length) found.push("an empty box");
  if (visible("dialog .preview").length && !visible("dialog [name=pasted]").length) {
    const first = ["dialog button.main", "dialog .verdict"].map((selector) => visible(selector)[0]?.getBoundingClientRect().top);
    if (!first.every((y) => y < innerHeight / 4)) found.push("the button and the verdict are not at the top: " + first);
  }
  return found;
})()`

// crowdedPages lists all pages, each with the script that opens it and a text that it must show. The overview
// is not first, because it is already open after the login.
var crowdedPages = []struct{ name, act, text string }{
	{"leases", `location.hash = "#/leases"`, "50\u202f000 leases"},
	{"all-devices", `location.hash = "#/devices"`, "With an address 50\u202f000"},
	{"overview", `location.hash = "#/"`, "this node"},
	{"lease", `location.hash = "#/leases/10.80.100.1"`, "Device details"},
	{"reservations", `location.hash = "#/reservations"`, "4\u202f000 reservations"},
	{"names", `location.hash = "#/names"`, ""},
	{"subnets", `location.hash = "#/subnets"`, "302 subnets"},
	{"subnet", `location.hash = "#/subnets/10.80.0.0/16"`, "Reservations: 4\u202f000"},
	{"map", `location.hash = "#/map/10.80.0.0/16?from=10.80.1.0"`, "10.80.1.0 – 10.80.1.255"},
	{"events", `location.hash = "#/events"`, "Live at"},
	{"explain", `location.hash = "#/explain?hardware=02:67:00:00:00:09&link=10.80.0.0/16"`, "Step by step"},
	{"doctor", `location.hash = "#/doctor"`, "dhcpctl doctor also checks"},
	{"configuration", `location.hash = "#/configuration"`, "Revision 1, in force"},
	{"audit", `location.hash = "#/audit"`, "4000 reservations: 4000 new"},
	{"nodes", `location.hash = "#/nodes"`, "leader"},
	{"history", `location.hash = "#/history"`, "One more failure stops new leases"},
	{"accounts", `location.hash = "#/accounts"`, "administrator"},
	{"device", `document.querySelector("[name=device]").value = "device-299"; document.querySelector("#find").requestSubmit()`,
		"Messages on all nodes"},
	{"device-reserved", `location.hash = "#/device/printer-7"`, "Printer 7, second floor"},
	{"device-unknown", `location.hash = "#/device/02:67:99:00:00:01"`, "No node remembers a message"},
	{"device-ipv6", `location.hash = "#/device/2001:db8:80::7"`, "2001:db8:80::1-2001:db8:80::ff"},
	{"devices", `document.querySelector("[name=device]").value = "vice-2"; document.querySelector("#find").requestSubmit()`,
		"Choose one."},
	{"nobody", `document.querySelector("[name=device]").value = "nobody"; document.querySelector("#find").requestSubmit()`,
		"No device matches"},
}

// TestPages opens every page of the console on a phone, a tablet and a desktop, in light and dark mode, with
// 50,000 leases. Each page must load within a second, be readable, be usable by keyboard, and cause no script
// or request errors.
//
//lab:heavy
func TestPages(t *testing.T) {
	l := newLab(t, Options{Nodes: 1, Config: crowdedConfig(), Log: t.Output()})
	t.Cleanup(func() { closeLab(t, l) })
	fillCrowded(t, l.Node(1))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	link, err := l.Ctl(t.Context(), 1, "console")
	must(err)

	b := newBrowser(t)
	b.openLink(l.Node(1), link)
	b.see("Leases per second")
	b.do("measure", chromedp.Evaluate[chromedp.Void](settle), chromedp.Evaluate[chromedp.Void](noteClicks),
		func(ctx context.Context, _ *chromedp.Target) (none chromedp.Void, err error) {
			_, err = chromedp.Call(ctx, performance.Enable, performance.EnableParams{})
			return none, err
		})
	took := map[string][]time.Duration{}
	for _, size := range []look{{"phone", "", 390, 844}, {"tablet", "", 820, 1180}, {"desktop", "", 1440, 900}} {
		for _, scheme := range []string{"light", "dark"} {
			size := look{size.name + "-" + scheme, scheme, size.width, size.height}
			b.wear(size)
			for _, p := range crowdedPages {
				took[p.name] = append(took[p.name], b.timeToOpen(l.Node(1), p.act))
				text, err := chromedp.Run(b.ctx, chromedp.Text("main"))
				must(err)
				if !strings.Contains(text, p.text) {
					t.Errorf("%s on a %s lacks %q:\n%.2000s", p.name, size.name, p.text, text)
				}
				if strings.Contains(text, "via socket") {
					t.Errorf("%s on a %s says how the author has connected", p.name, size.name)
				}
				b.judge("crowded-"+p.name, size)
				if size.name == "phone-dark" || size.name == "desktop-light" {
					b.walk(p.name, size)
					b.runAxe(p.name + " on a " + size.name)
				}
			}
		}
	}
	for _, p := range crowdedPages {
		all := slices.Sorted(slices.Values(took[p.name]))
		t.Logf("FIGURE %s is there after %v to %v", p.name, all[0], all[len(all)-1])
		// One time may include other work of the node or the tab, such as a garbage collection.
		if all[len(all)-2] > openMax {
			t.Errorf("%s is there after %v; want %v at most, in all cases but one", p.name, all, openMax)
		}
	}

	b.open("Subnets")
	b.see("302 subnets")
	_, err = l.Ctl(t.Context(), 1, "subnet", "add", "10.99.0.0/24", "--yes")
	must(err)
	b.see("303 subnets") // The open page refreshes itself.

	b.open("Leases")
	b.wear(look{"phone", "light", 390, 844})
	b.press("Filters")
	b.do("a folded filter", chromedp.SendKeys("select[name=family]", "IPv6"))
	b.see("1 lease")
	b.see("Filters (1)")
	b.shows(`document.querySelector("#help").pathname`, "/manual/operations/leases.md")
	b.editLargeText()
	b.press("Discard")
	b.press("Discard")
	b.see(", in force")
	b.do("open the manual", chromedp.Evaluate[chromedp.Void](`location = document.querySelector("#help").href`),
		chromedp.WaitVisible("#changing-the-configuration"))
	b.picture("manual")
}

// timeToOpen opens a page and estimates how long that takes on an idle machine. The elapsed time alone
// depends on other programs, so the estimate is the larger of two times: the processor time of the tab and
// the node, and the elapsed time in which no program was waiting for a processor.
func (b *browser) timeToOpen(n *Node, act string) time.Duration {
	b.t.Helper()
	worked, stalled := b.processorTime(n), stallTime()
	ms, err := chromedp.Run(b.ctx, chromedp.Evaluate[float64]("opened(() => { "+act+" })", chromedp.EvalAwaitPromise))
	if err != nil {
		b.t.Fatal(err)
	}
	elapsed := time.Duration(ms)*time.Millisecond - (stallTime() - stalled)
	return max(b.processorTime(n)-worked, elapsed).Round(time.Millisecond)
}

// processorTime returns the total CPU time used so far by the tab's main thread and by the node.
func (b *browser) processorTime(n *Node) time.Duration {
	b.t.Helper()
	tab, err := chromedp.Run(b.ctx, func(ctx context.Context, _ *chromedp.Target) (performance.GetMetricsResult, error) {
		return chromedp.Call(ctx, performance.GetMetrics, cdp.Empty{})
	})
	node, failed := n.CPUTime()
	i := slices.IndexFunc(tab.Metrics, func(m *performance.Metric) bool { return m.Name == "ThreadTime" })
	if err != nil || failed != nil || i < 0 {
		b.t.Fatalf("processor time: %v, %v, %d metrics of the tab", err, failed, len(tab.Metrics))
	}
	return node + time.Duration(tab.Metrics[i].Value*float64(time.Second))
}

// stallTime returns the total time since boot during which at least one program was waiting for a processor.
// It returns 0 if the kernel does not measure this time.
func stallTime() time.Duration {
	text, _ := os.ReadFile("/proc/pressure/cpu")
	_, total, _ := strings.Cut(string(text), "total=")
	var microseconds time.Duration
	fmt.Sscan(total, &microseconds)
	return microseconds * time.Microsecond
}

// crowdedConfig returns a configuration with one large subnet and many small subnets.
func crowdedConfig() string {
	var text strings.Builder
	text.WriteString("subnets:\n  - prefix: 10.67.0.0/16\n  - prefix: 10.80.0.0/16\n    pools: [10.80.0.1-10.80.255.254]\n")
	for i := 1; i < crowdedSubnets; i++ {
		fmt.Fprintf(&text, "  - prefix: 10.%d.%d.0/24\n    pools: [10.%[1]d.%[2]d.10-10.%[1]d.%[2]d.199]\n", 81+i/256, i%256)
	}
	return text.String() + "  - prefix: 2001:db8:80::/64\n    pools: [2001:db8:80::1-2001:db8:80::ff]\n"
}

// fillCrowded imports leases into a node, as if from another server, and creates reservations.
func fillCrowded(t *testing.T, n *Node) {
	t.Helper()
	conn, err := client.Dial(client.Options{Socket: n.Socket()})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var leases []*adminv1.ImportedLease
	for i := range crowdedLeases {
		hardware := fmt.Sprintf("02:67:00:00:%02x:%02x", i>>8, i&255)
		l := &adminv1.ImportedLease{
			Address: fmt.Sprintf("10.80.%d.%d", (i+1)>>8, (i+1)&255), HardwareAddress: hardware, Client: "hw:1:" + hardware,
			Hostname:  fmt.Sprintf("device-%d", i),
			Remaining: durationpb.New(time.Hour), LeaseTime: durationpb.New(2 * time.Hour), Age: durationpb.New(time.Hour),
		}
		if small := i / leasesOfSmall; small > 0 && small < crowdedSubnets {
			l.Address = fmt.Sprintf("10.%d.%d.%d", 81+small/256, small%256, 10+i%leasesOfSmall)
		}
		if i%10 == 0 {
			l.Hostname += "-in-the-laboratory-on-the-second-floor-of-the-east-wing"
			l.RelayAgentInfo = []byte("\x01\x26access-switch-12.example.org:ge-0/0/47")
		}
		if i == crowdedLeases-1 {
			l.Address, l.Client = "2001:db8:80::7", "duid:00030001"+strings.ReplaceAll(hardware, ":", "")+"/na:1"
		}
		leases = append(leases, l)
	}
	for part := range slices.Chunk(leases, 1000) {
		resp, err := adminv1.NewLeaseServiceClient(conn).ImportLeases(t.Context(), &adminv1.ImportLeasesRequest{Leases: part})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range resp.GetResults() {
			if !r.GetTaken() {
				t.Fatalf("%s: %s", r.GetAddress(), r.GetReason())
			}
		}
	}
	var changes []*adminv1.ReservationChange
	for i := range crowdedReservations {
		changes = append(changes, &adminv1.ReservationChange{Reservation: &adminv1.Reservation{
			Address: fmt.Sprintf("10.80.%d.%d", 200+i>>8, i&255), Hardware: []string{fmt.Sprintf("02:67:01:00:%02x:%02x", i>>8, i&255)},
			Hostname: fmt.Sprintf("printer-%d", i), Name: fmt.Sprintf("Printer %d, second floor", i),
		}})
	}
	_, err = adminv1.NewReservationServiceClient(conn).ChangeReservations(t.Context(), &adminv1.ChangeReservationsRequest{Changes: changes})
	if err != nil {
		t.Fatal(err)
	}
}
