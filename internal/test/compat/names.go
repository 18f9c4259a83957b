package main

import (
	"go/types"
	"maps"
	"slices"
	"strings"
)

// The reasons that several names share.
const (
	typed    = "it carries the condition of a member, next to the text of earlier releases"
	table    = "package cmd/port67d passes the waiting devices from the server to the admin API"
	embedded = "it comes from an embedded type in this list"
)

// newNames lists the exported names that this release adds outside client, proto and the internal folders,
// each with the reason why it cannot be private. An entry for a package or a type includes its contents.
// Write a name as make compat prints it. The list is emptied at each release.
func newNames() map[string]string {
	names := namesForTheState()
	maps.Copy(names, namesForTheNode())
	return names
}

// namesForTheState is the part of newNames that reads and changes the replicated state.
func namesForTheState() map[string]string {
	return map[string]string{
		"port67/server/metrics.Options.Node":      "package cmd/port67d knows the name of the node",
		"port67/server/exchange.Peers.LastReport": "only Peers knows the answers of other nodes",
		"port67/storage.View.DryRun":              "only the state can run the checks of Apply",

		"port67/storage.DrainNode.Cause": "it is a field of a command in the log",
		"port67/storage.View.DrainCause": "package cluster reads the state only through a View",

		"port67/storage.View.Calendar":               "other packages read the state only through a View",
		"port67/storage.View.NeedsEvent":             "other packages read the state only through a View",
		"port67/storage.Extend.OnlyEvent":            "it is a field of a command in the log",
		"port67/storage/access.Book.PruneLate":       "package storage chooses it by the feature level",
		"port67/storage/zone.Serials.Wall":           "package storage limits the steps by the feature level",
		"port67/cluster/journal.Journal.SetCalendar": "package cluster owns the state",

		"port67/storage.Frozen.Fork":                   "only the state can share its parts",
		"port67/storage/lease.Frozen.Fork":             "only the table can share its parts",
		"port67/storage/configfile.Memory":             "only the decoder knows how it divides a text",
		"port67/server/rehearsal.Tally.AddLike":        "package change counts clients that it does not play",
		"port67/server/rehearsal.Tally.Alike":          "package change counts clients that it does not play",
		"port67/server/rehearsal/change.Result.AtRisk": "the admin API reports it",

		"port67/server/rehearsal/change.Result.ReservedNames": "the admin API reports it",

		"port67/ops/migration.Result.AddLike":            embedded,
		"port67/ops/migration.Result.Alike":              embedded,
		"port67/server/rehearsal/change.Result.AddLike":  embedded,
		"port67/server/rehearsal/change.Result.Alike":    embedded,
		"port67/server/reservationapi.Entry.Keep":        embedded,
		"port67/storage/config.CompiledReservation.Keep": embedded,

		"port67/storage.View.Planned":               "only the state knows the promises",
		"port67/storage.EndRecovery.TookOver":       "it is a field of a command in the log",
		"port67/storage.View.Backup":                "package cluster reads it from the private state",
		"port67/cluster.Node.LeadsUnrivalled":       "only the node knows the result of its search for old nodes",
		"port67/storage.View.Unused":                "packages cluster and server read it from the private state",
		"port67/storage/config.DroppedElements":     "it needs the private form in which Diff compares values",
		"port67/storage/config.Compiled.Planned":    "it copies private indexes for package storage",
		"port67/storage/config.Compiled.SubnetsFor": "it shares a private rule with the look-ups",

		"port67/storage/access.Token.IsCertificate":  "a restore and the alarms share the rule",
		"port67/storage/reservation.Book.NameOfCard": "previews and lists share the rule",

		"port67/storage/config.Reservation.Keep":   "it is a key of the configuration",
		"port67/storage/reservation.Record.Extras": "package config converts the stored settings of a record",
	}
}

