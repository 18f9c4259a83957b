package storage

import (
	"fmt"
	"math/rand"
	"net/netip"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"port67/storage/config"
	"port67/storage/lease"
)

// world is a State with a log index and a clock, for tests.
type world struct {
	t rapid.TB
	s *State
	n uint64
}

const nodeA, nodeB NodeID = "node-a", "node-b"

// newWorld returns a founded state with configuration c, nil for none.
func newWorld(t rapid.TB, c *config.Config) *world { t.Helper(); return newWorldAt(t, Level, c) }

// newWorldAt is newWorld for a cluster at that feature level.
func newWorldAt(t rapid.TB, level uint32, c *config.Config) *world {
	t.Helper()
	w := &world{t: t, s: New()}
	w.must(Found{ClusterID: "cluster", CACert: []byte{1}, CAKey: []byte{2}, Node: Node{ID: nodeA, Name: "a", Level: level}})
	if c != nil {
		w.must(SetConfig{Config: c})
	}
	return w
}

// do applies one command a second after the last.
func (w *world) do(c Command) Result { w.t.Helper(); return w.after(1, c) }

// after applies one command d seconds after the last.
func (w *world) after(d lease.Seconds, c Command) Result {
	w.t.Helper()
	w.n++
	r := w.s.Apply(w.n, Entry{At: w.s.clock.Add(d), Commands: []Command{c}})[0]
	for _, err := range Check(w.s) {
		w.t.Errorf("after %#v: %v", c, err)
	}
	return r
}

func (w *world) must(c Command) Result {
	w.t.Helper()
	r := w.do(c)
	if r.Refusal != Granted {
		w.t.Fatalf("%#v: refused as %d: %s", c, r.Refusal, r.Detail)
	}
	return r
}

// want applies c and expects the given refusal.
func (w *world) want(refusal Refusal, c Command) Result {
	w.t.Helper()
	r := w.do(c)
	if r.Refusal != refusal {
		w.t.Errorf("%#v: refusal %d (%s), want %d", c, r.Refusal, r.Detail, refusal)
	}
	return r
}

func (w *world) view() View { return ViewOf(w.s) }

func (w *world) lease(a string) lease.Lease {
	l, _ := w.s.leases.Get(addr(a))
	return l
}

func addr(s string) netip.Addr { return netip.MustParseAddr(s) }

// client returns a client with hardware address 02:67:00:00:00:n and no identifier.
func client(n byte) Client {
	hw := []byte{2, 0x67, 0, 0, 0, n}
	return Client{Key: lease.HardwareKey(1, hw), HType: 1, CHAddr: string(hw)}
}

const link = "10.67.0.0/24"

// office is a configuration with one subnet and a pool of ten addresses.
func office(change ...func(*config.Config)) *config.Config {
	c := &config.Config{Subnets: []config.Subnet{{
		Prefix: netip.MustParsePrefix(link),
		Pools:  []config.Pool{{Range: span("10.67.0.10", "10.67.0.19")}},
	}}}
	for _, f := range change {
		f(c)
	}
	return c
}

func span(first, last string) config.AddrRange {
	return config.AddrRange{First: addr(first), Last: addr(last)}
}

// selecting is a Bind of client n for address a in state SELECTING.
func selecting(n byte, a string) Bind {
	return Bind{Client: client(n), Link: link, Addr: addr(a), Mode: Selecting}
}

func bindIn(mode Mode, n byte, a string) Bind {
	b := selecting(n, a)
	b.Mode = mode
	return b
}

func randomConfig(r *rand.Rand) *config.Config {
	var changes []func(*config.Config)
	for _, f := range []func(*config.Config){
		earlyReuse, printer("10.67.0.15"), printer("10.67.0.100"), otherPool, bootp(86400),
		matched(config.MatchHardwareToo), matched(config.MatchHardware), matched(config.MatchBoth),
	} {
		if r.Intn(4) == 0 && len(changes) == 0 {
			changes = append(changes, f)
		}
	}
	return office(changes...)
}

// fill sets every field of a struct to something that is not zero, unexported ones included.
func fill(t testing.TB, v reflect.Value) {
	for i := range v.NumField() {
		f := v.Field(i)
		f = reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem()
		switch f.Interface().(type) {
		case netip.Addr:
			f.Set(reflect.ValueOf(addr("10.67.0.1")))
			continue
		case []netip.Prefix:
			f.Set(reflect.ValueOf([]netip.Prefix{netip.MustParsePrefix("10.67.0.0/16")}))
			continue
		case []netip.Addr:
			f.Set(reflect.ValueOf([]netip.Addr{addr("10.67.0.1"), addr("10.67.0.2")}))
			continue
		}
		switch f.Kind() {
		case reflect.Struct:
			fill(t, f)
		case reflect.String:
			f.SetString(fmt.Sprint("text ", i))
		case reflect.Bool:
			f.SetBool(true)
		case reflect.Int64:
			f.SetInt(int64(100 + i))
		case reflect.Uint8, reflect.Uint32, reflect.Uint64:
			f.SetUint(uint64(100 + i))
		case reflect.Slice:
			switch one := reflect.New(f.Type().Elem()).Elem(); one.Kind() {
			case reflect.Uint8:
				f.SetBytes([]byte{1, byte(i)})
			case reflect.String:
				one.SetString(fmt.Sprint("element ", i))
				f.Set(reflect.Append(f, one))
			case reflect.Slice:
				one.SetBytes([]byte{2, byte(i)})
				f.Set(reflect.Append(f, one))
			default:
				fill(t, one)
				f.Set(reflect.Append(f, one))
			}
		case reflect.Array:
			for k := range f.Len() {
				f.Index(k).SetUint(uint64(k + 1))
			}
		default:
			t.Fatalf("%s.%s: teach this test to fill a %s", v.Type(), v.Type().Field(i).Name, f.Type())
		}
	}
}
