package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	otlp "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/grpc"

	"port67/cluster/journal"
	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server/diag/lastseen"
)

// This file observes the keys for the records of a node: its history, its lease log, its traces and its log.

// Filling the smallest history takes too many leases, so the limit is compared in the options of the cluster
// node.
func observeHistorySize(t *testing.T, k *keyNodes) {
	leases := adminv1.NewLeaseServiceClient(k.serving.dial(t))
	first, err := leases.ListLeases(t.Context(), &adminv1.ListLeasesRequest{PageSize: 1})
	must(t, err)
	req := &adminv1.ListLeaseHistoryRequest{Address: first.GetLeases()[0].GetAddress()}
	resp, err := leases.ListLeaseHistory(t.Context(), req)
	if len(resp.GetEvents()) == 0 {
		t.Errorf("got %v, %v; want the events of a lease", resp, err)
	}
	wantEqual(t, "the limit of the history", k.serving.cluster.HistoryMax, 16<<20)
	resp, err = adminv1.NewLeaseServiceClient(k.witness.dial(t)).ListLeaseHistory(t.Context(), req)
	if !strings.Contains(fmt.Sprint(err), journal.ErrOff.Error()) {
		t.Errorf("off: got %v, %v; want %v", resp, err, journal.ErrOff)
	}
}

// The node is asked as another node would ask it. An earlier message of a client can take a place, too.
func observeHistoryClients(t *testing.T, k *keyNodes) {
	reply := k.serving.cluster.LastMessages(&peerv1.LastMessagesRequest{Page: new(uint32)})
	messages, err := lastseen.Decode(reply.GetMessages(), time.Now())
	must(t, err)
	if got := len(messages); got <= 50 || got > 100 {
		t.Errorf("the node remembers %d messages of %d clients, want 100 or a few less", got, keyDevices)
	}
}

const (
	// leaseLogSize is the value of lease-log.size, and leaseLineMax is longer than a line of a simulated device.
	leaseLogSize = 9 << 20
	leaseLineMax = 1000
	// futureDay is the day of the lines that are in the lease log at the start, so midnight finishes no file.
	futureDay = "2200-01-01"
)

// writeOldLeaseLog creates a lease log whose current file is one byte short of full, with two finished files
// on either side of lease-log.keep.
func writeOldLeaseLog(t *testing.T, folder string) {
	must(t, os.Mkdir(folder, 0o700))
	for _, days := range []int{29, 31} {
		day := time.Now().UTC().AddDate(0, 0, -days).Format(time.DateOnly)
		name := fmt.Sprintf("leases-%s-0000%d.log", day, days)
		must(t, os.WriteFile(filepath.Join(folder, name), nil, 0o600))
	}
	file, err := os.Create(filepath.Join(folder, "leases.log"))
	must(t, err)
	last := "\n" + `{"time":"` + futureDay + `T00:00:00Z","kind":"gap"}` + "\n"
	_, err = file.WriteAt([]byte(last), int64(leaseLogSize-1-len(last)))
	must(t, errors.Join(err, file.Close()))
}

// leaseLogFiles waits until the node has written some leases, and returns the files that match a pattern.
func (k *keyNodes) leaseLogFiles(t *testing.T, pattern string) []fs.FileInfo {
	t.Helper()
	list := func(pattern string) (files []fs.FileInfo) {
		paths, _ := filepath.Glob(k.serving.path("leases/" + pattern)) // The patterns are valid.
		for _, path := range paths {
			if info, err := os.Stat(path); err == nil { // The node may have renamed the file meanwhile.
				files = append(files, info)
			}
		}
		return files
	}
	eventually(t, func() error {
		written := int64(-leaseLogSize)
		for _, file := range list("*") {
			written += file.Size()
		}
		if written < 3*leaseLineMax {
			return fmt.Errorf("the lease log has grown by %d bytes, want the lines of %d leases", written, keyDevices)
		}
		return nil
	})
	return list(pattern)
}

func observeLeaseLogFolder(t *testing.T, k *keyNodes) {
	k.leaseLogFiles(t, "leases.log")
	text, err := os.ReadFile(k.serving.path("leases/leases.log"))
	must(t, err)
	for _, want := range []string{`"kind":"bound"`, `"node":"serving"`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("leases.log has no line with %s", want)
		}
	}
}

