package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/cluster"
	"port67/cluster/arbiter"
	"port67/cmd/port67d/demo"
	adminv1 "port67/proto/admin/v1"
	"port67/test/testenv"
)

// This file observes the keys that describe a node as a member of its cluster.

func observeName(t *testing.T, k *keyNodes) {
	wantEqual(t, "the name of the first node", k.serving.member(t).GetName(), "serving")
	wantEqual(t, "the name of the node that has joined", k.witness.member(t).GetName(), "witness")
}

func observeData(t *testing.T, k *keyNodes) {
	wantEqual(t, "the data folder", k.witness.examine(t).GetDataFolder(), k.witness.path("state"))
	_, err := os.Stat(k.serving.path("state/" + cluster.AdminCertFile))
	must(t, err)
}

// Only real sockets select interfaces, so without privileges the observation ends at the node's host.
func observeInterfaces(t *testing.T, k *keyNodes) {
	asked := strings.Join(k.serving.clients.Interfaces, " ")
	wantEqual(t, "the interfaces that the node opens", asked, "virtual0 virtual1")
	t.Run("sockets", func(t *testing.T) {
		testenv.NeedRoot(t)
		served := k.bootPlain.examine(t).GetInterfaces()
		isLoopback := func(i *adminv1.ServedInterface) bool { return i.GetName() == "lo" && i.GetTrouble() == "" }
		if !slices.ContainsFunc(served, isLoopback) {
			t.Errorf("got the interfaces %v, want lo, which is served only if it is named", served)
		}
	})
}

func observeRoom(t *testing.T, k *keyNodes) {
	wantEqual(t, "the room of the first node", k.serving.member(t).GetRoom(), "east")
	wantEqual(t, "the room of the node that has joined", k.witness.member(t).GetRoom(), "west")
}

func observeWitness(t *testing.T, k *keyNodes) {
	wantEqual(t, "the serving node is a witness", k.serving.member(t).GetWitness(), false)
	wantEqual(t, "the witness is a witness", k.witness.member(t).GetWitness(), true)
	wantEqual(t, "the interfaces of the witness", len(k.witness.examine(t).GetInterfaces()), 0)
}

func observeArbiterFolder(t *testing.T, k *keyNodes) {
	wantEqual[any](t, "the arbiter", k.serving.cluster.Arbiter, arbiter.Folder(k.serving.path("")))
}

func observeArbiterCommand(t *testing.T, k *keyNodes) {
	want := k.serving.node.Cluster().ClusterID() + "\n"
	eventually(t, func() error {
		if got, _ := os.ReadFile(k.witness.path("arbiter.called")); string(got) != want {
			return fmt.Errorf("the command got the cluster %q, want %q", got, want)
		}
		return nil
	})
}

func observeReadyFile(t *testing.T, k *keyNodes) {
	eventually(t, func() error {
		_, err := os.Stat(k.serving.path("ready"))
		return err
	})
}

func observeAllowSlowDisk(t *testing.T, k *keyNodes) {
	start := func(r role) error {
		n := k.newNode(t, r)
		n.create(t, "init")
		devices, err := demo.NewSite(1)
		must(t, err)
		ctx, stop := context.WithCancel(t.Context())
		stop() // The node is built, and stops at once.
		return n.runHere(ctx, t, devices, func(o *cluster.Options) {
			// Every disk is too slow for this timeout. The negative round trip keeps the timeouts of Raft valid.
			o.Timing.ElectionTimeout = time.Nanosecond
			o.Timing.RoundTrip = -50 * time.Millisecond
		})
	}
	if err := start(slowAllowed); err != nil {
		t.Errorf("on: got %v, want that the node starts", err)
	}
	if err := start(slowRefused); !strings.Contains(fmt.Sprint(err), "set allow-slow-disk") {
		t.Errorf("off: got %v, want that the node refuses the disk", err)
	}
}

func observePeerListen(t *testing.T, k *keyNodes) {
	conn, err := net.Dial("tcp", k.witness.address("PEER"))
	must(t, err)
	must(t, conn.Close())
	wantEqual(t, "the address for other nodes", k.witness.member(t).GetPeerAddress(), k.witness.address("PEER"))
}

func observePeerAdvertise(t *testing.T, k *keyNodes) {
	resp, err := k.witness.clusterAPI(t).GetNode(t.Context(), &adminv1.GetNodeRequest{Node: string(serving)})
	must(t, err)
	want := "localhost:" + k.serving.variables["PEER"]
	wantEqual(t, "the address that the other node calls", resp.GetNode().GetPeerAddress(), want)
}

// The longer timeouts only show on a line that delays and loses packets, so the observation ends at the
// options of the cluster node.
func observeRoundTrip(t *testing.T, k *keyNodes) {
	wantEqual(t, "the round trip in the timeouts", k.serving.cluster.Timing.RoundTrip.String(), "300ms")
	wantLabTest(t, "rooms_test.go", "TestDistance", "peer.round-trip")
}
