package configs

import (
	"reflect"
	"slices"
	"strings"

	"port67/server/admin/api"
	"port67/server/dhcp/classify"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
)

// AcceptAfter returns classify.Accept for a configuration that replaces old, which may be nil. It accepts the
// joined names that old has, so that they do not block other changes.
func AcceptAfter(old *config.Config) configfile.Check {
	return func(c *config.Config) []config.Problem {
		return slices.Concat(classify.Check(withoutKnownTests(old, c)), c.Contradictions(), c.JoinedNames(old))
	}
}

// withoutKnownTests returns c without the tests that old has too, because a site may have thousands to
// compile. Such a test can become invalid only through the definitions of options, or through another class
// that it names.
func withoutKnownTests(old, c *config.Config) *config.Config {
	if old == nil || !reflect.DeepEqual(old.OptionDefinitions, c.OptionDefinitions) ||
		!reflect.DeepEqual(old.OptionSpaces, c.OptionSpaces) {
		return c
	}
	isValid := make(map[string]bool, len(old.Classes))
	for i := range old.Classes {
		test := old.Classes[i].Test
		isValid[test] = !strings.Contains(test, "member")
	}
	rest := *c
	rest.Classes = slices.Clone(c.Classes)
	for i := range rest.Classes {
		if class := &rest.Classes[i]; isValid[class.Test] {
			class.Test = ""
		}
	}
	return &rest
}

// activeConfig returns the configuration that this node has applied, or nil if there is none.
func (s *Service) activeConfig() (c *config.Config) {
	s.Cluster.Read(func(v storage.View) {
		if compiled := v.Config(); compiled != nil {
			c = compiled.Config
		}
	})
	return c
}

// checkKeaInheritance refuses a text that was converted from Kea if its clients would lose sub-options of
// option 17 at the feature level of the cluster. For other texts the preview warns, because a site may rely
// on the replacement.
func checkKeaInheritance(now *State, next *Next) error {
	if !strings.HasPrefix(next.Source, configfile.ImportedBegins+"kea ") &&
		!strings.HasPrefix(next.Source, configfile.SyncedBegins+"kea ") {
		return nil
	}
	lost := next.Config.UninheritedAt(now.level)
	if len(lost) == 0 || now.Config != nil && len(now.Config.UninheritedAt(now.level)) >= len(lost) {
		return nil
	}
	return api.ErrState("STATE", "config", lost[0].String())
}
