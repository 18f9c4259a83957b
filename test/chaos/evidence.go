package main

import (
	"bufio"
	"context"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"time"

	adminv1 "port67/proto/admin/v1"
)

// linesKept is the number of log lines about a client that are shown for each node.
const linesKept = 8

// logEvidence prints the nodes' log lines about a client and its address, and one node's history of the
// lease. The output must be enough to explain a failure, because the failure may not recur for days.
func (s *experiment) logEvidence(ctx context.Context, client string, addr netip.Addr) {
	for _, m := range s.members {
		for _, line := range linesAbout(m.LogFile(), client, " "+addr.String()+" ", "="+addr.String()+" ") {
			s.say("    %s: %s", m.Name, line)
		}
	}
	for _, m := range s.members {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		r, err := adminv1.NewLeaseServiceClient(m.conn).ListLeaseHistory(ctx,
			&adminv1.ListLeaseHistoryRequest{Address: addr.String(), PageSize: linesKept})
		cancel()
		if err != nil {
			continue
		}
		for _, e := range r.GetEvents() {
			s.say("    history of %s at %s, newest first: %v", addr, m.Name, e)
		}
		return
	}
}

// linesAbout returns the last lines of a file that contain one of the words.
func linesAbout(file string, words ...string) (lines []string) {
	f, err := os.Open(file)
	if err != nil {
		return []string{err.Error()}
	}
	defer f.Close()
	scan := bufio.NewScanner(f)
	scan.Buffer(nil, 1<<20)
	for scan.Scan() {
		line := scan.Text()
		for _, w := range words {
			if strings.Contains(line+" ", w) {
				lines = append(lines[max(0, len(lines)-linesKept+1):], line)
				break
			}
		}
	}
	if err := scan.Err(); err != nil {
		lines = append(lines, fmt.Sprintf("%s: %v", file, err))
	}
	return lines
}
