package syncguard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"

	"port67/internal/atomicfile"
	"port67/internal/readtext"
	adminv1 "port67/proto/admin/v1"
)

const (
	stateFile = "state.json"
	lockFile  = "lock"
	// lockWait is the longest wait for other runs. It is far longer than a run, because several can queue.
	lockWait  = 10 * time.Minute
	lockRetry = 20 * time.Millisecond
)

// State is what a run leaves for the next one. Later releases read it, so its JSON names never change.
type State struct {
	// Revision is the last revision that was known to equal the files, and Written is its time in seconds
	// since 1970, which distinguishes it from a revision of another cluster. Digest is the digest of the text
	// that the files gave.
	Revision uint64 `json:"revision"`
	Written  int64  `json:"written"`
	Digest   string `json:"digest"`
	// Part is the part of the configuration that the runs write. It is empty for the main text.
	Part string `json:"part,omitempty"`

	Accepted    map[string]int `json:"accepted"` // the number of losses of each accepted kind
	Lost        int            `json:"lost"`     // the number of hosts that were left out
	Subnets     []netip.Prefix `json:"subnets"`  // of the generated files
	SiteHasKeys bool           `json:"site_has_keys"`

	LeftOut map[string]Standing `json:"left_out"` // by a text that identifies the host

	// ValidTests identifies the tests of classes that have compiled. The next run compiles only new ones.
	ValidTests []byte `json:"valid_tests,omitempty"`

	stored []byte // the text of the file; nil before the first run
}

// Lock creates the state folder if necessary, and waits until no other run uses it. The end of the process
// also releases the lock.
func Lock(ctx context.Context, dir string) (unlock func() error, err error) {
	ctx, cancel := context.WithTimeout(ctx, lockWait)
	defer cancel()
	lock := flock.New(filepath.Join(dir, lockFile))
	err = os.MkdirAll(dir, 0o750)
	if err == nil {
		_, err = lock.TryLockContext(ctx, lockRetry)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("%s: other runs have held the lock for %v: end the run that hangs", dir, lockWait)
	}
	if err != nil {
		return nil, errFolder(err)
	}
	return lock.Unlock, nil
}

func errFolder(cause error) error {
	return fmt.Errorf("%w: give --state a folder that this user can read and write", cause)
}

// Load returns the state in a folder, or an empty state before the first run.
func Load(dir string) (*State, error) {
	path := filepath.Join(dir, stateFile)
	text, err := readtext.Bytes(path, readtext.Document)
	if errors.Is(err, fs.ErrNotExist) {
		return &State{}, nil
	}
	if err != nil {
		return nil, errFolder(err)
	}
	s := &State{stored: text}
	if err := json.Unmarshal(text, s); err != nil {
		return nil, fmt.Errorf("%s: %w: remove the file, and repeat the command with --accept", path, err)
	}
	return s, nil
}

// Save replaces the state before, which the folder holds, with s. The caller holds the lock.
func (s *State) Save(dir string, before *State) error {
	text, err := json.MarshalIndent(s, "", "  ")
	if err != nil || string(text) == string(before.stored) {
		return err
	}
	path := filepath.Join(dir, stateFile)
	if err := atomicfile.Write(path, text, atomicfile.Options{Mode: 0o666}); err != nil {
		return errFolder(err)
	}
	return nil
}

// IsAt reports whether r is the revision of s.
func (s *State) IsAt(r *adminv1.Revision) bool {
	return r.GetRevision() == s.Revision && r.GetCreateTime().GetSeconds() == s.Written
}

// Base returns the newest revision that is the result of an earlier run, or 0. history begins with the newest
// revision. Runs give their revisions a comment, which also identifies the revision of a run that was killed
// before it saved its state.
func (s *State) Base(history []*adminv1.Revision, comment string) uint64 {
	if s.stored == nil {
		return 0
	}
	for _, r := range history {
		if s.IsAt(r) || r.GetComment() == comment {
			return r.GetRevision()
		}
	}
	return 0
}
