package auditvalues

import (
	"cmp"
	"strconv"

	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/configfile"
)

// topLevel is the object that has the settings outside any subnet, class or other element.
const topLevel = "configuration"

// empty stands for a setting that is present without a value.
const empty = "(empty)"

// Revision returns the name of the object that holds the comment of a revision.
func Revision(number uint64) string { return "revision " + strconv.FormatUint(number, 10) }

// addConfig adds the differences between the configuration old, which may be nil, and that of c.
func addConfig(d *access.Diff, old *config.Config, c *storage.SetConfig) {
	if c.Config == nil {
		return
	}
	if c.Comment != "" { // The history loses the comment with the revision.
		comment := configfile.HideURLsInProse(c.Comment) // Viewers may read the audit trail.
		add(d, Revision(c.Expected+1), nil, []value{{name: "comment", text: comment}})
	}
	objects := configObjects(old, c.Config)
	byKind(objects)
	for _, o := range objects {
		d.Add(o)
	}
}

// configObjects returns the elements that differ, each with its own settings.
func configObjects(old, updated *config.Config) (objects []access.DiffObject) {
	index := map[string]int{}
	config.DiffValues(old, updated, func(kind config.ChangeKind, at *config.Step, before, after string) {
		field := access.DiffField{Name: "value", Before: before, After: after}
		if at.Kind == "" && kind != config.Removed {
			field.After = cmp.Or(after, empty)
		}
		if at.Kind == "" && kind != config.Added {
			field.Before = cmp.Or(before, empty)
		}
		element := at
		if at.Kind == "" { // An element precedes its settings, so a setting's element is new here only if it stays.
			field.Name = at.Name
			element = at.Outer
			kind = config.Changed
		} else if at.Kind == config.StepSharedNetwork {
			field.Name = "subnets"
		}
		name := topLevel
		if element != nil {
			name = element.String()
		}
		i, known := index[name]
		if !known {
			i = len(objects)
			index[name] = i
			objects = append(objects, access.DiffObject{Name: name, Kind: string(kind)})
		}
		if field.Before != field.After {
			objects[i].Fields = append(objects[i].Fields, field)
		}
	})
	return objects
}
