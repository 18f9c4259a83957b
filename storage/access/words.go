package access

import (
	"cmp"
	"strings"
)

// Words describes o in one line, as in "account ada: role changed from viewer to editor".
func (o *DiffObject) Words() string {
	if o.Kind == Changed {
		return o.Name + ": " + o.FieldWords()
	}
	return strings.TrimSuffix(o.Name+" "+o.Kind+": "+o.FieldWords(), ": ")
}

// FieldWords describes the fields of o.
func (o *DiffObject) FieldWords() string {
	var parts []string
	for _, f := range o.Fields {
		if o.Kind == Changed {
			parts = append(parts, f.Name+" changed from "+cmp.Or(f.Before, "none")+" to "+cmp.Or(f.After, "none"))
		} else {
			parts = append(parts, f.Name+" "+f.Before+f.After)
		}
	}
	return strings.Join(parts, ", ")
}
