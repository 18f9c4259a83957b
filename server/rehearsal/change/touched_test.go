package change_test

import (
	"fmt"
	"strings"
	"testing"

	"port67/server/rehearsal/change"
	"port67/storage/config"
	"port67/storage/configfile"
)

func TestPrefixes(t *testing.T) {
	const site = `options: {domain-name: a.example.org}
shared-networks: [{name: hall, subnets: [10.3.0.0/16, 10.1.0.0/24]}]
subnets:
  - {prefix: 10.3.0.0/16}
  - {prefix: 10.1.0.0/24, pools: [10.1.0.5-10.1.0.9]}
  - {prefix: 10.2.0.0/24, pools: [10.2.0.5-10.2.0.9], options: {routers: [10.2.0.1]}}
`
	parsed, _ := configfile.Decode("", []byte(site))
	text, _ := parsed.Marshal()
	stored, _ := config.Unmarshal(text)
	old, _ := config.Compile(stored)
	for edit, want := range map[[2]string]string{
		{"a.example", "b.example"}:                "[]",
		{"10.2.0.9", "10.2.0.8"}:                  "[10.2.0.0/24]",
		{"10.2.0.0/24", "10.2.0.0/23"}:            "[10.2.0.0/24]",
		{"10.1.0.9", "10.1.0.8"}:                  "[10.1.0.0/24 10.3.0.0/16]",
		{"options:", "deny: [unknown]\noptions:"}: "[0.0.0.0/0 ::/0]",
	} {
		changed, _ := configfile.Decode("", []byte(strings.Replace(site, edit[0], edit[1], 1)))
		next, _ := config.Compile(changed)
		if got := fmt.Sprint(change.TouchedPrefixes(old, next, nil)); got != want {
			t.Errorf("%q: got %s, want %s", edit, got, want)
		}
	}
}
