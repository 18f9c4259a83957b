package configfile_test

import (
	"strings"
	"testing"

	"port67/storage/config"
	"port67/storage/configfile"
)

func TestReplaceURLs(t *testing.T) {
	const subnets = "subnets: [{prefix: 10.67.0.0/16}]\n"
	for _, text := range []string{
		"---\nevent-receivers:\n- url: https://example.org/hush\n  name: a\n" + subnets,
		"event-receivers:\r\n  - name: 'a'\r\n    'url': 'https://example.org/hush'\r\n" + subnets,
		"event-receivers:\n  - url: >-\n      https://example.org/hush\n    name: a\n" + subnets,
		"event-receivers:\n  - url:\n      \"https://example.org/x\\\n      hush\"\n    name: a\n" + subnets,
		`{"event-receivers":[{"name":"a","url":"https:\/\/example.org\/hush"},{"name":"b","syslog":"udp://example.org"}],` +
			`"subnets":[{"prefix":"10.67.0.0/16"}]}`,
	} {
		got, ok := configfile.ReplaceURLs(text, func(of config.URLOwner, url string) string {
			return config.HideURL(url) + of.Name
		})
		c, problems := configfile.Decode("", []byte(got))
		if !ok || c == nil || strings.Contains(got, "hush") || c.Receivers[0].URL != "https://example.org/(secret)a" {
			t.Errorf("%q: got %q, %t, %v, want a hidden path", text, got, ok, problems)
		}
	}
}
