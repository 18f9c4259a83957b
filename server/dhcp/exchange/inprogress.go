package exchange

import (
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"sync"
)

// InProgress is the set of exchanges that are being answered, with one entry per client, transaction and
// message type. It keeps a retransmission from starting the work again.
type InProgress struct {
	mu   sync.Mutex
	open map[dhcp.Exchange]struct{}
	max  int
}

// NewInProgress returns an InProgress for up to limit exchanges.
func NewInProgress(limit int) *InProgress {
	return &InProgress{open: make(map[dhcp.Exchange]struct{}), max: limit}
}

// Enter opens an exchange. It returns Duplicate if it is open already, Overloaded if too many are, else 0.
func (f *InProgress) Enter(x dhcp.Exchange) outcome.Outcome {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, ok := f.open[x]; ok {
		return outcome.Duplicate
	}
	if len(f.open) >= f.max {
		return outcome.Overloaded
	}
	f.open[x] = struct{}{}
	return 0
}

// Leave closes an exchange.
func (f *InProgress) Leave(x dhcp.Exchange) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.open, x)
}
