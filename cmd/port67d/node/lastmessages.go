package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"port67/internal/atomicfile"
	"port67/internal/memlimit"
	"port67/internal/outputhealth"
	peerv1 "port67/proto/peer/v1"
	"port67/server/diag/lastseen"
	"port67/storage"
	"port67/storage/lease"
)

const (
	// lastMessagesFile is the name of the file in the data folder.
	lastMessagesFile = "last-messages"
	// saveEvery is the shortest interval at which the file is written. saveRate, in bytes per second, limits the
	// average load on the disk, so a larger file is written less often.
	saveEvery = 10 * time.Second
	saveRate  = 32 << 10
	// saveWait is the maximum time for which a node that stops waits for the file, because the disk may hang.
	saveWait = 2 * time.Second
)

// messageCluster is the part of the cluster node that lastMessages uses.
type messageCluster interface {
	Self() storage.NodeID
	DiskTight() bool
	AskLastMessages(context.Context, storage.NodeID, *peerv1.LastMessagesRequest,
	) (*peerv1.LastMessagesReply, error)
}

// lastMessages connects this node's table of last messages to its file, to the other nodes and to the admin
// API.
type lastMessages struct {
	store   *lastseen.Store // nil: off
	path    string
	log     *slog.Logger
	cluster messageCluster
	health  outputhealth.Health // of the file

	// Only open and save use these fields.
	saved uint64 // the changes of store that are in the file
	size  int64  // of the file, in bytes
}

func newLastMessages(s Settings, log *slog.Logger) *lastMessages {
	return &lastMessages{
		store: lastseen.New(s.LastMessages), path: filepath.Join(s.Data, lastMessagesFile), log: log,
	}
}

// open reads the file, or removes it if no messages are to be remembered. c has locked the data folder. A
// missing or damaged file does not keep the node from starting.
func (l *lastMessages) open(c messageCluster) {
	l.cluster = c
	_ = os.Remove(l.path + atomicfile.TempSuffix) // It exists only after a crash.
	if l.store == nil {
		_ = os.Remove(l.path) // It exists only if the setting has changed.
		return
	}
	file, err := os.Open(l.path)
	if err == nil {
		defer file.Close()
		err = l.store.Load(file)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.log.Info("some last messages of clients are lost; leases are not affected", "file", l.path, "error", err)
	}
	l.saved = l.store.Changes()
}

// run writes the file periodically, and once more when ctx ends.
func (l *lastMessages) run(ctx context.Context) error {
	if l.store == nil {
		return nil
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for last := false; !last; {
			select {
			case <-ctx.Done():
				last = true
			case <-time.After(max(saveEvery, time.Duration(l.size/saveRate)*time.Second)):
			}
			l.save()
		}
	}()
	<-ctx.Done()
	select {
	case <-done:
	case <-time.After(saveWait):
	}
	return nil
}

// save writes the file if a message has arrived since the last time, and if the disk has room.
func (l *lastMessages) save() {
	changes := l.store.Changes()
	if changes == l.saved || l.cluster.DiskTight() {
		return
	}
	l.health.Begin()
	err := l.write()
	if err == nil {
		l.saved = changes
	}
	if l.health.End(err) {
		l.log.Warn("the last messages of clients cannot be saved, so a restart loses them; leases are not affected",
			"error", err, "remedy", "check the free space and the owner of the data folder")
	}
}

// write replaces the file. It does not sync the file, because the syncs of the Raft log would have to wait.
func (l *lastMessages) write() error {
	return atomicfile.Replace(l.path, atomicfile.Options{NoSync: true}, func(file *os.File) error {
		err := l.store.Save(file)
		if info, unknown := file.Stat(); unknown == nil {
			l.size = info.Size()
		}
		return err
	})
}

// lastMessagesPage is the approximate size in bytes of one page of all messages. Pages are small, so that
// they do not delay other calls between the nodes.
const lastMessagesPage = 1 << 20

