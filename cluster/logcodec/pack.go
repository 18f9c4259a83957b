package logcodec

import (
	"bytes"
	"compress/flate"
	"io"

	raftlogv1 "port67/proto/raftlog/v1"
)

const (
	// packedFrom is the minimum size for compression, in bytes.
	packedFrom = 64 << 10
	// unpackedMax limits the decompressed size of a part of a configuration. It is far more than Apply
	// accepts.
	unpackedMax = 256 << 20
)

// pack compresses a large configuration. The output may differ between releases, because their encodings are
// never compared.
func (e *encoder) pack(c *raftlogv1.SetConfig) {
	size := 0
	for _, part := range packable(c) {
		size += len(*part)
	}
	if c.Config == nil || size < packedFrom {
		return
	}
	c.Packed = true
	for _, part := range packable(c) {
		var b bytes.Buffer
		w, err := flate.NewWriter(&b, flate.BestSpeed)
		if err == nil {
			_, err = w.Write(*part)
		}
		if err == nil {
			err = w.Close()
		}
		if err != nil {
			e.fail(err)
			return
		}
		*part = b.Bytes()
	}
}

// unpack undoes pack.
func (d *decoder) unpack(c *raftlogv1.SetConfig) {
	if !c.Packed {
		return
	}
	left := int64(2 * unpackedMax) // for the configuration, and for all texts
	for _, part := range packable(c) {
		limit := min(left, unpackedMax)
		b, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(*part)), limit+1))
		left -= int64(len(b))
		if err != nil || int64(len(b)) > limit {
			d.corrupt("configuration that cannot be unpacked")
			return
		}
		*part = b
	}
	c.Packed = false
}

// packable returns the fields that pack compresses.
func packable(c *raftlogv1.SetConfig) []*[]byte {
	fields := []*[]byte{&c.Config, &c.Source}
	for _, p := range c.Parts {
		fields = append(fields, &p.Source)
	}
	return fields
}
