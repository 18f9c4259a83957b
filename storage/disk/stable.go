package disk

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

const (
	// markEvery is the interval at which the end of the stored log is recorded.
	markEvery = time.Second

	// keyStable is the database key of the hard state, and keyTerm the key of the term within it.
	keyStable  = "promises"
	keyTerm    = "CurrentTerm"
	confBucket = "conf" // the bucket of raft-boltdb for everything but the log
)

// hardState is the state that a node has reported to other nodes and must not forget.
type hardState struct {
	Count uint64            `json:"count"` // number of writes; identifies the newer of two copies
	Kept  map[string][]byte `json:"kept"`  // term and votes, under the library's keys
	// Reached is an index up to which all entries are certainly stored, and may have been acknowledged. It
	// may lag behind the log, but is never ahead of it.
	Reached uint64 `json:"reached"`
}

// encode returns the encoding of p, preceded by a checksum.
func (p hardState) encode() []byte {
	text, _ := json.Marshal(p) // Byte slices and numbers can always be marshalled.
	return append(binary.BigEndian.AppendUint32(nil, crc32.Checksum(text, castagnoli)), text...)
}

func decodeHardState(b []byte) (p hardState, ok bool) {
	if len(b) < 4 || binary.BigEndian.Uint32(b) != crc32.Checksum(b[4:], castagnoli) {
		return hardState{}, false
	}
	return p, json.Unmarshal(b[4:], &p) == nil
}

// stableStore keeps the hard state in a separate database. The votes are also stored in the log's database,
// because one flipped bit can roll a database back by one change, and a node that forgets a vote may vote
// twice.
type stableStore struct {
	db     *raftboltdb.BoltStore
	second func(key, value []byte) error

	stored atomic.Uint64 // index of the newest entry that is certainly stored

	mu  sync.Mutex // held during a write
	now hardState

	end, ended chan struct{}
}

// loadHardState returns the newer of the two copies of the hard state. If the folder's format was just
// raised, the votes are still in the database with the list of segments, whose values are passed in kept.
func (f *Folder) loadHardState(kept map[string][]byte) (hardState, error) {
	second, ok := decodeHardState(kept[keyStable])
	all, err := readBolt(f.Path(stableFile))
	first, good := decodeHardState(all[confBucket][keyStable])
	switch {
	case good && (!ok || first.Count >= second.Count):
		return first, nil
	case ok:
		return second, nil
	case errors.Is(err, fs.ErrNotExist) && kept[keyStable] == nil:
		return hardState{Kept: maps.Clone(kept)}, nil
	}
	return hardState{}, fmt.Errorf("%s: %w", stableFile, ErrDamaged)
}

// openStableStore recreates the database with p, and starts to record the end of the stored log.
func (f *Folder) openStableStore(p hardState, second func(key, value []byte) error) (*stableStore, error) {
	f.made(stableFile)
	if p.Kept == nil {
		p.Kept = map[string][]byte{}
	}
	p.Count++
	if err := writeBolt(f.Path(stableFile), buckets{confBucket: {keyStable: p.encode()}}); err != nil {
		return nil, err
	}
	db, err := raftboltdb.New(raftboltdb.Options{
		Path:        f.Path(stableFile),
		BoltOptions: &bbolt.Options{Timeout: time.Second},
	})
	if err != nil {
		return nil, err
	}
	if err := second([]byte(keyStable), p.encode()); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	out := &stableStore{db: db, second: second, now: p, end: make(chan struct{}), ended: make(chan struct{})}
	out.stored.Store(p.Reached)
	go out.run()
	return out, nil
}

// get returns the value for a key of the library, or nil.
func (p *stableStore) get(key []byte) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.now.Kept[string(key)]
}

// set stores value in both databases before it returns. It writes them in parallel, because an election waits
// for three such calls.
func (p *stableStore) set(key, value []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := p.now
	next.Kept = maps.Clone(next.Kept)
	next.Kept[string(key)] = append([]byte{}, value...)
	return p.writeBoth(next)
}

// writeBoth is write for both databases. After a crash either may be the newer one.
func (p *stableStore) writeBoth(next hardState) error {
	second, copied := next, make(chan error, 1)
	second.Count++
	go func() { copied <- p.second([]byte(keyStable), second.encode()) }()
	return errors.Join(p.write(next), <-copied)
}

// write stores next as the current state. The caller holds mu.
func (p *stableStore) write(next hardState) error {
	next.Count++
	if err := p.db.Set([]byte(keyStable), next.encode()); err != nil {
		return err
	}
	p.now = next
	return nil
}

// run periodically records the end of the stored log. Appending to the log does not wait for it.
func (p *stableStore) run() {
	defer close(p.ended)
	ticker := time.NewTicker(markEvery)
	defer ticker.Stop()
	for {
		select {
		case <-p.end:
			return
		case <-ticker.C:
			_ = p.mark() // On a full disk the record gets stale, and the log reports the error.
		}
	}
}

// mark records the end of the stored log, if the log has grown.
func (p *stableStore) mark() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := p.now
	next.Reached = p.stored.Load()
	if next.Reached <= p.now.Reached {
		return nil
	}
	return p.write(next)
}

// lowerReached lowers the recorded end of the log to below index. It must be called before the entries from
// index on are removed, as a follower does with uncommitted entries.
func (p *stableStore) lowerReached(index uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stored.Store(min(p.stored.Load(), index-1))
	next := p.now
	next.Reached = min(next.Reached, index-1)
	if next.Reached == p.now.Reached {
		return nil
	}
	return p.writeBoth(next)
}

// close records the end of the stored log, and closes the database.
func (p *stableStore) close() error {
	close(p.end)
	<-p.ended
	return errors.Join(p.mark(), p.db.Close())
}