// answer answers another node's question (cluster.Options).
func (l *lastMessages) answer(in *peerv1.LastMessagesRequest) *peerv1.LastMessagesReply {
	if l.store == nil {
		return &peerv1.LastMessagesReply{}
	}
	q := lastseen.Query{Renewals: in.GetRenewals(), Words: in.GetWords(), SentNames: in.GetSentNames()}
	q.Brief = in.GetBrief()
	q.Address, _ = netip.AddrFromSlice(in.GetAddress())
	for _, h := range in.GetHolders() {
		q.Holders = append(q.Holders, lastseen.Holder{
			Client: lease.Key(h.GetClient()), Hardware: string(h.GetHardware()),
		})
	}
	for _, hardware := range in.GetHardware() {
		q.Hardware = append(q.Hardware, string(hardware))
	}
	for _, client := range in.GetClients() {
		q.Clients = append(q.Clients, lease.Key(client))
	}
	if in.Page != nil {
		found, next := l.store.Page(&q, in.GetPage(), lastMessagesPage)
		return &peerv1.LastMessagesReply{Messages: lastseen.Encode(found, time.Now()), NextPage: &next}
	}
	found := l.store.Find(&q)
	return &peerv1.LastMessagesReply{Messages: lastseen.Encode(found, time.Now())}
}

// errRemembersNone is the result of asking a node whose table is switched off.
var errRemembersNone = errors.New("has history.clients: off in its node file")

// ask returns the messages that one node remembers (api.LastMessages).
func (l *lastMessages) ask(ctx context.Context, id storage.NodeID, q *lastseen.Query,
) ([]lastseen.Message, error) {
	if id == l.cluster.Self() {
		if l.store == nil {
			return nil, errRemembersNone
		}
		if !q.All {
			return l.store.Find(q), nil
		}
		return allPages(ctx, func(page uint32) ([]lastseen.Message, uint32, error) {
			found, next := l.store.Page(q, page, lastMessagesPage)
			return found, next, nil
		})
	}
	in := &peerv1.LastMessagesRequest{
		Renewals: q.Renewals, Words: q.Words, SentNames: q.SentNames, Address: q.Address.AsSlice(), Brief: q.Brief,
	}
	for _, h := range q.Holders {
		in.Holders = append(in.Holders, &peerv1.LeaseHolder{Client: []byte(h.Client), Hardware: []byte(h.Hardware)})
	}
	for _, hardware := range q.Hardware {
		in.Hardware = append(in.Hardware, []byte(hardware))
	}
	for _, client := range q.Clients {
		in.Clients = append(in.Clients, []byte(client))
	}
	return allPages(ctx, func(page uint32) ([]lastseen.Message, uint32, error) {
		if q.All {
			in.Page = &page
		}
		return l.askPeer(ctx, id, in)
	})
}

// allPages returns the messages of all pages, unless they exceed the memory for requests.
func allPages(ctx context.Context, read func(page uint32) ([]lastseen.Message, uint32, error),
) ([]lastseen.Message, error) {
	const messageSize = 400 // without the payload, in its page and in the result
	var pages [][]lastseen.Message
	for page := uint32(0); ; {
		found, next, err := read(page)
		if err != nil {
			return nil, err
		}
		pages = append(pages, found)
		if next <= page {
			return slices.Concat(pages...), nil
		}
		size := int64(lastMessagesPage + len(found)*messageSize)
		if err := memlimit.Reserve(ctx, "reading them", size); err != nil {
			return nil, fmt.Errorf("remembers too many messages: %w", err)
		}
		page = next
	}
}

// askPeer sends one request to another node. It returns the messages, and the position of the next page.
func (l *lastMessages) askPeer(ctx context.Context, id storage.NodeID, in *peerv1.LastMessagesRequest,
) ([]lastseen.Message, uint32, error) {
	reply, err := l.cluster.AskLastMessages(ctx, id, in)
	switch {
	case err != nil:
		return nil, 0, errors.New("is not responding")
	case len(reply.GetMessages()) == 0:
		return nil, 0, errRemembersNone
	}
	found, err := lastseen.Decode(reply.GetMessages(), time.Now())
	if err != nil {
		return nil, 0, errors.New("runs a later release")
	}
	return found, reply.GetNextPage(), nil
}
