package leases

import (
	"cmp"
	"context"
	"encoding/hex"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/diag/lastseen"
	"port67/storage/lease"
)

// clockSlack is the maximum error of a time that was converted from cluster time.
const clockSlack = 2 * time.Second

// renewable reports whether a node may have renewed a lease without the log.
func renewable(l *adminv1.Lease) bool {
	return l.GetEndTime() != nil && l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_BOUND
}

// AddHeard adds what only the nodes' last messages show: the renewals without the log, and the names as
// devices have sent them. It also marks the leases that replace a blocked address.
func AddHeard(ctx context.Context, b api.Backend, leases []*adminv1.Lease) {
	list := lastMessagesOf(ctx, b, leases)
	prolong(leases, list)
	name(leases, list)
	markMisplaced(b, leases)
}

// lastMessagesOf returns the messages that say more about the leases than the state does.
func lastMessagesOf(ctx context.Context, b api.Backend, leases []*adminv1.Lease) (list []*api.LastMessage) {
	q := lastseen.Query{Renewals: true, Brief: true}
	for _, l := range leases {
		if l.GetClient() == "" {
			continue
		}
		client, _ := lease.ParseKey(l.GetClient()) // leaseOf has written both texts.
		hardware, _ := hex.DecodeString(strings.ReplaceAll(l.GetHardwareAddress(), ":", ""))
		q.Holders = append(q.Holders, lastseen.Holder{Client: client, Hardware: string(hardware)})
	}
	if len(q.Holders) > 0 {
		list, _ = api.AskLastMessages(ctx, b, &q)
	}
	return list
}

// name sets the names of the leases' devices.
func name(leases []*adminv1.Lease, messages []*api.LastMessage) {
	type sender struct{ client, stored string }
	sent := map[sender]string{}
	for _, m := range messages {
		if name := m.SentName(); name != "" {
			sent[sender{m.Client.String(), m.Hostname}] = name
		}
	}
	for _, l := range leases {
		client, _, _ := strings.Cut(l.GetClient(), "/") // A message comes from the machine, not from an IA.
		l.DeviceName = cmp.Or(l.GetReservationName(), sent[sender{client, l.GetHostname()}], l.GetHostname())
	}
}

// prolong sets the end of each lease from the newest message that has renewed it after its last log entry.
func prolong(leases []*adminv1.Lease, messages []*api.LastMessage) {
	type renewal struct {
		at   time.Time
		told lease.Seconds
	}
	renewals := map[string]renewal{}
	for _, m := range messages {
		for _, l := range m.Leases {
			if l.Time == 0 {
				continue
			}
			if address := lease.FormatUnit(l.Addr, l.Bits); m.Time.After(renewals[address].at) {
				renewals[address] = renewal{m.Time, l.Time}
			}
		}
	}
	for _, l := range leases {
		r, ok := renewals[l.GetAddress()]
		if !ok || !renewable(l) || !r.at.After(l.GetLastTime().AsTime().Add(clockSlack)) {
			continue
		}
		end := r.at.Add(time.Duration(r.told) * time.Second).Truncate(time.Second)
		if booked := l.GetBookedTime(); booked != nil && end.After(booked.AsTime()) {
			end = booked.AsTime()
		}
		l.EndTime = timestamppb.New(end)
	}
}

// lastOfHolder returns the last message of the client of a lease, or nil. It also adds that client's renewals
// to out, which is the same lease.
func (s *Service) lastOfHolder(ctx context.Context, k *leaseSnapshot, out *adminv1.Lease,
) *adminv1.LastMessage {
	l := &k.lease
	list, _ := api.AskLastMessages(ctx, s.Backend, &lastseen.Query{
		Holders: []lastseen.Holder{{Client: l.Client, Hardware: l.CHAddr}},
	})
	prolong([]*adminv1.Lease{out}, list)
	name([]*adminv1.Lease{out}, list)
	return api.LatestMessage(list, l.Addr.Is6()).Describe(k.conf)
}
