package table6

import (
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/test/conformance"
)

// Every vector is played to its own in-process core.
func TestVectors_InProcess(t *testing.T) {
	for i, v := range table() {
		if v.Only == conformance.OnWire {
			continue
		}
		t.Run(v.Title(), func(t *testing.T) {
			s, err := NewCore()
			if err != nil {
				t.Fatal(err)
			}
			seen, err := v.Play(i, s)
			if err != nil {
				t.Fatal(err)
			}
			if len(seen) > 0 {
				t.Errorf("%s\nseen: %s", v.Asks, strings.Join(seen, "; "))
			}
		})
	}
}

// The table meets the assumptions of the players and the matrix.
func TestVectors_Table(t *testing.T) {
	seen, rows := map[string]bool{}, map[string]bool{}
	for _, v := range table() {
		if seen[v.Title()] {
			t.Errorf("%s stands twice", v.Title())
		}
		seen[v.Title()] = true
		asked := false
		for _, s := range v.Steps {
			asked = asked || len(s.Want) > 0 && !s.Before
			if s.Client >= clientsMax {
				t.Errorf("%s: client %d, at most %d", v.Title(), s.Client, clientsMax)
			}
		}
		if !asked || v.Asks == "" || v.Rows == "" {
			t.Errorf("%s: asks nothing, or says not what", v.Title())
		}
		for row := range strings.FieldsSeq(v.Rows) {
			rows[row] = true
		}
	}
	t.Logf("%d vectors over %d rows", len(seen), len(rows))
}

// mute is a server that never answers. babbler answers every message with an empty ADVERTISE.
type (
	mute    struct{}
	babbler struct{ mute }
)

func (mute) Hear(*Draft, bool) (*Reply, error) { return nil, nil }
func (mute) Server() dhcpv6.DUID               { return &dhcpv6.DUIDOpaque{} }
func (mute) Pass(time.Duration)                {}
func (mute) Ours() bool                        { return false }

func (babbler) Hear(*Draft, bool) (*Reply, error) {
	return &Reply{Message: &dhcpv6.Message{MessageType: dhcpv6.MessageTypeAdvertise}}, nil
}

// Every vector can fail. It fails against a server that never answers or, if it expects only silence, against
// a server that always answers.
func TestVectors_CanFail(t *testing.T) {
	for i, v := range table() {
		answers := false
		for _, s := range v.Steps {
			answers = answers || len(s.Want) > 0 && !s.Want[0].Silence
		}
		var s Subject = babbler{}
		if answers {
			s = mute{}
		}
		if seen, err := v.Play(i, s); err != nil || len(seen) == 0 {
			t.Errorf("%s: passes against a server that is %T: %v", v.Title(), s, err)
		}
	}
}
