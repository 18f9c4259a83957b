package devices

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server/boot"
	"port67/server/fanout"
	"port67/storage"
	"port67/storage/config"
)

const (
	// storyMax is the maximum number of requests in a boot story.
	storyMax = 8
	// bootPause is the pause after which a request belongs to another boot.
	bootPause = 10 * time.Minute
)

// servesBootFiles reports whether any node may have received requests for boot files.
func (s *Service) servesBootFiles() (used bool) {
	s.Cluster.Read(func(v storage.View) { used = boot.Used(v) })
	return used || s.Evaluator.Boot.Serves()
}

// addBoot adds the device's last requests for boot files, from all nodes that respond within a second.
func (s *Service) addBoot(ctx context.Context, d *device) {
	req := &peerv1.ReportRequest{Kind: peerv1.ReportRequest_BOOT_FETCHES}
	for _, l := range d.out.GetLeases() {
		req.Addresses = append(req.Addresses, l.GetAddress())
	}
	for _, r := range d.out.GetReservations() {
		req.Addresses = append(req.Addresses, r.GetAddress())
	}
	slices.Sort(req.Addresses)
	req.Addresses = slices.Compact(req.Addresses)
	ask := func(ctx context.Context, id storage.NodeID) []*adminv1.BootFetch {
		var other adminv1.Device
		reply, _ := s.AskReport(ctx, id, req) // A node that gives no answer adds nothing.
		_ = proto.Unmarshal(reply.GetResponse(), &other)
		return other.GetBootFetches()
	}
	all := s.Evaluator.BootFetches(req.GetAddresses())
	for _, fetches := range fanout.Ask(ctx, fanout.Peers(new(s.Cluster.Status())), time.Second, ask) {
		all = append(all, fetches...)
	}
	all = slices.DeleteFunc(all, func(f *adminv1.BootFetch) bool { // Another machine had the address then.
		return f.GetHardwareAddress() != "" && !slices.ContainsFunc(d.identifiers, func(id deviceIdentifier) bool {
			return id.kind == byHardware && config.FormatHardware([]byte(id.value)) == f.GetHardwareAddress()
		})
	})
	slices.SortStableFunc(all, func(a, b *adminv1.BootFetch) int {
		return cmp.Compare(b.GetAge().AsDuration(), a.GetAge().AsDuration())
	})
	d.out.BootFetches, d.out.BootSteps = all, bootSteps(all)
	d.out.BootStory = strings.Join(humanize.Each(d.out.GetBootSteps(), (*adminv1.BootStep).GetText), " ")
}

// bootSteps describes the requests of the last boot. fetches are sorted, oldest first.
func bootSteps(fetches []*adminv1.BootFetch) (told []*adminv1.BootStep) {
	wentOn := false
	for i, f := range slices.Backward(fetches) {
		age := f.GetAge().AsDuration()
		if len(told) == storyMax || i+1 < len(fetches) && age-fetches[i+1].GetAge().AsDuration() > bootPause {
			break
		}
		if wentOn = wentOn || f.GetResult() == "sent"; wentOn && f.GetResult() == "refused" {
			continue // Boot loaders try many names.
		}
		if i+1 < len(fetches) && sentence(f, "") == sentence(fetches[i+1], "") {
			continue // Firmware repeats a request that fails.
		}
		step := &adminv1.BootStep{Text: sentence(f, humanize.DurationInOneUnit(age)+" ago"), Result: f.GetResult()}
		told = slices.Insert(told, 0, step)
	}
	return told
}

func sentence(f *adminv1.BootFetch, when string) string {
	switch node, file, over := f.GetNode(), f.GetFile(), f.GetProtocol(); f.GetResult() {
	case "sent":
		return fmt.Sprintf("Fetched %s from %s (%s) %s.", file, node, over, when)
	case "running":
		return fmt.Sprintf("Began to fetch %s from %s (%s) %s.", file, node, over, when)
	default:
		return fmt.Sprintf("Asked %s for %s (%s) %s: %s.", node, file, over, when, f.GetReason())
	}
}
