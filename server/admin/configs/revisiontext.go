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

// DescribeChanges fills in the changes of each revision on a page. history is sorted oldest first.
func DescribeChanges(page []*adminv1.Revision, history []storage.Revision) {
	read := map[uint64]*config.Config{} // Each revision is compared twice.
	configOf := func(h *storage.Revision) *config.Config {
		c, ok := read[h.Revision]
		if !ok {
			// This release may reject a text that an earlier release accepted. c is then nil.
			c, _ = configfile.Decode("", []byte(sourceOf(h)))
			read[h.Revision] = c
		}
		return c
	}
	for _, r := range page {
		i := slices.IndexFunc(history, func(h storage.Revision) bool { return h.Revision == r.GetRevision() })
		var before *config.Config
		if i > 0 {
			before = configOf(&history[i-1])
		}
		after := configOf(&history[i])
		delete(read, r.GetRevision()) // The page continues with older revisions.
		if after == nil || before == nil && r.GetRevision() != 1 {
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
