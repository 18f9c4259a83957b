package logcodec

import (
	"bytes"
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// A node that has prepared a configuration reaches the same state as nodes that only decode it, also if its
// text changes in the encoding.
func TestAhead_SameStateOnAllNodes(t *testing.T) {
	for _, bootFile := range []string{"ipxe.efi", "not UTF-8: \xff"} {
		conf := &config.Config{Subnets: []config.Subnet{{Prefix: netip.MustParsePrefix("10.67.0.0/24")}}}
		conf.BootFile = bootFile
		var leader, follower Ahead
		announced, err := EncodeCommand(storage.SetConfig{Config: conf, Source: "text"})
		if err != nil {
			t.Fatal(err)
		}
		prepared, forget, err := leader.Prepare(announced, storage.Level)
		if err != nil {
			t.Fatal(err)
		}
		data, err := leader.Encode(storage.Entry{At: lease.Genesis, Commands: []storage.Command{prepared}})
		if err != nil {
			t.Fatal(err)
		}
		apply := func(e storage.Entry, err error) ([]byte, storage.Command) {
			if err != nil {
				t.Fatal(err)
			}
			s := storage.New()
			s.Apply(1, storage.Entry{At: lease.Genesis, Commands: []storage.Command{
				storage.Found{
					ClusterID: "c", CACert: []byte{1}, CAKey: []byte{1},
					Node: storage.Node{ID: "n1", Name: "n1", PeerAddr: "192.0.2.1:6701", Level: storage.Level},
				},
				storage.SetLevel{Level: storage.Level},
			}})
			if r := s.Apply(2, e)[0]; r.Refusal != storage.Granted || storage.ViewOf(s).Level() != storage.Level {
				t.Fatalf("%q: %s at level %d", bootFile, r.Detail, storage.ViewOf(s).Level())
			}
			var snapshot bytes.Buffer
			if _, err := s.Freeze().WriteTo(&snapshot); err != nil {
				t.Fatal(err)
			}
			return snapshot.Bytes(), e.Commands[0]
		}
		want, _ := apply(Decode(data))
		onLeader, command := apply(leader.Decode(data, storage.Level))
		onFollower, _ := apply(follower.Decode(data, storage.Level))
		if !bytes.Equal(onLeader, want) || !bytes.Equal(onFollower, want) {
			t.Errorf("%q: the states differ", bootFile)
		}
		if !command.(storage.SetConfig).Same(prepared.(storage.SetConfig)) {
			t.Errorf("%q: the leader has decoded its own configuration again", bootFile)
		}
		if forget(); leader.last.Load() != nil {
			t.Error("the configuration is not forgotten")
		}
	}
}

// Below feature.Defaults, compiling stores the former defaults in a configuration. The configuration of a
// command must stay as it is, because the command may still be encoded.
func TestAhead_KeepsTheCommandAtALowLevel(t *testing.T) {
	const classlessRoutes = 121
	conf := &config.Config{Subnets: []config.Subnet{{Prefix: netip.MustParsePrefix("10.67.0.0/24")}}}
	conf.Options = []config.Option{{Code: classlessRoutes, Data: []byte{8, 10, 10, 67, 0, 1}}}
	want, err := conf.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	got, err := storage.SetConfig{Config: conf}.Compiled(want, feature.Defaults-1).Config.Marshal()
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("got the configuration %s and the error %v, want %s", got, err, want)
	}
}
