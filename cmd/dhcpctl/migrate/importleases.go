package migrate

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/durationpb"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/ops/importer"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
)

// leaseCounts holds the results of an import of leases, or of its dry run.
type leaseCounts struct {
	takes uint64 // leases that were imported
	// waiting counts the imported leases that have no subnet when the command ends. uncovered counts those of
	// them that neither the converted configuration nor --subnet expects.
	waiting, uncovered int
	// unprotected counts the running leases that were refused, and whose addresses other clients have or can
	// get.
	unprotected int
	// unplaced counts the running delegated prefixes that --subnet has left out, although they may belong to
	// its subnets.
	unplaced  int
	elsewhere int // leases that --subnet has left out
	inDNS     int // leases for which the old server wrote a name to the DNS
	// early holds the leases that the cluster accepts only after it has their subnets in the converted
	// configuration, because its feature level is too low.
	early []importer.Lease
}

// selectLeases returns the leases to import, and empties leases.
func (k *importJob) selectLeases(inv *invocation.Invocation, leases *importer.Leases) []importer.Lease {
	all := leases.All()
	k.inDNS = leases.InDNS
	*leases = importer.Leases{} // This frees the second copy of all leases.
	if inv.OwnsProcess {
		runtime.GC()
		debug.SetGCPercent(100) // Garbage may use that memory, until runImport restores the setting.
	}
	return k.selectSubnets(all)
}

// importLeases sends leases to the cluster in batches of importPage, and adds the results to the report.
func importLeases(inv *invocation.Invocation, c *cobra.Command, k *importJob, all []importer.Lease) error {
	conn, err := inv.Dial(c)
	if err != nil {
		return err
	}
	client := adminv1.NewLeaseServiceClient(conn)
	line := inv.Progress()
	var calls []*importCall
	for sent, done := 0, 0; done < sent || sent < len(all) && err == nil; calls = calls[1:] {
		for len(calls) < importCalls && sent < len(all) && err == nil {
			page := all[sent:min(sent+importPage, len(all))]
			calls = append(calls, sendLeases(inv, c, client, page))
			sent += len(page)
		}
		err = cmp.Or(err, k.await(calls[0]))
		done += len(calls[0].page)
		if err == nil {
			line.Bar(int64(done), int64(len(all)),
				fmt.Sprintf("%d of %s", done, output.Count(uint64(len(all)), "lease")))
		}
	}
	line.End()
	if err != nil {
		fmt.Fprintf(inv.Err, "%d of %d leases were imported before this error; you can run the command again\n",
			k.takes, len(all))
	}
	return err
}

// importCall is a running call that imports a page of leases.
type importCall struct {
	page  []importer.Lease
	now   int64 // the start of the call, in seconds since 1970
	ended sync.WaitGroup
	resp  *adminv1.ImportLeasesResponse
	err   error
}

// sendLeases starts the import of a page.
func sendLeases(inv *invocation.Invocation, c *cobra.Command, client adminv1.LeaseServiceClient,
	page []importer.Lease) *importCall {
	req := &adminv1.ImportLeasesRequest{ValidateOnly: inv.DryRun}
	call := &importCall{page: page, now: time.Now().Unix()}
	for i := range page {
		req.Leases = append(req.Leases, importedLease(&page[i], call.now))
	}
	call.ended.Go(func() {
		ctx, cancel := inv.Deadline(c, invocation.WaitLong)
		defer cancel()
		call.resp, call.err = client.ImportLeases(ctx, req)
	})
	return call
}

// await waits for the end of a call, and adds its results to the report.
func (k *importJob) await(call *importCall) error {
	call.ended.Wait()
	for i, r := range call.resp.GetResults() {
		l := &call.page[i]
		if r.GetTaken() {
			k.noteStored(l, r)
		} else {
			k.noteRefused(l, r, call.now)
		}
	}
	return call.err
}

// placeOf returns the place of l in its file.
func placeOf(l *importer.Lease) importer.Place {
	return importer.Place{File: l.File, Line: l.Line, Column: 1, Element: "lease " + l.Unit()}
}

