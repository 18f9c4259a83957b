package bootserver

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"port67/server/boot"
	"port67/storage"
	"port67/storage/config"
	"port67/test/clients"
)

// block4 is the largest block in an Ethernet frame.
const block4 = 1468

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start runs a server on loopback. Its folder lies next to a file that it must not serve.
func start(t *testing.T, decide func(boot.Request) boot.Answer) *Server {
	return startUntil(t.Context(), t, decide)
}

func startUntil(ctx context.Context, t *testing.T, decide func(boot.Request) boot.Answer,
	change ...func(*Options),
) *Server {
	outer := t.TempDir()
	folder := filepath.Join(outer, "boot")
	must(t, errors.Join(os.MkdirAll(folder+"/efi", 0o755), os.WriteFile(outer+"/outside", []byte("no"), 0o644),
		os.WriteFile(folder+"/efi/a.efi", bytes.Repeat([]byte("a"), 3*block4), 0o644),
		os.Symlink("../efi/a.efi", folder+"/efi/up"), os.Symlink("loop", folder+"/loop"),
		os.Symlink("efi/a.efi", folder+"/inner"), os.Symlink("../outside", folder+"/relative"),
		os.Symlink(outer+"/outside", folder+"/absolute"), syscall.Mkfifo(folder+"/pipe", 0o644)))
	s := New(Options{
		Node: "n1", Folder: folder, Count: func(_, _ string) {}, Log: slog.New(slog.DiscardHandler),
		Read: func(func(storage.View)) {},
		Secrets: []Secret{
			{"the data folder", folder + "/state"}, {"the node file", outer + "/node.yaml"}, {"admin.tls-key", ""},
		},
	})
	for _, c := range change {
		c(&s.opt)
	}
	s.decide = decide
	must(t, s.listen("127.0.0.1", "::1", 0, 0))
	ran := make(chan error)
	go func() { ran <- s.Run(ctx) }()
	t.Cleanup(func() { must(t, <-ran) })
	return s
}

func overUDP(t *testing.T, s *Server, name string, w io.Writer) error {
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	defer c.Close()
	return clients.TFTP{Block: block4}.Get(c, s.udp[0].LocalAddr().(*net.UDPAddr).AddrPort(), name, w)
}

// get returns a file over both protocols, or "" if it is refused.
func get(t *testing.T, s *Server, name string) string {
	t.Helper()
	var viaTFTP strings.Builder
	if err := overUDP(t, s, name, &viaTFTP); err != nil && err.Error() != "file not found" {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.tcp.Addr().String(), nil)
	must(t, err)
	req.URL.Path = "/" + name
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	if resp.StatusCode == http.StatusNotFound {
		body = nil
	} else if efi := resp.Header.Get("Content-Type") == "application/efi"; efi != strings.HasSuffix(name, ".efi") ||
		resp.ContentLength != int64(len(body)) {
		t.Errorf("%s: headers %v", name, resp.Header)
	}
	if string(body) != viaTFTP.String() {
		t.Errorf("%s: %d bytes over HTTP, %d over TFTP", name, len(body), viaTFTP.Len())
	}
	return string(body)
}

func TestServer_ServesOnlyItsFolder(t *testing.T) {
	s := start(t, func(boot.Request) boot.Answer { return boot.Answer{} })
	for _, garbage := range []string{"", "\x00", "\x00\x01", "\x00\x01a", "\x00\x01a\x00octet\x00blksize", "\x00\x02a\x00octet\x00"} {
		c, err := net.Dial("udp", s.udp[0].LocalAddr().String())
		must(t, err)
		_, err = c.Write([]byte(garbage))
		must(t, errors.Join(err, c.Close()))
	}
	for _, name := range []string{"efi/a.efi", "//efi/./a.efi", `\efi\a.efi`, "inner", "efi/../inner", "efi/up"} {
		if got := get(t, s, name); len(got) != 3*block4 {
			t.Errorf("%s: %d bytes, want the file", name, len(got))
		}
	}
	for name, want := range map[string]string{
		"../outside": "no such", `efi\..\..\outside`: "no such", "relative": "can enter", "absolute": "can enter",
		"pipe": "not a regular", "efi": "not a regular", "a": "no such", "/": "no such",
		"loop": "too many levels", "inner/a": "not a directory",
	} {
		got, told := get(t, s, name), s.Fetches([]string{"127.0.0.1"})
		if last := told[len(told)-1]; got != "" || last.GetResult() != refused || !strings.Contains(last.GetReason(), want) {
			t.Errorf("%s: %q, %v; want it refused with %q", name, got, last, want)
		}
	}
}

