package configs

import (
	"slices"
	"strings"

	"port67/server/admin/api"
	"port67/server/dhcp/classify"
	"port67/storage/config"
	"port67/storage/configfile"
)

// AcceptAfter returns classify.Accept for a configuration that replaces old, which may be nil. It accepts the
// joined names that old has, so that they do not block other changes.
func AcceptAfter(old *config.Config) configfile.Check {
	return func(c *config.Config) []config.Problem {
		return slices.Concat(classify.CheckAfter(old, c), c.Contradictions(), c.JoinedNames(old))
	}
}

// checkKeaInheritance refuses a text that was converted from Kea if its clients would lose sub-options of
// option 17 at the feature level of the cluster. For other texts the preview warns, because a site may rely
// on the replacement.
func checkKeaInheritance(now *State, next *Next) error {
	if !slices.ContainsFunc(next.texts, func(t text) bool {
		return strings.HasPrefix(t.source, configfile.ImportedBegins+"kea ") ||
			strings.HasPrefix(t.source, configfile.SyncedBegins+"kea ")
	}) {
		return nil
	}
	lost := next.Config.UninheritedAt(now.level)
	if len(lost) == 0 || now.Config != nil && len(now.Config.UninheritedAt(now.level)) >= len(lost) {
		return nil
	}
	return api.ErrState("STATE", "config", lost[0].String())
}