// noteStored counts a lease that the cluster has accepted, and reports it if nothing covers its address.
func (k *importJob) noteStored(l *importer.Lease, r *adminv1.ImportedResult) {
	k.takes++
	k.report.Had(importer.LeaseKind, importer.Place{File: l.File, Line: l.Line}, true)
	_, isPlanned := k.planned.SubnetOf(l.Addr)
	isServed := !r.GetNoSubnet()
	if k.apply {
		isServed = isPlanned
	}
	if isServed {
		return
	}
	k.waiting++
	if !isPlanned && len(k.subnets) == 0 {
		k.uncovered++
		k.report.Say(placeOf(l), importer.Changed, "stored, but no subnet contains the address yet", "")
	}
}

// noteRefused reports a lease that the cluster has refused at now, unless it is to be sent again.
func (k *importJob) noteRefused(l *importer.Lease, r *adminv1.ImportedResult, now int64) {
	isAtRisk := l.Running(now) && !l.Declined && !r.GetNodeAddress()
	todo := "see dhcpctl lease show " + r.GetAddress()
	if r.GetReason() == storage.WhyNoSubnet { // Nodes of release 1.2.0 send only this text.
		if _, isPlanned := k.planned.SubnetOf(l.Addr); isPlanned && k.apply {
			k.early = append(k.early, *l)
			return
		}
		isAtRisk = isAtRisk && !k.apply // Otherwise the cluster is not about to serve the address.
		todo = "run dhcpctl cluster upgrade finalize, and import the leases again before you add the subnet"
	}
	if isAtRisk {
		k.unprotected++
	}
	k.report.Lose(importer.LeaseKind, placeOf(l), r.GetReason(), todo)
}

// risksDuplicates reports whether the cluster may lack running leases of the subnets that it is about to
// serve.
func (k *importJob) risksDuplicates() bool {
	matchesNothing := len(k.subnets) > 0 && k.takes == 0
	return matchesNothing || k.unprotected > 0 || k.unplaced > 0
}

// adviseOnLeases says what the import of leases has left to do.
func (k *importJob) adviseOnLeases(inv *invocation.Invocation) {
	advise := func(n int, format string) {
		if n > 0 {
			fmt.Fprintf(inv.Err, format+"\n", output.Count(uint64(n), "lease"))
		}
	}
	advise(k.elsewhere, "--subnet has left out %s")
	advise(k.unplaced, "the file does not show whether its delegated prefixes (%s) belong to these subnets: "+
		"add the prefix of their pool to --subnet, or give the old server's configuration as FILE")
	advise(k.inDNS, "%s had a name in the DNS. The cluster writes these names again if ddns-zones lists "+
		"their zones")
	advise(k.waiting, "the cluster has no subnet for %s: to serve the clients, add their subnets with "+
		"dhcpctl config apply")
	advise(k.unprotected, "the cluster has refused %s still in use, so two clients may get one address: see "+
		"the report, and docs/operations/migrate.md#if-a-lease-is-refused")
}

// importedLease converts a lease to its API form. now is in seconds since 1970.
func importedLease(l *importer.Lease, now int64) *adminv1.ImportedLease {
	out := &adminv1.ImportedLease{
		Address:            l.Unit(),
		HardwareAddress:    config.FormatHardware(l.CHAddr),
		Hostname:           l.Hostname,
		Declined:           l.Declined,
		RelayAgentInfo:     l.RelayInfo,
		IdentifierOptional: l.OptionalID,
		AgeGuessed:         l.Guessed,
		Age:                durationpb.New(time.Duration(l.Age(now)) * time.Second),
	}
	if key := l.Key(); key != "" {
		out.Client = key.String()
	}
	if l.FileAge > 0 {
		out.FileAge = durationpb.New(time.Duration(l.FileAge) * time.Second)
	}
	if !l.Endless() {
		out.Remaining = durationpb.New(time.Duration(l.Left(now)) * time.Second)
		out.LeaseTime = durationpb.New(time.Duration(l.Lifetime) * time.Second)
	}
	return out
}
