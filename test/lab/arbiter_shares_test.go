//go:build lab

package lab

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"port67/cluster/arbiter"
	"port67/storage/membership"
)

// shareTrial is one way to mount a share, on two clients.
type shareTrial struct {
	name    string
	mount   string // the arguments of mount without the mount point; USER is the number of the user port67
	server  fileServer
	sampled bool
}

// TestArbiter_Shares tries the folder with Linux's own clients for NFS and SMB, on two machines whose users
// have different numbers. The servers are the kernel's NFS server and Samba.
//
//lab:heavy
func TestArbiter_Shares(t *testing.T) {
	l, err := New(t.Context(), Options{Nodes: 1, Members: -1, Log: t.Output()})
	check(t, err)
	t.Cleanup(func() { closeLab(t, l) })
	samba := startSMB(t, l)
	guests := startGuests(t, l, nil)
	nfs := startNFS(guests[0])
	const smb = "-t cifs //10.67.0.58/port67 -o credentials=/etc/smb.secret,uid=USER,vers="
	for _, s := range []shareTrial{
		{"SMB 3.1.1", smb + "3.1.1", samba, true},
		{"NFS 4.2", "-t nfs 10.67.0.60:/port67 -o vers=4.2", nfs, true},
		{"NFS 3", "-t nfs 10.67.0.60:/srv/port67 -o vers=3,nolock", nfs, true},
		{"NFS 4.1", "-t nfs 10.67.0.60:/plain -o vers=4.1,soft,timeo=20,retrans=1", nfs, false},
		{"NFS 4.0", "-t nfs 10.67.0.60:/port67 -o vers=4.0", nfs, false},
		{"SMB 3.0", smb + "3.0,seal", samba, false},
	} {
		if s.sampled || full() {
			t.Run(s.name, func(t *testing.T) { s.play(t, guests[1:], map[bool]int{false: 20, true: 50}[full()]) })
		}
	}

	t.Log("In a sticky folder, a node can create files, but cannot rename those of the other node.")
	guests[0].types("mkdir -m 1777 /srv/plain/sticky")
	pair := arbiterPair{cluster: "sticky"}
	for i, g := range guests[1:] {
		g.types("mkdir /mnt/plain; mount -t nfs 10.67.0.60:/plain /mnt/plain")
		pair.nodes[i] = guestFolder{g, "/mnt/plain/sticky"}
	}
	ticket := pair.issue(t, 0)
	pair.want(t, 0, ticket, ticket, ticket)
	if _, err := pair.swap(t, 1, ticket, ticket); !strings.Contains(fmt.Sprint(err), "not permitted") {
		t.Errorf("the check of the other node: got %v, want that it is not permitted", err)
	}
}

func (s shareTrial) play(t *testing.T, clients []*guest, races int) {
	point := "/mnt/" + arbiter.NewTicket()
	var pair arbiterPair
	for i, g := range clients {
		mount := "mount " + strings.ReplaceAll(s.mount, "USER", fmt.Sprint(g.user)) + " " + point
		// Below the mount, the folder exists too, and is writable.
		_, err := g.try(fmt.Sprintf("mkdir -p %s/arbiter; chmod 777 %[1]s/arbiter; %s; grep %[1]s /proc/mounts",
			point, mount))
		check(t, err)
		pair.nodes[i] = guestFolder{g, point + "/arbiter"}
	}
	t.Log(clients[0].types("uname -r; grep " + point + " /proc/mounts"))
	pair.cluster = arbiter.NewTicket()
	pair.race(t, races)

	t.Log("A client loses power right after a new ticket and its check.")
	pair.losePower(t, clients[0])

	t.Log("The server stops during a bid, and starts again.")
	ticket := pair.issue(t, 0)
	s.server.stop()
	if stored, err := pair.client(0).Swap(t.Context(), ticket, ticket+"-0"); err == nil {
		t.Fatalf("without a server: got %q, want an error", stored)
	}
	s.server.start()
	pair.bid(t, ticket, 3*time.Minute)

	t.Log("One client mounts the share read-only, and then not at all.")
	ticket = pair.issue(t, 0)
	clients[1].types("mount -o remount,bind,ro " + point)
	check(t, Poll(t.Context(), "the check fails", time.Minute, func(ctx context.Context) error {
		if _, fault, err := pair.client(1).Check(ctx); fault != membership.ArbiterUnwritable {
			return fmt.Errorf("got the fault %v (%w), want that the arbiter is not writable", fault, err)
		}
		return nil
	}))
	for _, script := range []string{"true", "umount -l " + point} {
		clients[1].types(script)
		if stored, _ := pair.swap(t, 1, ticket, ticket+"-1"); stored == ticket+"-1" {
			t.Errorf("after %s: the client has won", script)
		}
	}
	pair.want(t, 0, ticket, ticket+"-0", ticket+"-0")
	clients[0].types("umount -l " + point)
}

