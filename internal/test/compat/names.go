package main

import (
	"go/types"
	"slices"
	"strings"
)

// newNames lists the exported names that this release adds outside client, proto and the internal folders,
// each with the reason why it cannot be private. An entry for a package or a type includes its contents.
// Write a name as make compat prints it. The list is emptied at each release.
func newNames() map[string]string {
	return map[string]string{
		"port67/storage/config.Compiled.Ceilings":         "only this package knows the inheritance",
		"port67/storage/config.Compiled.CoveringPrefixes": "the warning and the recovery must agree",
		"port67/storage.RestoreWait":                      "it runs the private code of the recovery",
		"port67/storage.ClosedBy":                         "it runs the private code of the recovery",

		"port67/storage.Audited.Diff":       "the values must be in the same log entry as their change",
		"port67/storage/access.Record.Diff": "the values belong to the record",
		"port67/storage/config.DiffValues":  "only this package has the tables of keys",

		"port67/storage/configfile.DecodeOver": "only the decoder knows the keys, and their places in the file",
		"port67/storage/config.Entry.Clear":    "the decoder replaces lists through the table of keys",
		"port67/storage/config.Setting.Clear":  "it shares its fields with Entry",

		"port67/storage/importer/isc.Sources.StableNames": "only the importer knows the references to its classes",
		"port67/ops/importer/isc.Sources.StableNames":     "the type is an alias of that type",

		"port67/storage/disk.Folder.Lost":              "only this package knows the files of the log",
		"port67/storage/membership.Status.LostFolder":  "the admin API may not import package disk",
		"port67/cluster.Status.LostFolder":             "the type is an alias of membership.Status",
		"port67/server/admin.ClusterStatus.LostFolder": "the type is an alias of membership.Status",

		"port67/storage/configfile.ClassAt":      "the editor of the text is private to this package",
		"port67/storage/configfile.Part.SetList": "the editor of the text is private to this package",
		"port67/server/classify.Warnings":        "only this package may use the library for expressions",

		"port67/server/rehearsal/change.Result.UntouchedLinks": "the admin API reports and skips these links",

		"port67/server/answering.Dest.Holder": "only the listener knows whether it can send a frame",

		"port67/server/listen/dns.Options.Outdated":  "only the listener can send a reply later",
		"port67/server/listen/dns.Options.Dropped":   "the listener does not know the metrics",
		"port67/server/names/zones.AsksForInnerName": "only this package parses queries",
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
