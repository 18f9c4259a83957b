package doctor

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"port67/server/diag/checks"
)

func TestExamine_ReversePathFilter(t *testing.T) {
	for _, tt := range []struct {
		all, eth0, drops string
		want             bool
	}{
		{"1", "0", "7", true}, {"0", "1", "7", true}, {"2", "1", "7", false}, {"0", "0", "7", false},
		{"1", "1", "0", false},
	} {
		file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text + "\n")} }
		f := healthy()
		f.Machine.StrictPaths, f.Machine.PathDrops = reversePaths(fstest.MapFS{
			"sys/net/ipv4/conf/all/rp_filter":  file(tt.all),
			"sys/net/ipv4/conf/eth0/rp_filter": file(tt.eth0),
			"sys/net/ipv4/conf/lo/rp_filter":   file("1"),
			"net/netstat":                      file("TcpExt: A IPReversePathFilter B\nTcpExt: 3 " + tt.drops + " 5"),
		}, f.Machine.Interfaces)
		found := Examine(f)
		if got := slices.ContainsFunc(found, func(f checks.Finding) bool {
			return strings.HasPrefix(f.Text, "rp_filter is 1 on eth0,") && strings.HasSuffix(f.Text, ": "+tt.drops)
		}); got != tt.want {
			t.Errorf("%+v: findings = %v", tt, found)
		}
	}
}