func TestServer_WaitsForTheLeaseAndRefusesStrangers(t *testing.T) {
	var asked atomic.Int32
	s := start(t, func(q boot.Request) boot.Answer {
		switch {
		case q.Name != "script":
			return boot.Answer{Stranger: true, Refusal: errors.New("stranger")}
		case asked.Add(1) < 3:
			return boot.Answer{Early: true, Refusal: errors.New("no reservation")}
		}
		return boot.Answer{Order: &boot.Order{Script: &config.BootScript{Text: "from " + q.Node.String()}}}
	})
	if got, told := get(t, s, "inner"), s.Fetches([]string{"127.0.0.1"}); got != "" || len(told) > 0 {
		t.Errorf("a stranger got %d bytes, and left %v", len(got), told)
	}
	if got := get(t, s, "script"); got != "from 127.0.0.1" {
		t.Errorf("script %q", got)
	}
}

// meanwhile calls itself when the first bytes arrive.
type meanwhile func()

func (m *meanwhile) Write(b []byte) (int, error) {
	(*m)()
	*m = func() {}
	return len(b), nil
}

// A transfer survives the removal of its file and the stop of the node, but never mixes two versions.
func TestServer_DuringATransfer(t *testing.T) {
	for _, event := range []string{"removed", "stopped", "overwritten"} {
		ctx, stop := context.WithCancel(t.Context())
		s := startUntil(ctx, t, func(boot.Request) boot.Answer { return boot.Answer{} })
		name := filepath.Join(s.opt.Folder, "a")
		must(t, os.WriteFile(name, make([]byte, 1<<20), 0o644))
		act := meanwhile(map[string]func(){
			"removed": func() { must(t, os.Remove(name)) }, "stopped": stop,
			"overwritten": func() { must(t, os.WriteFile(name, make([]byte, 1<<19), 0o644)) },
		}[event])
		if err := overUDP(t, s, "a", &act); (err == nil) != (event != "overwritten") {
			t.Errorf("%s: %v", event, err)
		}
		stop()
	}
}

func TestFetches_MissesDisplaceNoSuccess(t *testing.T) {
	var all fetches
	a := netip.MustParseAddr("10.67.0.21")
	all.end(all.begin(request{}, a, "pxelinux.0", ""), sent, nil)
	for range 2 * fetchesPerAddress {
		all.end(all.begin(request{}, a, "miss", ""), refused, nil)
	}
	if list := all.of(a); len(list) != fetchesPerAddress || list[0].result != sent {
		t.Errorf("%d requests, beginning with %+v", len(list), list[0])
	}
}

func TestServer_IsBounded(t *testing.T) {
	s, admitted := New(Options{Rate: 8e6, Log: slog.New(slog.DiscardHandler)}), 0
	address := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 67, byte(i >> 8), byte(i)}) }
	for range 100 {
		if s.admit(overTFTP, address(0)) {
			admitted++
		}
	}
	for i := 1; i < 3*addressesKept; i++ {
		s.admit(overHTTP, address(i))
		s.fetches.begin(request{}, address(i), "a", "")
	}
	if kept := len(s.fetches.newer) + len(s.fetches.older); admitted != transfersPerAddress || s.total != transfersMax ||
		kept > 2*addressesKept {
		t.Errorf("%d transfers of one address, %d in all, %d addresses remembered", admitted, s.total, kept)
	}
	began := time.Now()
	for range 10 {
		must(t, s.pace(t.Context(), 10_000))
	}
	if took := time.Since(began); took < 100*time.Millisecond-burst {
		t.Errorf("100 kB at 8 Mbit/s took %v", took)
	}
}
