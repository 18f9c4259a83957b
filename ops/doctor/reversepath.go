package doctor

import (
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"port67/server/diag/checks"
)

// reversePaths returns Machine.StrictPaths and Machine.PathDrops. A file that cannot be read counts as empty.
func reversePaths(proc fs.FS, interfaces []string) (strict []string, drops uint64) {
	words := func(name string) []string {
		b, _ := fs.ReadFile(proc, name)
		return strings.Fields(string(b))
	}
	mode := func(name string) string { return strings.Join(words("sys/net/ipv4/conf/"+name+"/rp_filter"), "") }
	for _, name := range interfaces {
		if max(mode("all"), mode(name)) == "1" {
			strict = append(strict, name)
		}
	}
	// The first line has the names of the counters, and the second line their values. Both begin alike.
	all := words("net/netstat")
	if at := slices.Index(all, "IPReversePathFilter"); at > 0 {
		if at += 1 + slices.Index(all[1:], all[0]); at < len(all) {
			drops, _ = strconv.ParseUint(all[at], 10, 64)
		}
	}
	return strict, drops
}

// checkReversePath warns if the kernel may have dropped relayed messages. It counts all packets together, so
// it does not show whether these were DHCP messages.
func checkReversePath(f *Facts, r *checks.Report) {
	strict := slices.DeleteFunc(f.served(false), func(name string) bool {
		return !slices.Contains(f.Machine.StrictPaths, name)
	})
	if len(strict) > 0 && f.Machine.PathDrops > 0 {
		r.Add(checks.Warning, "if relayed messages are missing, set net.ipv4.conf.all.rp_filter to 2, or route "+
			"the source address of each relay agent through the receiving interface",
			"rp_filter is 1 on %s, so the kernel drops messages from relay agents to which the route leads through "+
				"another interface; packets of all protocols dropped so far: %d",
			strings.Join(strict, ", "), f.Machine.PathDrops)
	}
}
