//go:build lab

package lab

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"port67/client"
	"port67/ops/load"
	adminv1 "port67/proto/admin/v1"
)

// hangConfig names servers that never read.
const hangConfig = `event-receivers: [{name: ipam, url: "http://10.67.0.9:8080/hook", events: [lease]}]
ddns: {domain: example.org}
ddns-zones: [{zone: example.org, servers: [10.67.0.9]}]
` + rigConfig

const hangNodeFile = `traces: {endpoint: "http://10.67.0.9:4317", share: 100%}
history: {size: 8MiB}
lease-log: {folder: DIR/lease-log}
ready-file: DIR/ready
`

// streamWindow is the number of bytes that an admin client accepts before it has to read.
const streamWindow = 64 << 10

//lab:heavy
func TestOutputsHang_SingleNode(t *testing.T) { outputsHang(t, 1) }

//lab:heavy
func TestOutputsHang_Leader(t *testing.T) { outputsHang(t, 3) }

// outputsHang makes all optional outputs of n1 hang. The node still starts, wins an election, serves new
// clients, is ready, and stops.
func outputsHang(t *testing.T, nodes int) {
	r := newRig(t, Options{Nodes: nodes, Config: hangConfig + noise(), DataSize: "1g", LogLevel: "debug"},
		load.Options{Relays: []load.Relay{via("10.70.0.1", 1)}})
	n := r.Node(1)
	r.listenWithoutReading()
	_, err := r.Ctl(t.Context(), 1, "receiver", "key", "set", "ipam")
	r.must(err)
	log := r.restartWithHungOutputs(n)
	r.elect(n)
	r.putFIFO(filepath.Join(n.Dir, "ready"))
	r.putFIFO(filepath.Join(n.Data(), "last-messages.new"))
	r.callWithoutReading(n, adminv1.LeaseService_WatchLeases_FullMethodName, &adminv1.WatchLeasesRequest{})
	r.callWithoutReading(n, adminv1.EventService_WatchEvents_FullMethodName, &adminv1.WatchEventsRequest{})
	r.callWithoutReading(n, adminv1.CaptureService_CaptureMessages_FullMethodName,
		&adminv1.CaptureMessagesRequest{})

	// This comes before the load, because after a further election the leader would postpone its updates.
	r.serveUntilHung(n, map[string][]string{"DNS update": {"ddnsclient.(*Client).exchange", "waitRead"}})
	r.serveNew(4000)
	key, err := age.GenerateX25519Identity()
	r.must(err)
	r.callWithoutReading(n, adminv1.BackupService_CreateBackup_FullMethodName,
		&adminv1.CreateBackupRequest{Recipients: []string{key.Recipient().String()}})
	list := r.callWithoutReading(n, adminv1.LeaseService_ListLeases_FullMethodName,
		&adminv1.ListLeasesRequest{PageSize: 5000})
	r.scrapeWithoutReading(n) // This comes late, because the node ends a scrape after a minute.
	r.serveUntilHung(n, map[string][]string{
		"log":            {"(*LogQueue).drain", "os.(*File).Write"},
		"lease log":      {"leaselog.(*files).open", "os.Open"},
		"last messages":  {"(*lastMessages).write", "os.OpenFile"},
		"ready file":     {"(*readiness).show", "os.OpenFile"},
		"notify socket":  {"notifier.send", "waitWrite"},
		"traces":         {"ExportSpans", "otlptracegrpc"},
		"event receiver": {"(*webhook).Send", "roundTrip"},
		"scrape":         {"net/http.(*conn).serve", "waitWrite"}, // in the handler, or in the flush after it
		"watch":          {"(*Service).WatchLeases", "SendMsg"},
		"events":         {"(*Service).WatchEvents", "SendMsg"},
		"capture":        {"(*Captures).CaptureMessages", "SendMsg"},
		"backup":         {"(*Service).CreateBackup", "SendMsg"},
	})
	// The journal hangs last, because it supplies the events that fill the other outputs.
	for seq, err := 1, os.ErrExist; errors.Is(err, os.ErrExist); seq++ {
		err = syscall.Mkfifo(fmt.Sprintf("%s/journal/%016x.seg", n.Data(), seq), 0o600)
	}
	r.serveUntilHung(n, map[string][]string{"journal": {"disk.(*Journal).begin", "os.OpenFile"}})

	r.elect(n)
	r.serveNew(500)
	r.must(r.WaitServing(t.Context(), 1))
	r.wantMetricsAboveZero(n, "log_dropped_lines_total", "trace_dropped_spans_total")
	var page adminv1.ListLeasesResponse
	if err := list.RecvMsg(&page); err != nil || proto.Size(&page) <= streamWindow {
		t.Errorf("the list has %d bytes (%v), want more than its client had accepted", proto.Size(&page), err)
	}
	r.readUntil(log, "log lines were dropped") // The queued lines then fill the pipe again.
	r.within(time.Minute, n.Terminate)
}