// losePower makes the first node silent, so that the server keeps whatever it has granted to that node, as
// after a power cut. The other node must win without waiting for the end of a lease or a delegation.
func (p *arbiterPair) losePower(t *testing.T, first *guest) {
	ticket := p.issue(t, 0)
	p.want(t, 1, ticket, ticket, ticket)
	p.want(t, 0, ticket, ticket, ticket)
	first.setLink("down")
	defer first.setLink("up")
	began := time.Now()
	p.want(t, 1, ticket, ticket+"-1", ticket+"-1")
	took := time.Since(began).Round(time.Millisecond)
	t.Logf("FIGURE the bid after the power cut of the other client took %v", took)
	if took > 3*time.Second {
		t.Errorf("the bid took %v, want at most the 3 s for which a node waits", took)
	}
}

// arbiterPair is one arbiter, as two nodes see it.
type arbiterPair struct {
	nodes   [2]arbiter.Arbiter
	cluster string
	stored  string
}

func (p *arbiterPair) client(node int) *arbiter.Client {
	return arbiter.NewClient(p.nodes[node], p.cluster)
}

func (p *arbiterPair) swap(t *testing.T, node int, from, to string) (stored string, err error) {
	return p.nodes[node].Swap(t.Context(), p.cluster, from, to)
}

// want fails unless a swap has a result at the first attempt.
func (p *arbiterPair) want(t *testing.T, node int, from, to, want string) {
	t.Helper()
	if got, err := p.swap(t, node, from, to); got != want || err != nil {
		t.Fatalf("node %d swaps %q for %q: got %q, %v, want %q", node, from, to, got, err, want)
	}
	p.stored = want
}

// issue lets a node store a new ticket.
func (p *arbiterPair) issue(t *testing.T, node int) (ticket string) {
	t.Helper()
	ticket = arbiter.NewTicket()
	p.want(t, node, p.stored, ticket, ticket)
	return ticket
}

// bid lets both nodes bid at once, and repeat after an error or an empty value. Both must name the same winner.
func (p *arbiterPair) bid(t *testing.T, ticket string, within time.Duration) (repeated int) {
	t.Helper()
	var got [2]string
	var attempts [2]int
	var wg sync.WaitGroup
	for node := range got {
		wg.Go(func() {
			if err := Poll(t.Context(), "a bid", within, func(context.Context) (err error) {
				attempts[node]++
				got[node], err = p.swap(t, node, ticket, fmt.Sprint(ticket, "-", node))
				if err == nil && got[node] == "" {
					return os.ErrNotExist
				}
				return err
			}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if got[0] != got[1] || !strings.HasPrefix(got[0], ticket+"-") {
		t.Fatalf("ticket %s: the nodes got %q, want the same bid", ticket, got)
	}
	p.stored = got[0]
	return attempts[0] + attempts[1] - len(attempts)
}

// race lets the nodes bid for some tickets. A node sees the ticket of the other at once.
func (p *arbiterPair) race(t *testing.T, tickets int) {
	began := time.Now()
	var firstWins, repeated int
	for i := range tickets {
		ticket := p.issue(t, i%2)
		if i%4 < 2 { // Otherwise the other node bids with the listing that it has cached.
			p.want(t, 1-i%2, ticket, ticket, ticket)
		}
		repeated += p.bid(t, ticket, 30*time.Second)
		if p.stored == ticket+"-0" {
			firstWins++
		}
	}
	t.Logf("FIGURE the first node won %d of %d tickets in %v, and %d bids were repeated", firstWins, tickets,
		time.Since(began).Round(time.Second), repeated)
}
