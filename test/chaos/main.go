// Command chaos exposes a cluster of real processes to all faults that the kernel can inject. Meanwhile
// clients come, stay and go, and administrators change the configuration. The command checks all their
// results against the guarantees. It needs root and the commands ip, tc and nft, and runs in temporary
// network namespaces.
//
// Read the files in this order: plan.go derives the schedule from the seed; experiment.go injects and repairs
// the faults; strikes*.go define the faults; judge.go checks leases and nodes, and liveness.go the waits
// of new clients; admins.go and model.go are the administrators and the model of their API. halves.go
// is a short run of its own, in which one of two nodes takes over. With -only arbiter, arbiter.go breaks
// a pair that takes over by itself.
//
// The seed reproduces the schedule but not the outcome, because the processes run in real time. The exit code
// is 1 if any guarantee was violated.
//
// A failure may not recur for days. So nodes log at debug level, and the run prints their lines about the
// client and the history of the address. A packet capture would show the answers, but not their reasons.
//
// A chaos run begins with two nodes and the real "dhcpctl cluster take-over", once with a current log and
// once from an old image. "go run ./test/chaos -only take-over" runs it alone, and "-programs FOLDER" runs it
// with the programs of another release.
//
// This package is test machinery.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"port67/test/lab"
)

type options struct {
	time  time.Duration
	seed  uint64
	nodes int
	racks int
	only  string
	race  bool
	logs  string
	// programs is the folder of port67d and dhcpctl. If it is empty, they are built.
	programs string
}

// withPrograms returns l with the programs that the caller has chosen.
func (o options) withPrograms(l lab.Options) lab.Options {
	if o.programs != "" {
		l.Daemon, l.Ctl = filepath.Join(o.programs, "port67d"), filepath.Join(o.programs, "dhcpctl")
	}
	return l
}

func main() {
	var o options
	flag.DurationVar(&o.time, "time", 10*time.Minute, "how long faults are injected")
	flag.Uint64Var(&o.seed, "seed", 0, "seed of the schedule; 0: a new seed each time")
	flag.IntVar(&o.nodes, "nodes", 0, "how many nodes, 3 to 7; 0: as the seed says, 3 or 5")
	flag.IntVar(&o.racks, "racks", -1, "number of racks, each with its own network; "+
		"0: all on one link; -1: as the seed says, 0 or 3")
	flag.StringVar(&o.only, "only", "", "only faults whose name contains this")
	flag.BoolVar(&o.race, "race", true, "build the nodes with the race detector")
	flag.StringVar(&o.logs, "logs", "build/chaos", "folder for the nodes' logs after a failure")
	flag.StringVar(&o.programs, "programs", "", "folder with port67d and dhcpctl; by default they are built")
	flag.Parse()
	o.seed = cmp.Or(o.seed, rand.Uint64N(1_000_000)+1)
	if o.nodes == 0 {
		o.nodes = nodesOf(o.seed)
	}
	if o.racks < 0 {
		o.racks = racksOf(o.seed)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	if o.only == arbiterName {
		err = playPair(ctx, o, arbiterName)
	}
	if strings.Contains(takeOverName, o.only) {
		err = playPair(ctx, o, takeOverName)
	}
	if err == nil && o.only != takeOverName && o.only != arbiterName {
		err = run(ctx, o)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "chaos:", err)
		stop()
		os.Exit(1)
	}
}