// The first line that the node writes fills the file.
func observeLeaseLogSize(t *testing.T, k *keyNodes) {
	finished := k.leaseLogFiles(t, "leases-"+futureDay+"-*.log")
	if len(finished) != 1 {
		t.Fatalf("got %d finished files, want one of %d bytes", len(finished), leaseLogSize)
	}
	if got := finished[0].Size(); got < leaseLogSize || got > leaseLogSize+leaseLineMax {
		t.Errorf("the finished file has %d bytes, want %d and the rest of a line", got, leaseLogSize)
	}
}

func observeLeaseLogKeep(t *testing.T, k *keyNodes) {
	wantEqual(t, "the files that are 29 days old", len(k.leaseLogFiles(t, "*-000029.log")), 1)
	wantEqual(t, "the files that are 31 days old", len(k.leaseLogFiles(t, "*-000031.log")), 0)
}

// collector is an OpenTelemetry collector that counts the traced exchanges.
type collector struct {
	otlp.UnimplementedTraceServiceServer
	url       string
	exchanges atomic.Int64
}

func startCollector(t *testing.T) *collector {
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "20") // In milliseconds. By default, spans wait for 5 s.
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	c := &collector{url: "http://" + l.Addr().String()}
	server := grpc.NewServer()
	otlp.RegisterTraceServiceServer(server, c)
	go func() { _ = server.Serve(l) }() // It only ends with Stop.
	t.Cleanup(server.Stop)
	return c
}

func (c *collector) Export(_ context.Context, in *otlp.ExportTraceServiceRequest,
) (*otlp.ExportTraceServiceResponse, error) {
	for _, resource := range in.GetResourceSpans() {
		for _, scope := range resource.GetScopeSpans() {
			for _, span := range scope.GetSpans() {
				if len(span.GetParentSpanId()) == 0 {
					c.exchanges.Add(1)
				}
			}
		}
	}
	return &otlp.ExportTraceServiceResponse{}, nil
}

// await waits until the collector has some exchanges, and returns their number.
func (c *collector) await(t *testing.T, least int64) int64 {
	t.Helper()
	eventually(t, func() error {
		if got := c.exchanges.Load(); got < least {
			return fmt.Errorf("the collector has %d exchanges, want at least %d", got, least)
		}
		return nil
	})
	return c.exchanges.Load()
}

func observeTracesEndpoint(t *testing.T, k *keyNodes) { k.collector.await(t, 1) }

// The sample is random. With 300 exchanges, both limits are six standard deviations or more from a quarter.
func observeTracesShare(t *testing.T, k *keyNodes) {
	status, err := k.serving.clusterAPI(t).GetStatus(t.Context(), &adminv1.GetStatusRequest{})
	must(t, err)
	all := int64(status.GetExchanges())
	if got := k.collector.await(t, all*10/100); got > all*45/100 {
		t.Errorf("the collector has %d of %d exchanges, want about a quarter", got, all)
	}
}

// warning makes the witness log a warning, and returns its log up to there.
func (k *keyNodes) warning(t *testing.T) (log string) {
	t.Helper()
	k.request(t, "GET", "https://"+k.witness.address("ADMIN")+"/v1/cluster")
	eventually(t, func() error {
		if log = k.witness.log(t); !strings.Contains(log, "admin call denied") {
			return errors.New("the log has no warning about a call without credentials")
		}
		return nil
	})
	return log
}

func observeLogLevel(t *testing.T, k *keyNodes) {
	wantEqual(t, "info: the log has the start", strings.Contains(k.serving.log(t), "node starting"), true)
	wantEqual(t, "warn: the log has the start", strings.Contains(k.warning(t), "node starting"), false)
}

func observeLogFormat(t *testing.T, k *keyNodes) {
	if log, want := k.serving.log(t), `msg="node starting"`; !strings.Contains(log, want) {
		t.Errorf("text: the log has no line with %s", want)
	}
	if log, want := k.warning(t), `"msg":"admin call denied"`; !strings.Contains(log, want) {
		t.Errorf("json: the log has no line with %s", want)
	}
}
