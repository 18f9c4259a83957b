package storage

import (
	"bytes"
	"testing"
)

func TestDrainNode_Causes(t *testing.T) {
	byOperator, undrain := DrainNode{nodeA, true, DrainByOperator}, DrainNode{nodeA, false, DrainByOperator}
	stop, start := DrainNode{nodeA, true, DrainForStop}, DrainNode{nodeA, false, DrainForStop}
	removal := DrainNode{nodeA, true, DrainForRemoval}
	for name, c := range map[string]struct {
		commands []DrainNode
		want     DrainNode
	}{
		"two stops and a start":    {[]DrainNode{stop, stop, start}, undrain},
		"a drain before a restart": {[]DrainNode{byOperator, stop, start}, byOperator},
		"a drain during a restart": {[]DrainNode{stop, byOperator, start}, byOperator},
		"a removal stays":          {[]DrainNode{stop, removal, start, stop, byOperator}, removal},
		"a cancelled removal":      {[]DrainNode{byOperator, removal, undrain}, undrain},
	} {
		s := New()
		s.Apply(1, Entry{Commands: []Command{Found{ClusterID: "c", Node: Node{ID: nodeA, Level: Level}}}})
		for i, command := range c.commands {
			s.Apply(uint64(i+2), Entry{Commands: []Command{command}})
			var snapshot bytes.Buffer
			s.Freeze().WriteTo(&snapshot)
			var err error
			if s, err = Restore(&snapshot); err != nil {
				t.Fatal(err)
			}
		}
		n, _ := ViewOf(s).Node(nodeA)
		if got := (DrainNode{n.ID, n.Drained, ViewOf(s).DrainCause(nodeA)}); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
