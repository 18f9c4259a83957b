package console

import (
	"crypto/sha256"
	"net/http"
	"slices"
	"sync"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	// changeHeader holds a random text with which the console marks each change.
	changeHeader = "Port67-Change"
	// changesKept is the number of marks that a node remembers. A browser repeats a request at once.
	changesKept = 1024
)

// recentChanges holds the hashes of the latest marks.
type recentChanges struct {
	mu    sync.Mutex
	marks [changesKept][sha256.Size]byte
	next  int
}

// add remembers a mark, and reports whether it is new.
func (c *recentChanges) add(mark string) bool {
	hash := sha256.Sum256([]byte(mark))
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.Contains(c.marks[:], hash) {
		return false
	}
	c.marks[c.next] = hash
	c.next = (c.next + 1) % changesKept
	return true
}

// withoutResends refuses a change that a browser sends again by itself, because its connection has broken
// before the answer (design/admin.md#lost-answers).
func withoutResends(refuse refuseFunc) runtime.Middleware {
	recent := new(recentChanges)
	return func(next runtime.HandlerFunc) runtime.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request, variables map[string]string) {
			if mark := r.Header.Get(changeHeader); mark != "" && !recent.add(mark) {
				refuse(w, r, status.Error(codes.Unavailable, "outcome unknown: this change has arrived before"))
				return
			}
			next(w, r, variables)
		}
	}
}
