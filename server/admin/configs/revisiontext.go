package configs

import (
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
)

// changesMax is the maximum number of changes that are described per revision.
const changesMax = 10

// DescribeChanges fills in the changes of the revisions on a page that belong to a part. current is the
// present configuration, which has the option definitions of the other parts.
func DescribeChanges(page []*adminv1.Revision, part storage.Part, current *config.Config) {
	history := part.History()
	site := configfile.Site{Config: current}
	read := map[uint64]*config.Config{} // Each revision is compared twice.
	configOf := func(h *storage.Revision) *config.Config {
		c, ok := read[h.Revision]
		if !ok {
			// This release may reject a text that an earlier release accepted. c is then nil.
			c = site.DecodeAlone(part.Name, sourceOf(h))
			read[h.Revision] = c
		}
		return c
	}
	for _, r := range page {
		if r.GetPart() != part.Name {
			continue
		}
		i := slices.IndexFunc(history, func(h storage.Revision) bool { return h.Revision == r.GetRevision() })
		var before *config.Config
		if i > 0 {
			before = configOf(&history[i-1])
		} else if r.GetRevision() == max(part.Created, 1) {
			before = site.DecodeAlone(part.Name, "")
		}
		after := configOf(&history[i])
		delete(read, r.GetRevision()) // The page continues with older revisions.
		if after == nil || before == nil {
			continue
		}
		changes := config.Diff(before, after, nil).Changes
		r.ChangeCount = uint32(len(changes))
		for _, c := range changes[:min(len(changes), changesMax)] {
			r.Changes = append(r.Changes, describeChange(c))
		}
	}
}

// describeChange describes a change, starting with the innermost object.
func describeChange(c config.Change) string {
	text := c.At.Describe()
	for outer := range c.At.Outer.Outwards() {
		switch outer.Kind {
		case config.StepSubnet:
			text += " of " + outer.Name
		case config.StepByClass:
			text += " " + outer.Describe()
		default:
			text += " of " + outer.Describe()
		}
	}
	return text + " " + c.Text
}
