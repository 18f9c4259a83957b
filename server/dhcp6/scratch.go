package dhcp6

import (
	"slices"

	"port67/storage"
)

// Scratch is reusable memory for a Decision and its reply. Each use overwrites the previous one.
type Scratch struct {
	answers []Answer
	results []storage.Result
	ias     []ReplyIA
	leases  []Lease
	relays  []ReplyRelay
}

// zeroed returns n zero elements in the memory of room, which it enlarges if necessary.
func zeroed[T any](room *[]T, n int) []T {
	*room = slices.Grow((*room)[:0], n)[:n]
	clear(*room)
	return slices.Clip(*room)
}
