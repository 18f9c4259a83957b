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
	if c.Config == nil || len(c.Config)+len(c.Source) < packedFrom {
		return
	}
	c.Packed = true
	for _, part := range []*[]byte{&c.Config, &c.Source} {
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
	for _, part := range []*[]byte{&c.Config, &c.Source} {
		b, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(*part)), unpackedMax+1))
		if err != nil || len(b) > unpackedMax {
			d.corrupt("configuration that cannot be unpacked")
			return
		}
		*part = b
	}
	c.Packed = false
}