// namesForTheNode is the part of newNames that connects the parts of a node.
func namesForTheNode() map[string]string {
	return map[string]string{
		"port67/server/admin/admintest.Explainer.WaitingDevices": table,
		"port67/server.Server.WaitingDevices":                    table,
		"port67/server/admin.NodeReport.Waiting":                 table,
		"port67/server/admin.Options.WaitingDevices":             table,

		"port67/cluster.Node.HistoryErr":      "a failed write becomes an alarm",
		"port67/cluster/journal.Journal.Err":  "a failed write becomes an alarm",
		"port67/cluster/leaselog.Log.Err":     "a failed write becomes an alarm",
		"port67/server/admin.Options.Outputs": "a failed write becomes an alarm",
		"port67/server/traces.Tracer.Err":     "a failed write becomes an alarm",
		"port67/storage/disk.Journal.Err":     "a failed write becomes an alarm",

		"port67/storage/disk.Folder.UpdateFile": "only package disk writes into the data folder",

		"port67/cluster.Node.ProposeAll":  "the admin API imports leases with it",
		"port67/storage.View.SiftLeases":  "the admin API reads the state only through a View",
		"port67/storage/lease.Table.Sift": "only the table has the clues of its leases",

		"port67/storage.View.BoundLeasesHaving":  "the server reads the state only through a View",
		"port67/storage/lease.Table.BoundHaving": "only the table has the index of its leases",
		"port67/server/admin/admintest.Old":      "it sets the private clock of the fake cluster",

		"port67/cluster.MemberStatus.Condition":        typed,
		"port67/cluster.MemberStatus.Findings":         typed,
		"port67/cluster.Options.Condition":             typed,
		"port67/cluster/health.MemberHealth.Findings":  typed,
		"port67/cluster/health.Peer.Findings":          typed,
		"port67/cluster/health.Report.Findings":        typed,
		"port67/cluster/health.Seen.Findings":          typed,
		"port67/cluster/health.Table.Condition":        typed,
		"port67/cluster/health.Table.SetCondition":     typed,
		"port67/cluster/policy.Member.Findings":        typed,
		"port67/cluster/policy.Successor.Findings":     typed,
		"port67/server/admin.MemberStatus.Condition":   typed,
		"port67/server/admin.MemberStatus.Findings":    typed,
		"port67/storage/membership.Member.Condition":   typed,
		"port67/storage/membership.Member.Findings":    typed,
		"port67/storage/membership.Successor.Findings": typed,
	}
}

func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

// mayGrow reports whether a package is meant for other programs, or belongs to another module.
func mayGrow(path string) bool {
	folder, ours := strings.CutPrefix(path+"/", "port67/")
	return !ours || strings.HasPrefix(folder, "client/") || strings.HasPrefix(folder, "proto/")
}

// names maps each exported name to the name of the package or type that contains it.
type names map[string]string

// namesOf returns the exported names of the packages that should not grow.
func namesOf(s *surface) names {
	all := names{}
	for path, p := range s.packages {
		if mayGrow(path) {
			continue
		}
		all[path] = ""
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				all[path+"."+name] = path
				if _, is := o.(*types.TypeName); is {
					all.addMethods(path+"."+name, o.Type())
					all.addFields(path+"."+name, o.Type(), nil)
				}
			}
		}
	}
	return all
}

// add adds a field or a method, unless it comes from an embedded or aliased type that may grow.
func (n names) add(owner string, o types.Object) {
	if o.Exported() && o.Pkg() != nil && !mayGrow(o.Pkg().Path()) {
		n[owner+"."+o.Name()] = owner
	}
}

func (n names) addMethods(owner string, t types.Type) {
	if !types.IsInterface(t) {
		t = types.NewPointer(t)
	}
	for m := range types.NewMethodSet(t).Methods() {
		n.add(owner, m.Obj())
	}
}

// addFields adds the fields of a struct, with those of the structs that it embeds or declares in place.
// outer holds the structs that contain t, because a struct can embed a pointer to itself.
func (n names) addFields(owner string, t types.Type, outer []*types.Struct) {
	if p, is := t.Underlying().(*types.Pointer); is {
		t = p.Elem()
	}
	s, is := t.Underlying().(*types.Struct)
	if !is || slices.Contains(outer, s) {
		return
	}
	for f := range s.Fields() {
		n.add(owner, f)
		if f.Embedded() {
			n.addFields(owner, f.Type(), append(outer, s))
		} else if _, inPlace := f.Type().(*types.Struct); inPlace && f.Exported() {
			n.addFields(owner+"."+f.Name(), f.Type(), append(outer, s))
		}
	}
}

// additions returns one sorted line for each new name without a reason, and for each reason without a new
// name. It does not list the contents of a new package or type.
func additions(old, now *surface, reasons map[string]string) (out []string) {
	before, added := namesOf(old), map[string]bool{}
	for name, owner := range namesOf(now) {
		_, existed := before[name]
		_, ownerExisted := before[owner]
		if !existed && (ownerExisted || owner == "") {
			added[name] = true
			if reasons[name] == "" {
				out = append(out, name+": a new exported name: unexport it, move it below an internal folder, or "+
					"give the reason in internal/test/compat/names.go")
			}
		}
	}
	for name := range reasons {
		if !added[name] {
			out = append(out, name+": not a new exported name: remove it from internal/test/compat/names.go")
		}
	}
	slices.Sort(out)
	return out
}
