//go:build lab

package lab

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// memoryOf returns a figure of a node's memory in MiB, such as VmRSS or its peak VmHWM.
func memoryOf(t *testing.T, n *Node, figure string) int {
	t.Helper()
	found := regexp.MustCompile(figure + `:\s+(\d+)`).FindStringSubmatch(readFile(t, fmt.Sprintf("/proc/%d/status", n.PID())))
	if found == nil {
		t.Fatalf("%s has ended", n.Name)
	}
	kiB, _ := strconv.Atoi(found[1])
	return kiB >> 10
}

// manyRows returns a table with n rows. Each has an address, a card, and the cells that more returns.
func manyRows(headings string, n, shift int, more func(i int) string) string {
	var b strings.Builder
	b.WriteString("address,hardware" + headings + "\n")
	for i := range n {
		a := i + shift + 1
		fmt.Fprintf(&b, "10.%d.%d.%d,02:68:00:%02x:%02x:%02x%s\n", 72+a>>16, a>>8&255, a&255, i>>16, i>>8&255, i&255, more(i))
	}
	return b.String() + "# end\n"
}

// sourceLab starts three nodes that follow an inventory, and returns a function that lets one of them read a
// table. That function returns the output of dhcpctl. Clients ask for addresses meanwhile.
func sourceLab(ctx context.Context, t *testing.T) (*Lab, func(table string) string) {
	t.Helper()
	t.Setenv("GOGC", "100") // The nodes inherit it.
	const source = `reservation-sources: [{name: a, url: "http://10.67.0.60:8080/", every: 1h, max-removals: 1000000}]` + "\n"
	l := newLab(t, Options{Config: source + DefaultConfig + "  - prefix: 10.72.0.0/14\n", Log: t.Output()})
	t.Cleanup(func() { closeLab(t, l) })
	answers := make(chan string, 1)
	var port net.Listener
	if err := addHost(t, l, "inventory", LAN, "10.67.0.60/16").In(func() (err error) {
		port, err = net.Listen("tcp", "10.67.0.60:8080")
		return err
	}); err != nil {
		t.Fatal(err)
	}
	web := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		select {
		case table := <-answers:
			fmt.Fprint(w, table)
		default:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})}
	go func() { _ = web.Serve(port) }() // Serve always returns an error after Close.
	t.Cleanup(func() { _ = web.Close() })
	c, clients := newCrowd4(t, l), 0
	return l, func(table string) string {
		t.Helper()
		answers <- table
		said := make(chan string, 1)
		go func() {
			out, err := l.Ctl(ctx, 1, "source", "sync", "a", "--timeout", "3m")
			said <- fmt.Sprint(out[max(0, len(out)-200):], err)
		}()
		for began, pause := time.Now(), time.Duration(0); ; pause = 500 * time.Millisecond {
			select {
			case out := <-said:
				t.Logf("%d MiB in %.1f s", len(table)>>20, time.Since(began).Seconds())
				return out
			case <-time.After(pause):
			}
			clients++
			patience, cancel := context.WithTimeout(ctx, 10*time.Second)
			err := c.bind(patience, 1+clients%200, "")
			if cancel(); err != nil {
				t.Fatalf("a client gets no address while the table is read: %v", err)
			}
		}
	}
}

// A table of 100,000 rows in which every row changes needs at most 300 MiB more than the idle node.
//
//lab:alone
func TestSource_MemoryOfAValidTable(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	l, sync := sourceLab(ctx, t)
	idle := memoryOf(t, l.Node(1), "VmRSS")
	for round, want := range []string{"100000 reservations added", " 100000 changed"} {
		if out := sync(manyRows(",hostname,name,os,image", 100_000, 0, func(i int) string {
			return fmt.Sprintf(",host-%d,server %[1]d,debian-1%d,base-%[2]d", i, round)
		})); !strings.Contains(out, want) {
			t.Fatalf("got %s, want %s", out, want)
		}
	}
	for i := 1; i <= 3; i++ {
		more := memoryOf(t, l.Node(i), "VmHWM") - idle
		if t.Logf("FIGURE node %d: the peak is %d MiB above the idle %d MiB", i, more, idle); more > 300 {
			t.Errorf("node %d: got %d MiB, want at most 300", i, more)
		}
	}
}

// No answer of a source ends a node that is limited to 512 MiB.
//
//lab:alone
func TestSource_MemoryOfAnyAnswer(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	l, sync := sourceLab(ctx, t)
	for i := 1; i <= 3; i++ {
		if err := unix.Prlimit(l.Node(i).PID(), unix.RLIMIT_DATA, &unix.Rlimit{Cur: 512 << 20, Max: 512 << 20}, nil); err != nil {
			t.Fatal(err)
		}
	}
	const most = 31 << 20 // A node with 512 MiB refuses larger answers unread.
	cells := func(text string) func(int) string { return func(int) string { return text } }
	pad, labels := strings.Repeat(",", 16_380), ""
	for i := range 64 {
		labels += fmt.Sprint(",", strings.Repeat("k", 200), i)
	}
	type answer struct {
		table func() string
		want  string
	}
	answers := []answer{
		{func() string { return manyRows(pad, 3000, 0, cells(pad)) }, "more than 32 MiB"},
		{func() string { return manyRows(pad, 1900, 0, cells(pad)) }, "1900 reservations added"},
		{func() string { return manyRows(labels, 100_000, 0, cells(strings.Repeat(",1", 64))) }, "too large for a node with 512 MiB"},
		{func() string { return manyRows(",note", 1, 0, cells(","+strings.Repeat("\x80\r", most/2))) }, "more than 100000 rows"},
	}
	if full() {
		large := func(letter string, shift int) func() string {
			return func() string { return manyRows(",note", 100_000, shift, cells(","+strings.Repeat(letter, 130))) }
		}
		answers = append(answers,
			answer{large("a", 0), "98100 reservations added"}, answer{large("b", 0), " 100000 changed"},
			answer{large("c", 1), "100000 refused"},
			answer{func() string { return manyRows(",note", 100_000, 0, cells(","+strings.Repeat("x", 290))) }, "too large"},
			answer{func() string { return "\xff\xfe" + strings.Repeat("\x41\x4e", most/2) }, "not a table"},
			answer{func() string { return strings.ReplaceAll(manyRows("", 1_000_000, 0, cells("")), "\n1", ",1") }, "line of its own"},
			answer{func() string { return manyRows(",subnet", 100_000, 0, cells("x,10.9.0.0/16")) }, "100000 refused"},
			answer{large("d", 0), " 100000 changed"},
		)
	}
	for _, a := range answers {
		if out := sync(a.table()); !strings.Contains(out, a.want) {
			t.Errorf("got %s, want %s", out, a.want)
		}
		for i := 1; i <= 3; i++ {
			if !l.Node(i).Running() {
				t.Fatalf("node %d has ended", i)
			}
		}
		t.Logf("FIGURE peaks: %d, %d and %d MiB", memoryOf(t, l.Node(1), "VmHWM"), memoryOf(t, l.Node(2), "VmHWM"),
			memoryOf(t, l.Node(3), "VmHWM"))
	}
}
