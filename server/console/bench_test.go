package console_test

import (
	"net/http"
	"strings"
	"testing"

	"port67/server/admin/admintest"
)

// Measures the requests of each page with 50,000 leases. Together they should take less than a second.
func BenchmarkPages(b *testing.B) {
	cluster := admintest.Crowd(b, 50_000)
	n := serveCluster(b, cluster)
	ada := n.client(b, "ada")
	for page, calls := range map[string][]string{
		"overview": {"/v1/cluster", "/v1/subnets?stale=true&page_size=5000"},
		"device": {
			"/v1/devices?search=device-49999", "/v1/findings", "/v1/leases:history?client=0a:67:00:00:c3:4f&page_size=100",
			`/v1/explain {"hardware":"0a:67:00:00:c3:4f","link":"10.80.0.0/16"}`,
		},
		"device by a part of its name": {"/v1/devices?search=vice-4999"},
		"nobody":                       {"/v1/devices?search=nobody", "/v1/suggestions?search=nobody"},
		"leases":                       {"/v1/leases?search=49999&stale=true&page_size=100"},
		"subnet": {
			"/v1/subnets/10.80.0.0/16?stale=true", "/v1/subnets/10.80.0.0/16:usage",
			"/v1/reservations?subnet=10.80.0.0/16&stale=true&page_size=100",
		},
		"map":           {"/v1/leases?subnet=10.80.99.0/24&stale=true&page_size=256"},
		"doctor":        {"/v1/findings", "/v1/findings?nodes=true"},
		"configuration": {"/v1/config", "/v1/config/revisions?changes=true"},
		"a pool": {
			`/v1/subnets:draftPool {"prefix":"10.80.0.0/16","pool":"10.80.0.1-10.80.255.254","range":"10.80.0.1-10.80.99.254"}`,
			`/v1/config:diff {"source":"subnets: [{prefix: 10.80.0.0/16, pools: [10.80.0.1-10.80.99.254]}]"}`,
		},
	} {
		b.Run(page, func(b *testing.B) {
			for b.Loop() {
				for _, call := range calls {
					method := http.MethodGet
					path, body, post := strings.Cut(call, " ")
					if post {
						method = http.MethodPost
					}
					if code, text := n.ask(b, ada, method, path, body); code != http.StatusOK {
						b.Fatalf("%s: %d %.200s", path, code, text)
					}
				}
			}
		})
	}
}
