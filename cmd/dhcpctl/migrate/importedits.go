package migrate

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/configfile"
)

// This file finds the edits that an import would undo. The cluster takes the account's last file for the base
// of an import, but the operator may have edited that file (design/configuration.md#concurrent-edits).

// checksumBegins is the start of the line of an imported text that has its checksum.
const checksumBegins = "# Checksum, by which the next import notices edits: "

// checksumOf returns the checksum of a configuration text without its comments and empty lines.
func checksumOf(source string) string {
	sum := sha256.New()
	for line := range strings.Lines(source) {
		line, _, _ = strings.Cut(line, "  #")
		if bare := strings.TrimSpace(line); bare != "" && bare[0] != '#' {
			fmt.Fprintln(sum, strings.TrimRight(line, " \t\r\n"))
		}
	}
	return hex.EncodeToString(sum.Sum(nil)[:8])
}

// statedChecksum returns the checksum that an import has written into a text, or "" if the text has none.
func statedChecksum(source string) string {
	_, rest, _ := strings.Cut(source, checksumBegins)
	line, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(line)
}

// isUneditedImport reports whether a text is as an import has written it. Release 1.0.0 has written no
// checksum, so its texts count as edited only if no import could have written them. imported is as in
// withoutKept.
func isUneditedImport(source string, imported map[string]bool) bool {
	if stated := statedChecksum(source); stated != "" {
		return stated == checksumOf(source) || stated == checksumOf(withoutKept(source, imported))
	}
	if !strings.Contains(source, configfile.ImportedBegins) || strings.Contains(source, " service-address:") {
		return false
	}
	c, _ := configfile.Decode("", []byte(source))
	if c == nil {
		return false
	}
	written, err := configfile.Encode(c)
	sum := func(text string) string { return checksumOf(resorted.ReplaceAllString(text, "")) }
	return err == nil && sum(string(written)) == sum(source)
}

// withoutKept returns a text in the importer's layout without the reservations and blocks that a node has
// inserted because commands have added them. imported is a result of importedPaths. It returns the text
// itself if it has no such element.
func withoutKept(source string, imported map[string]bool) string {
	if !strings.Contains(source, "keep:") && !strings.Contains(source, blocklist.Prefix) {
		return source
	}
	c, _ := configfile.Decode("", []byte(source))
	if c == nil {
		return source
	}
	c.Classes = slices.DeleteFunc(c.Classes, func(k config.Class) bool {
		return blocklist.Is(&k) && !imported[classPath(k.Name)]
	})
	isKept := func(r config.Reservation) bool { return r.Keep }
	c.Reservations = slices.DeleteFunc(c.Reservations, isKept)
	for i := range c.Subnets {
		c.Subnets[i].Reservations = slices.DeleteFunc(c.Subnets[i].Reservations, isKept)
	}
	written, err := configfile.Encode(c)
	if err != nil {
		return source
	}
	return string(written)
}

// importedPaths returns the paths of the classes of next, the next import, and of all that its preview d
// changes. A node has inserted no block with such a path.
func importedPaths(next *config.Config, d *adminv1.DiffConfigResponse) map[string]bool {
	paths := make(map[string]bool)
	for i := range next.Classes {
		paths[classPath(next.Classes[i].Name)] = true
	}
	for _, change := range d.GetChanges() {
		paths[change.GetPath()] = true
	}
	return paths
}

func classPath(name string) string {
	return (&config.Step{Kind: config.StepClass, Name: name}).String()
}

// resorted matches the lists whose order changes when a text is decoded.
var resorted = regexp.MustCompile(`(always|never)-send6?: \[.*?\]`)

// addUndoneEdits adds the changes that may undo edits of an imported file, or what sync has written, to d,
// the preview of the import k.
func addUndoneEdits(inv *invocation.Invocation, c *cobra.Command, k *importJob,
	d *adminv1.DiffConfigResponse) error {
	source := k.source
	if len(d.GetChanges()) == 0 || d.GetRevision() == 0 {
		return nil
	}
	current, err := revisionLike(inv, c, "", d.GetRevision(), source)
	if err != nil {
		return err
	}
	what := "settings from dhcpctl sync"
	if !strings.Contains(current.GetSource(), syncedBegins) {
		what = "edits"
		edited, err := hasUnlistedEdits(inv, c, current, d, importedPaths(k.made, d))
		if err != nil || !edited {
			return err
		}
	}
	undone := undoneEdits(current, source, d)
	if len(undone) > 0 {
		fmt.Fprintf(inv.Err, "the active configuration has %s that an import replaces; to keep them and "+
			"import only the leases, use --leases without FILE and --apply\n", what)
	}
	d.Overwritten = append(d.Overwritten, undone...)
	return nil
}

// revisionLike fetches a revision whose text is about as long as source.
func revisionLike(inv *invocation.Invocation, c *cobra.Command, part string, revision uint64, source string,
) (*adminv1.Revision, error) {
	resp, err := inv.APIWithin(c, configchange.Timeout(source)).GetConfig(c.Context(),
		&adminv1.GetConfigRequest{Revision: revision, Part: part})
	return resp.GetRevision(), err
}

// hasUnlistedEdits reports whether the current revision may have edits of a converted text that d does not
// list.
func hasUnlistedEdits(inv *invocation.Invocation, c *cobra.Command, current *adminv1.Revision,
	d *adminv1.DiffConfigResponse, imported map[string]bool,
) (bool, error) {
	if isUneditedImport(current.GetSource(), imported) {
		return false, nil
	}
	if revision := d.GetBaseRevision(); revision != 0 && revision != d.GetRevision() {
		base, err := revisionLike(inv, c, "", revision, current.GetSource())
		if err != nil || isUneditedImport(base.GetSource(), imported) { // The cluster has listed all later edits.
			return false, err
		}
	}
	return hasImported(inv, c)
}

// hasImported reports whether any stored revision is from an import or from sync. The current text may not
// show that, because tools that edit YAML drop its comments.
func hasImported(inv *invocation.Invocation, c *cobra.Command) (bool, error) {
	history, err := listRevisions(inv, c, "")
	if err != nil {
		return false, err
	}
	for _, listed := range history {
		stored, err := configchange.Revision(inv, c, listed.GetRevision())
		if err != nil {
			return false, err
		}
		text := stored.GetSource()
		if statedChecksum(text) != "" || strings.Contains(text, configfile.ImportedBegins) ||
			strings.Contains(text, syncedBegins) {
			return true, nil
		}
	}
	return false, nil
}

// undoneEdits returns the changes of d that may undo an edit in the current revision, unless d lists them
// already. The text before the edits is unknown, so they include the changes of the old server's files.
func undoneEdits(current *adminv1.Revision, source string, d *adminv1.DiffConfigResponse,
) (out []*adminv1.Overwritten) {
	stated := statedChecksum(current.GetSource())
	sameFiles := stated == statedChecksum(source)
	listed := make(map[string]bool)
	for _, o := range d.GetOverwritten() {
		listed[o.GetPath()] = true
	}
	for _, change := range d.GetChanges() {
		isNew := change.GetKind() == string(config.Added) && !sameFiles &&
			strings.Contains(change.GetPath(), string(config.StepReservation))
		if !isNew && !listed[change.GetPath()] {
			out = append(out, &adminv1.Overwritten{Kind: change.Kind, Path: change.Path, Text: change.Text})
		}
	}
	return out
}
