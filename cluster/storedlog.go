package cluster

import (
	"fmt"
	"iter"

	"github.com/hashicorp/raft"

	"port67/cluster/logcodec"
	"port67/storage"
)

// storedEntry reads an entry from the disk. An entry of the Raft library has no commands.
func (n *Node) storedEntry(index uint64) (e storage.Entry, err error) {
	var l raft.Log
	if err = n.data.store.GetLog(index, &l); err == nil && l.Type == raft.LogCommand {
		e, err = logcodec.Decode(l.Data)
	}
	if err != nil {
		return e, fmt.Errorf("log entry %d: %w", index, err)
	}
	return e, nil
}

// storedCommands returns the commands of the entries from first to last. It skips entries that it cannot
// read.
func (n *Node) storedCommands(first, last uint64) iter.Seq[storage.Command] {
	return func(yield func(storage.Command) bool) {
		for index := first; index <= last; index++ {
			entry, _ := n.storedEntry(index)
			for _, c := range entry.Commands {
				if !yield(c) {
					return
				}
			}
		}
	}
}
