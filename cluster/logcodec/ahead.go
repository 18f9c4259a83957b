package logcodec

import (
	"sync/atomic"
	"weak"

	"google.golang.org/protobuf/proto"

	"port67/internal/feature"
	raftlogv1 "port67/proto/raftlog/v1"
	"port67/storage"
	"port67/storage/config"
)

// Ahead encodes and decodes like the functions of this package, but can do the slow work for one
// configuration before it is proposed. All commands behind a configuration would otherwise wait for that
// work. The zero value is ready, and safe for concurrent use.
type Ahead struct {
	// OnCompiled, if not nil, is called with each configuration that is compiled.
	OnCompiled func(*config.Compiled)

	last atomic.Pointer[preparedConfig]
}

// preparedConfig is an encoded command, and the result of decoding it.
type preparedConfig struct {
	message *raftlogv1.SetConfig
	command storage.SetConfig
}

// Prepare is DecodeCommand, but compiles a configuration for a state at the given feature level. The other
// methods reuse that work until forget is called, or another configuration is prepared.
func (a *Ahead) Prepare(b []byte, level uint32) (c storage.Command, forget func(), err error) {
	p := new(preparedConfig)
	c, err = decodeForwarded(b, decoder{compileFor: level, onCompiled: a.OnCompiled, learned: p})
	if err != nil {
		return nil, nil, err
	}
	a.last.Store(p)
	own := weak.Make(p) // forget must not keep a configuration that another one has replaced.
	return c, func() { a.last.CompareAndSwap(own.Value(), nil) }, nil
}

// Encode is the function Encode.
func (a *Ahead) Encode(e storage.Entry) ([]byte, error) { return encodeEntry(e, a.last.Load()) }

// EncodeCommand is the function EncodeCommand.
func (a *Ahead) EncodeCommand(c storage.Command) ([]byte, error) {
	return encodeForwarded(c, a.last.Load())
}

// DecodeCommand is the function DecodeCommand.
func (a *Ahead) DecodeCommand(b []byte) (storage.Command, error) {
	return decodeForwarded(b, decoder{known: a.last.Load()})
}

// Decode is the function Decode, but also compiles configurations for a state at the given feature level.
func (a *Ahead) Decode(b []byte, level uint32) (storage.Entry, error) {
	return decodeEntry(b, decoder{known: a.last.Load(), compileFor: level, onCompiled: a.OnCompiled})
}

func (e *encoder) setConfig(c storage.SetConfig) *raftlogv1.SetConfig {
	if e.known != nil && e.known.command.Same(c) {
		return e.known.message
	}
	m := &raftlogv1.SetConfig{
		Expected: c.Expected, Config: e.config(c), Source: []byte(c.Source),
		Author: []byte(c.Author), Comment: []byte(c.Comment), Wall: c.Wall, KeepsMain: c.KeepsMain,
	}
	for _, p := range c.Parts {
		m.Parts = append(m.Parts, &raftlogv1.PartText{Part: []byte(p.Part), Source: []byte(p.Source)})
	}
	if storage.MinLevel(c) >= feature.LargeConfigs { // Such members can read compressed configurations.
		e.pack(m)
	}
	return m
}

func (d *decoder) setConfig(encoded *raftlogv1.SetConfig) storage.SetConfig {
	if d.known != nil && proto.Equal(d.known.message, encoded) {
		return d.known.command
	}
	d.check("SetConfig", encoded)
	m := proto.CloneOf(encoded)
	d.unpack(m)
	c := storage.SetConfig{
		Expected: m.GetExpected(), Config: d.config(m.GetConfig()), Source: string(m.GetSource()),
		Author: string(m.GetAuthor()), Comment: string(m.GetComment()), Wall: m.GetWall(),
		KeepsMain: m.GetKeepsMain(),
	}
	for _, p := range m.GetParts() {
		d.check("PartText", p)
		c.Parts = append(c.Parts, storage.PartText{Part: string(p.GetPart()), Source: string(p.GetSource())})
	}
	if d.compileFor > 0 && d.err == nil {
		if c = c.Compiled(m.GetConfig(), d.compileFor); c.Ahead != nil && d.onCompiled != nil {
			d.onCompiled(c.Ahead.Config())
		}
	}
	if d.learned != nil {
		*d.learned = preparedConfig{encoded, c}
	}
	return c
}