// A node that was paused while messages were waiting does not take itself for stuck.
func TestPausedNodeIsNotStuck(t *testing.T) {
	r := newRig(t, Options{Nodes: 1}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1)}})
	n := r.Node(1)
	r.must(n.Terminate(t.Context()))
	// Without NOTIFY_SOCKET the node notifies nobody, but it still checks itself every 5 ms.
	r.must(n.start("env", "NOTIFY_SOCKET=", "WATCHDOG_USEC=10000", r.opts.Daemon, "run", "--node", n.NodeFile()))
	r.must(r.WaitServing(t.Context(), 1))
	r.must(n.Stop())
	crowd := r.load.Add(load.Group{Clients: 100})
	r.pass(7 * time.Second)
	r.must(n.Cont())
	r.bound(crowd, 100)
	r.must(r.WaitServing(t.Context(), 1))
	r.must(n.Terminate(t.Context()))
	if strings.Contains(n.Log(), "this node is stuck") {
		t.Error("the node says that it is stuck")
	}
}

// noise returns comments that make a backup larger than the buffers of its stream, despite the compression.
func noise() string {
	var b strings.Builder
	for range 12_000 {
		b.WriteString("# " + rand.Text() + "\n")
	}
	return b.String()
}

// elect makes n the leader, and waits until n is ready. The test repeats this step, because a busy machine
// causes elections.
func (r *rig) elect(n *Node) {
	r.t.Helper()
	r.must(Poll(r.t.Context(), n.Name+" leads", time.Minute, func(ctx context.Context) error {
		if r.leader() == n.Index {
			return nil
		}
		r.t.Logf("transferring the leadership to %s", n.Name)
		_, err := r.Ctl(ctx, n.Index, "cluster", "transfer", n.Name)
		return errors.Join(err, errors.New("another node leads"))
	}))
	r.must(r.WaitServing(r.t.Context(), n.Index))
}

// listenWithoutReading opens the ports of the event receiver, the collector of traces and the DNS server.
func (r *rig) listenWithoutReading() {
	r.must(r.host.In(func() error {
		for _, address := range []string{"10.67.0.9:8080", "10.67.0.9:4317"} {
			l, err := net.Listen("tcp", address) // The kernel accepts the connections.
			if err != nil {
				return err
			}
			r.t.Cleanup(func() { _ = l.Close() })
		}
		c, err := net.ListenPacket("udp", "10.67.0.9:53")
		if err == nil {
			r.t.Cleanup(func() { _ = c.Close() })
		}
		return err
	}))
}

