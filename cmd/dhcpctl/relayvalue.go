package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// markTexts puts text: before the circuit IDs and remote IDs of r that resemble hex digits, if a lease has
// exactly that text. JSON and CSV show such a text without the prefix.
func (t *tool) markTexts(c *cobra.Command, r *adminv1.Reservation) {
	mark := func(values []string, of func(*adminv1.Lease) string) {
		for i, v := range values {
			marked := config.FormatRelayValue(v)
			if marked == v || strings.HasPrefix(v, "text:") {
				continue
			}
			// After an error the value stays hex, and the command itself reports a lasting error.
			found, _ := call(t, c, waitDefault, adminv1.NewLeaseServiceClient,
				adminv1.LeaseServiceClient.ListLeases, &adminv1.ListLeasesRequest{Search: v, Stale: true})
			if slices.ContainsFunc(found.GetLeases(), func(l *adminv1.Lease) bool { return of(l) == v }) {
				values[i] = marked
				fmt.Fprintf(t.err, "%s is read as %s, because a relay agent sends that text\n", v, marked)
			}
		}
	}
	mark(r.GetCircuitId(), (*adminv1.Lease).GetCircuitId)
	mark(r.GetRemoteId(), (*adminv1.Lease).GetRemoteId)
}
