package members

import (
	"time"
)

// Traffic counts the messages of one type with one outcome.
type Traffic struct {
	Type, Outcome string
	Messages      uint64
}

// Examination is the condition of a node's machine.
type Examination struct {
	DataFolder         string
	FreeBytes          uint64
	TotalBytes         uint64
	SyncTime           time.Duration
	CertificateExpires time.Time
	// Time is the machine's system time. It is read last, because the caller compares it with the arrival time
	// of the answer.
	Time time.Time
}