// restartWithHungOutputs restarts n with a full pipe for its log, a full notify socket, and a lease log whose
// last file cannot be opened. It returns the pipe.
func (r *rig) restartWithHungOutputs(n *Node) *os.File {
	r.must(n.Terminate(r.t.Context()))
	text := readFile(r.t, n.NodeFile()) + strings.ReplaceAll(hangNodeFile, "DIR", n.Dir)
	r.must(os.WriteFile(n.NodeFile(), []byte(text), 0o600))
	r.must(os.Mkdir(filepath.Join(n.Dir, "lease-log"), 0o700))
	r.putFIFO(filepath.Join(n.Dir, "lease-log", "leases-2999-01-01-000001.log"))

	pipe := filepath.Join(n.Dir, "pipe")
	r.putFIFO(pipe)
	fd, err := syscall.Open(pipe, syscall.O_RDWR|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	r.must(err)
	r.fill(func() error { _, err := syscall.Write(fd, []byte("\n")); return err })
	log := os.NewFile(uintptr(fd), pipe)
	r.t.Cleanup(func() { _ = log.Close() })

	socket := filepath.Join(n.Dir, "notify")
	manager, err := net.ListenPacket("unixgram", socket)
	r.must(err)
	r.t.Cleanup(func() { _ = manager.Close() })
	r.fill(func() error {
		fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
		r.must(err)
		defer syscall.Close(fd)
		return syscall.Sendto(fd, []byte("\n"), syscall.MSG_DONTWAIT, &syscall.SockaddrUnix{Name: socket})
	})

	r.must(n.start("env", "NOTIFY_SOCKET="+socket, "WATCHDOG_USEC=1000000",
		"sh", "-c", `exec "$0" run --node "$1" 2>"$2"`, r.opts.Daemon, n.NodeFile(), pipe))
	r.must(r.WaitServing(r.t.Context(), n.Index))
	return log
}

// fill calls write until a further write would block.
func (r *rig) fill(write func() error) {
	r.t.Helper()
	var err error
	for i := 0; i < 1<<22 && err == nil; i++ {
		err = write()
	}
	if !errors.Is(err, syscall.EAGAIN) {
		r.t.Fatalf("the last write: %v, want %v", err, syscall.EAGAIN)
	}
}

// putFIFO replaces a file with a FIFO, so that opening the file hangs.
func (r *rig) putFIFO(path string) {
	r.t.Helper()
	r.must(syscall.Mkfifo(path+".fifo", 0o600))
	r.must(os.Rename(path+".fifo", path))
}

// scrapeWithoutReading requests more metrics than the buffers of a connection hold. Small segments and a small
// window keep the buffers of both ends small, so that a few scrapes fill them.
func (r *rig) scrapeWithoutReading(n *Node) {
	small := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) {
			r.must(errors.Join(syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 64<<10),
				syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1000)))
		})
	}}
	r.must(n.In(func() error {
		c, err := small.Dial("tcp", strings.TrimPrefix(n.MetricsURL(), "http://"))
		if err != nil {
			return err
		}
		r.t.Cleanup(func() { _ = c.Close() })
		_, err = c.Write([]byte(strings.Repeat("GET /metrics HTTP/1.1\r\nHost: n1\r\n\r\n", 1000)))
		return err
	}))
}

// callWithoutReading calls a method of the admin API, and leaves the response unread.
func (r *rig) callWithoutReading(n *Node, method string, request proto.Message) grpc.ClientStream {
	conn, err := client.Dial(client.Options{Socket: n.Socket()}, grpc.WithStaticStreamWindowSize(streamWindow))
	r.must(err)
	r.t.Cleanup(func() { _ = conn.Close() })
	stream, err := conn.NewStream(r.t.Context(), &grpc.StreamDesc{ServerStreams: true}, method)
	r.must(err)
	r.must(errors.Join(stream.SendMsg(request), stream.CloseSend()))
	return stream
}

// serveNew waits until a number of new clients have their leases. They share one name, which is the
// most work for the DNS updates.
func (r *rig) serveNew(clients int) {
	r.t.Helper()
	r.bound(r.load.Add(load.Group{Clients: clients, Rate: 1000, Habits: []load.Habits{{Hostname: "pc"}}}), clients)
}

// serveUntilHung adds clients until each output was seen to hang, which means that the stack of a goroutine
// has contained all the functions that are listed for the output.
func (r *rig) serveUntilHung(n *Node, outputs map[string][]string) {
	r.t.Helper()
	r.must(Poll(r.t.Context(), "the outputs hang", time.Minute, func(ctx context.Context) error {
		stacks, err := n.Profile(ctx, "goroutine?debug=1")
		for stack := range strings.SplitSeq(stacks, "\n\n") {
			maps.DeleteFunc(outputs, func(_ string, functions []string) bool {
				return !slices.ContainsFunc(functions, func(f string) bool { return !strings.Contains(stack, f) })
			})
		}
		if len(outputs) == 0 {
			return nil
		}
		r.elect(n)
		r.serveNew(250)
		return errors.Join(err, fmt.Errorf("nothing waits for %q", slices.Sorted(maps.Keys(outputs))))
	}))
}

func (r *rig) wantMetricsAboveZero(n *Node, names ...string) {
	r.t.Helper()
	text, err := n.Metrics(r.t.Context())
	r.must(err)
	for _, name := range names {
		_, rest, _ := strings.Cut(text, "\nport67_"+name+" ")
		if value, _, _ := strings.Cut(rest, "\n"); value == "" || value == "0" {
			r.t.Errorf("port67_%s is %q, want more than 0", name, value)
		}
	}
}

// readUntil reads lines until one contains text.
func (r *rig) readUntil(pipe *os.File, text string) {
	r.t.Helper()
	r.must(pipe.SetReadDeadline(time.Now().Add(time.Minute)))
	lines := bufio.NewScanner(pipe)
	for lines.Scan() {
		if strings.Contains(lines.Text(), text) {
			r.t.Log(lines.Text())
			return
		}
	}
	r.t.Fatalf("no line contains %q: %v", text, lines.Err())
}
