package api

import (
	"iter"

	"port67/server/boot"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// ScriptWarnings names the records with a value that a boot script of conf refuses. Such a value is stored
// all the same, because its device needs its address, and may never ask for the script.
func (b Backend) ScriptWarnings(conf *config.Compiled, records iter.Seq[reservation.Record]) []string {
	var nodes []storage.Node
	b.Cluster.Read(func(v storage.View) { nodes = v.Nodes() })
	return boot.FindRefusals(conf, nodes, records).Sentences()
}
