//go:build lab

package conformance

import (
	"testing"

	"port67/test/lab"
)

// Every vector is played over a wire to port67d, a cluster of one node.
func TestVectors_OnTheWire(t *testing.T) {
	m, log := match(t), ""
	ours, err := m.Ours(t.Context(), func(l *lab.Lab, _ *lab.Host) error {
		log = l.Node(1).Log()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range m.Wrong(&ours) {
		t.Error(w)
	}
	t.Logf("FIGURE vectors played to port67d on the wire: %d of %d", ours.Played(), len(m.Questions))
	if t.Failed() {
		t.Logf("the node's log:\n%s", log)
	}
}
