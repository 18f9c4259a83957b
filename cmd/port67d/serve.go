package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"port67/cmd/port67d/node"
	"port67/internal/memlimit"
	"port67/server/diag/lastseen"
)

// heapUnused is the size of a heap ballast, which is never written and so uses no physical memory. Garbage is
// collected when the heap has doubled. Without the ballast, a node with few leases would spend most of its
// time collecting garbage when many clients arrive. The table of last messages has the same effect, so the
// ballast is smaller by the size of that table.
const heapUnused = 40 << 20

// ballastFrom is the least memory of a node with a ballast. The collector counts the ballast as used memory.
const ballastFrom = 400 << 20

// serve runs the node that s describes on this machine, until it stops. log writes to queue.
func serve(ctx context.Context, s node.Settings, log *slog.Logger, queue *node.LogQueue) error {
	signals := stopSignals()
	defer signal.Stop(signals)
	watching, stop := context.WithCancel(ctx)
	defer stop()
	go memlimit.Watch(watching)
	if s.Witness { // It receives no messages, and its machine may be small.
		s.LastMessages = 0
	} else if memlimit.Own() >= ballastFrom {
		heap := make([]byte, max(0, heapUnused-s.LastMessages*lastseen.ClientSize))
		defer runtime.KeepAlive(heap)
		touchHeap()
	}
	return node.Run(ctx, node.Options{
		Settings: s, Host: linuxHost(), Log: log, LogQueue: queue, NotifySocket: os.Getenv("NOTIFY_SOCKET"),
		Signals: signals,
	})
}

// stopSignals returns the channel for the signals that stop a node. SIGHUP is one of them, unless it is
// ignored, as under nohup. SIGPIPE is ignored, so that clients are still served when the reader of the log is
// gone.
func stopSignals() chan os.Signal {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, os.Interrupt)
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(signals, syscall.SIGHUP)
	}
	signal.Ignore(syscall.SIGPIPE)
	return signals
}

// heapTouched is the amount of memory that a node touches at startup. More would serve some clients slightly
// faster, but a node with 50,000 leases should use less than 150 MB.
const heapTouched = 24 << 20

// touchHeap makes the kernel allocate the memory that the heap will grow into between two garbage
// collections. Otherwise the first clients after a start would wait for one page fault after another.
func touchHeap() {
	pages := make([]byte, heapTouched)
	for i := 0; i < len(pages); i += os.Getpagesize() {
		pages[i] = 1
	}
	runtime.KeepAlive(pages)
	runtime.GC() // The pages become free, but stay with the process.
}
