package main

import (
	"go/types"
	"maps"
	"slices"
	"strings"
)

// newNames lists the exported names that this release adds outside client, proto and the internal folders,
// each with the reason why it cannot be private. An entry for a package or a type includes its contents.
// Write a name as make compat prints it. The list is emptied at each release.
func newNames() map[string]string {
	all := newNamesOfEmergencies()
	maps.Copy(all, newNamesOfDevices())
	maps.Copy(all, newNamesWithoutQuorum())
	maps.Copy(all, map[string]string{
		"port67/server/admin.Options.Memory":          "package cmd/port67d knows the data folder",
		"port67/server/admin.Server.Alarms":           "package cmd/port67d passes the alarms to the metrics",
		"port67/server/metrics.Options.Problems":      "package cmd/port67d passes the alarms to the metrics",
		"port67/server/admin.NodeReport.Site":         "package cmd/port67d sends the report to other nodes",
		"port67/server/findings.Finding.Alarm":        "a caller of Examine needs the severity and the mute",
		"port67/storage.View.ClearedDeclines":         "only the state knows which released leases were declined",
		"port67/storage/membership.Status.DisksFull":  "the status is the only way from package cluster to the API",
		"port67/cluster.Status.DisksFull":             "an alias of the previous name",
		"port67/server/admin.ClusterStatus.DisksFull": "an alias of the previous name",

		"port67/storage/config.Config.BootAllSubnets":     "every key of the configuration is a field",
		"port67/storage/config.CompiledSubnet.BootsAt":    "only this package sees the options for classes",
		"port67/storage/config.Compiled.BootFilesAt":      "only this package sees the options for classes",
		"port67/storage/config.Compiled.IsBootFile":       "only this package sees the options for classes",
		"port67/storage/config.Source.Columns":            "every key of the configuration is a field",
		"port67/storage/config.Source.StartPaused":        "every key of the configuration is a field",
		"port67/storage/config.CompiledSubnet.Neighbours": "only this package sees the options for classes",
		"port67/server/findings.Finding.BootFiles":        "dhcpctl and the API list the files that the text omits",

		"port67/server.Server.Arrived":                    "cmd/port67d connects listener and server",
		"port67/server/admin/admintest.Explainer.Arrived": "it embeds the server",
		"port67/server/exchange.Peers.ReportedSince":      "only this table has the notices of other nodes",
		"port67/server/listen.Options.Arrived":            "cmd/port67d connects listener and server",
		"port67/server/listen.Listener.HoldAlone":         "package cmd/port67d knows whether there is a leader",
		"port67/server/listen/dns.Options.Opened":         "package cmd/port67d collects the closed ports",
		"port67/server/admin.Options.ClosedPorts":         "package cmd/port67d collects the closed ports",
		"port67/server/listen/holder.TCP":                 "it shares the search for a socket's process with UDP",
		"port67/cluster/health.Table.SetDiskLow":          "package cluster receives the answers to reports",
		"port67/storage/membership.Member.DiskLow":        "the status leads from the cluster to the API",
		"port67/cluster.MemberStatus.DiskLow":             "an alias of the previous name",
		"port67/server/admin.MemberStatus.DiskLow":        "an alias of the previous name",

		"port67/storage/membership.Status.LeadsBecause":  "the status leads from the cluster to the history",
		"port67/cluster.Status.LeadsBecause":             "an alias of the previous name",
		"port67/server/admin.ClusterStatus.LeadsBecause": "an alias of the previous name",

		"port67/server/dhcp4.Self.CannotBoot":         "package server knows the boot server",
		"port67/server/dhcp6.Self.CannotBoot":         "package server knows the boot server",
		"port67/server/dhcp4.Decision.Turn":           "package server waits as it demands",
		"port67/server/dhcp6.Decision.Turn":           "package server waits as it demands",
		"port67/server/explanation.Explanation.Turn":  "package server makes the dry run",
		"port67/server/explanation.OfIPv6.Turn":       "it embeds Explanation",
		"port67/server/lastseen.Message.Turn":         "package server records it, and the API shows it",
		"port67/server/rehearsal/change.Message.Turn": "it embeds that message",

		"port67/server/admin/admintest.Explainer.ServedElsewhere": "it embeds the server",

		"port67/storage/importer.Concern":                 "a rehearsal judges omissions by it",
		"port67/storage/importer.ForClients":              "a value of Concern",
		"port67/storage/importer.ForOthers":               "a value of Concern",
		"port67/storage/importer.ForBootFiles":            "a value of Concern",
		"port67/storage/importer.Entry.Concern":           "a rehearsal gets only the report",
		"port67/ops/importer.Entry.Concern":               "an alias of the previous name",
		"port67/storage/importer.Report.SayFor":           "each importer is a package of its own",
		"port67/ops/importer.Report.SayFor":               "an alias of the previous name",
		"port67/storage/importer/kea.Imported.BootFolder": "dhcpctl checks the folder",
		"port67/ops/importer/kea.Imported.BootFolder":     "an alias of the previous name",
	})
	return all
}

