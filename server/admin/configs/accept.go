package configs

import (
	"reflect"
	"slices"
	"strings"

	"port67/server/dhcp/classify"
	"port67/storage/config"
	"port67/storage/configfile"
)

// acceptAfter returns classify.Accept for a configuration that replaces old, which may be nil. It does not
// compile the tests of old again, because a site may have thousands. Such a test can become invalid only
// through the definitions of options, or through another class that it names.
func acceptAfter(old *config.Config) configfile.Check {
	return func(c *config.Config) []config.Problem {
		if old == nil || !reflect.DeepEqual(old.OptionDefinitions, c.OptionDefinitions) ||
			!reflect.DeepEqual(old.OptionSpaces, c.OptionSpaces) {
			return classify.Accept(c)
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
		return append(classify.Check(&rest), c.Contradictions()...)
	}
}
