package disk

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/hashicorp/raft"
)

// A segment of the log begins with a header, followed by frames whose lengths are multiples of batchAlign.
// The entries of one write form a batch: one frame per entry, and a final frame with a checksum of the batch.
// The first batch includes the header. The last batch of a finished segment holds the offsets of all entries.
const (
	segmentHead = 32
	batchAlign  = 8

	batchEntry  = 1
	batchPlaces = 2
	batchEnd    = 3
)

// entryLocation is the location of a log entry in a segment.
type entryLocation struct {
	index    uint64
	term     uint64
	at, size int
	sum      uint32 // result of sumOf for the entry
}

// batchRun is a sequence of intact, consecutive batches.
type batchRun struct {
	at, end int // byte offsets
	entries []entryLocation
	places  int // offset of the segment's index; 0 if the segment is not finished
}

// readBatchRuns returns the intact batches of a segment, and whether any data follows the last batch.
//
// The WAL library treats the first invalid frame as the end of the log, and checks only the checksum of the
// last batch before it. This function checks all batches, and continues after a broken one. A batch is
// written only after the previous batch is synced, so a power cut can tear only the last batch. An intact
// batch after a broken one therefore proves damage.
func readBatchRuns(b []byte) (rows []batchRun, rest bool) {
	last := uint64(0)
	for at := 0; at+batchAlign <= len(b); {
		one, ok := readBatch(b, at)
		if ok && len(one.entries) > 0 && one.entries[0].index <= last {
			ok = false // A client can send data that looks like a batch.
		}
		if !ok {
			at, rest = nextBatch(b, at, rest)
			continue
		}
		if n := len(rows); n > 0 && rows[n-1].end == at {
			rows[n-1].end, rows[n-1].places = one.end, max(rows[n-1].places, one.places)
			rows[n-1].entries = append(rows[n-1].entries, one.entries...)
		} else {
			rows = append(rows, one)
		}
		if n := len(one.entries); n > 0 {
			last = one.entries[n-1].index
		}
		at, rest = one.end, false
	}
	return rows, rest
}

// nextBatch returns the next offset after at where a batch may begin. something is true if rest is true, or
// if the skipped bytes are not all zero.
func nextBatch(b []byte, at int, rest bool) (next int, something bool) {
	for {
		rest = rest || binary.LittleEndian.Uint64(b[at:]) != 0
		at += batchAlign
		if at+batchAlign > len(b) {
			return at, rest
		}
		if kind := binary.LittleEndian.Uint32(b[at:]); kind == batchEntry || kind == batchPlaces {
			return at, rest
		}
	}
}

// readBatch reads the batch at the offset at. ok is false if there is no intact batch.
func readBatch(b []byte, at int) (out batchRun, ok bool) {
	out = batchRun{at: at}
	next := at
	if at == 0 {
		next = segmentHead
	}
	for next+batchAlign <= len(b) {
		size := int(binary.LittleEndian.Uint32(b[next+4:]))
		switch b[next] {
		case batchEnd:
			out.end = next + batchAlign
			return out, crc32.Checksum(b[at:next], castagnoli) == uint32(size) && out.identify(b)
		case batchEntry:
			out.entries = append(out.entries, entryLocation{at: next + batchAlign, size: size})
		case batchPlaces:
			out.places = next + batchAlign
		default:
			return out, false
		}
		next += batchAlign + (size+batchAlign-1)/batchAlign*batchAlign
	}
	return out, false
}

// identify fills in the index, term and checksum of the entries of a batch. It returns false if the entries
// are unreadable or not consecutive.
func (r *batchRun) identify(b []byte) bool {
	for i := range r.entries {
		p := &r.entries[i]
		entry, ok := p.read(b)
		if !ok || i > 0 && entry.Index != r.entries[i-1].index+1 {
			return false
		}
		p.index, p.term, p.sum = entry.Index, entry.Term, sumOf(entry)
	}
	return true
}

// read decodes the entry at p of segment b, in the encoding of the WAL library. The entry's data refers to b,
// because copying all entries would take as long as checking them.
func (p entryLocation) read(b []byte) (entry *raft.Log, ok bool) {
	rest, ok := b[p.at:p.at+p.size], true
	number := func() uint64 {
		v, n := binary.Uvarint(rest)
		ok = ok && n > 0
		rest = rest[max(n, 0):]
		return v
	}
	octets := func() []byte {
		size := number()
		if size > uint64(len(rest)) {
			ok = false
			return nil
		}
		out := rest[:size:size]
		rest = rest[size:]
		return out
	}
	entry = &raft.Log{Index: number(), Term: number(), Type: raft.LogType(number())}
	entry.Data, entry.Extensions = octets(), octets()
	return entry, ok && entry.AppendedAt.UnmarshalBinary(rest) == nil
}

// sumOf returns a checksum of the relevant fields of an entry.
func sumOf(e *raft.Log) uint32 {
	var head [17]byte
	binary.LittleEndian.PutUint64(head[:], e.Index)
	binary.LittleEndian.PutUint64(head[8:], e.Term)
	head[16] = byte(e.Type)
	return crc32.Update(crc32.Checksum(head[:], castagnoli), castagnoli, e.Data)
}
