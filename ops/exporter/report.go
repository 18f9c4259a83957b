package exporter

import "slices"

// Report says what an export could not carry unchanged.
type Report struct {
	// LeftOut counts the running leases that the format cannot hold.
	LeftOut Reasons
	// Notes counts the leases about which the operator should know something else.
	Notes Reasons
}

// Reason is a statement about some leases.
type Reason struct {
	Why   string
	Count uint64
	First string // the address or prefix of the first of these leases
}

// Reasons is a short list of different reasons, in the order in which they first occurred.
type Reasons []Reason

// Add counts l for a reason.
func (r *Reasons) Add(l *Lease, why string) {
	i := slices.IndexFunc(*r, func(known Reason) bool { return known.Why == why })
	if i < 0 {
		i = len(*r)
		*r = append(*r, Reason{Why: why, First: l.Unit()})
	}
	(*r)[i].Count++
}

// Total returns the sum of all counts.
func (r *Reasons) Total() (n uint64) {
	for _, reason := range *r {
		n += reason.Count
	}
	return n
}
