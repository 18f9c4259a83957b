package access

import (
	"cmp"
	"strings"
)

// Describe describes o in one line, as in "account ada: role changed from viewer to editor".
func (o *DiffObject) Describe() string {
	if o.Kind == Changed {
		return o.Name + ": " + o.DescribeFields()
	}
	return strings.TrimSuffix(o.Name+" "+o.Kind+": "+o.DescribeFields(), ": ")
}

// DescribeFields describes the fields of o.
func (o *DiffObject) DescribeFields() string {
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