// newNamesOfEmergencies is the part of newNames for take-overs and restores.
func newNamesOfEmergencies() map[string]string {
	return map[string]string{
		"port67/storage.BeginRecovery":                "all commands belong to package storage",
		"port67/storage.ForgetOldMembers":             "all commands belong to package storage",
		"port67/storage.RemoveNode.Sought":            "all commands belong to package storage",
		"port67/storage.OldMember.Warrant":            "package cluster sends it to the old nodes",
		"port67/storage.State.SetWarrant":             "only package cluster can sign",
		"port67/storage.View.AfterTakeOver":           "the leader and the simulator propose the command",
		"port67/storage.View.LastRecovery":            "only the state knows how the recovery began",
		"port67/storage/disk.Folder.Format":           "a starting node has no other source of the feature level",
		"port67/cluster.Node.Continue":                "Node.TakeOver cannot return the doubt",
		"port67/server/admin.Options.Continue":        "Options.TakeOver cannot return the doubt",
		"port67/server.Server.ServedElsewhere":        "package cmd/port67d connects server and cluster",
		"port67/cluster.Options.ServedElsewhere":      "package cmd/port67d connects server and cluster",
		"port67/cluster/policy.Member.Deaf":           "the leader and the simulator fill it in",
		"port67/storage/membership.Member.Halted":     "the status leads from the cluster to the API",
		"port67/cluster.MemberStatus.Halted":          "an alias of the previous name",
		"port67/server/admin.MemberStatus.Halted":     "an alias of the previous name",
		"port67/storage/membership.Status.Successor":  "the status leads to the API",
		"port67/cluster.Status.Successor":             "an alias of the previous name",
		"port67/server/admin.ClusterStatus.Successor": "an alias of the previous name",
		"port67/storage/membership.Status.Doubt":      "the status leads to the API",
		"port67/cluster.Status.Doubt":                 "an alias of the previous name",
		"port67/server/admin.ClusterStatus.Doubt":     "an alias of the previous name",
		"port67/storage/membership.Status.Yields":     "the status leads to the API",
		"port67/cluster.Status.Yields":                "an alias of the previous name",
		"port67/server/admin.ClusterStatus.Yields":    "an alias of the previous name",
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

// newNamesOfDevices is the part of newNames for the list of devices and the forecast of a change.
func newNamesOfDevices() map[string]string {
	return map[string]string{
		"port67/server/lastseen.Query.Brief":             "the API asks the nodes through cmd/port67d",
		"port67/server/lastseen.Store.PageOf":            "package cmd/port67d answers the other nodes",
		"port67/server/rehearsal.Fate":                   "changes and migrations share the player",
		"port67/server/rehearsal.Stage.PlayStarts":       "changes and migrations share the player",
		"port67/server/rehearsal/change.Result.Holders":  "the API lists the stranded leases",
		"port67/server/rehearsal/change.Result.Unrouted": "the API writes the warnings",
		"port67/storage/config.Compiled.Strands":         "the API adds the records to both configurations",
		"port67/storage/reservation.Record.Options":      "every stored part of a record is a field",
	}
}

// newNamesWithoutQuorum is the part of newNames for the reservations that a node serves without a quorum.
func newNamesWithoutQuorum() map[string]string {
	return map[string]string{
		"port67/cluster.Node.Alone":             "package cmd/port67d connects node and server",
		"port67/server.Options.Alone":           "package cmd/port67d connects node and server",
		"port67/cluster/leaselog.Log.NoteAlone": "such a lease is in no entry of the log",
		"port67/server/dhcp4.Self.Alone":        "the server and the simulator share the decision",
		"port67/server/dhcp4.Answer.Alone":      "the server and the simulator share the decision",
		"port67/server/outcome.NewIdentity":     "every outcome is a constant of this package",
		"port67/server/outcome.ServedAlone":     "every outcome is a constant of this package",

		"port67/storage/membership.Status.ServedAlone":  "the status leads from the cluster to the API",
		"port67/cluster.Status.ServedAlone":             "an alias of the previous name",
		"port67/server/admin.ClusterStatus.ServedAlone": "an alias of the previous name",

		"port67/storage.EndWaits":       "every command of the log is a type of this package",
		"port67/storage.View.Promises":  "only the state knows what a node may still serve",
		"port67/storage.View.PromiseAt": "a node says why it does not serve a reserved device",
		"port67/storage.View.Waits":     "the API lists the addresses that wait",
		"port67/storage.View.WaitsOf":   "the API says why a device does not get its address",
		"port67/storage.View.Outranked": "a preview names the addresses that would wait",
		"port67/storage.View.Separated": "a preview names the addresses that two devices could get",
		"port67/storage.View.EffectOf":  "a preview says what a configuration does to a promise",
		"port67/storage.View.Wall":      "a restarted node has no other date for its leases",
		"port67/storage.View.Regrants":  "the leader commits a checkpoint after such a grant",
		"port67/storage.View.Reserved":  "only the state has both kinds of reservation",

		"port67/storage/config.Subnet.WithoutQuorum":         "every key of the configuration is a field",
		"port67/storage/config.CompiledSubnet.WithoutQuorum": "it embeds the subnet",
		"port67/storage/config.Config.ServesAlone":           "the feature level depends on it",
		"port67/storage/config.Compiled.Standing":            "the state compares two configurations",
		"port67/storage/config.Compiled.Forms":               "the state compares client identifiers",
		"port67/storage/config.Compiled.NewDevices":          "the state compares two configurations",
		"port67/storage/config.Compiled.KeepsRules":          "the state compares two configurations",
		"port67/storage/config.Compiled.Ranked":              "the state looks for a former reservation",
	}
}
