package leasequery

import (
	"encoding/binary"
	"net/netip"

	"port67/server/dhcp"
	"port67/server/dhcp4"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// The address states that are reported to requesters (RFC 6926 §6.2.7).
const (
	stateAvailable = 1
	stateActive    = 2
	stateExpired   = 3
	stateReleased  = 4
	stateAbandoned = 5
)

// leaseReport holds the data that is reported for one address.
type leaseReport struct {
	lease.Lease
	at    Moment
	known bool // a current or past lease exists
	// related lists the client's other addresses, most recently used first.
	related []netip.Addr
	config  *config.Compiled
}

// active reports whether a client may hold the address now. That is true until the booking ends, unless the
// client has released the address, because renewals within the booking need not go through the log
// (docs/safety.md §3).
func (f *leaseReport) active() bool { return f.known && f.StatusAt(f.at.Cluster) == lease.Bound }

// state returns the state of the address and the time at which it began.
func (f *leaseReport) state() (code uint8, since lease.Instant) {
	now := f.at.Cluster
	status := f.StatusAt(now)
	switch {
	case !f.known || status == lease.Offered:
		return stateAvailable, f.Last
	case status == lease.Bound:
		return stateActive, f.Start
	case status == lease.Released:
		return stateReleased, f.Last
	case status == lease.Declined:
		return stateAbandoned, f.Last
	case now < f.FreeFrom():
		return stateExpired, f.Booked
	}
	return stateAvailable, f.FreeFrom()
}

// changed returns the time of the address's last change, whether caused by the log or by the passage of time.
func (f *leaseReport) changed() lease.Instant {
	_, since := f.state()
	return max(since, f.Last)
}

// builder collects the options of one message in order.
type builder struct {
	report *leaseReport
	list   []dhcp4.ReplyOption
	have   [256]bool
}

func (b *builder) put(code uint8, rank uint16, data []byte) {
	if data != nil && !b.have[code] {
		b.have[code] = true
		b.list = append(b.list, dhcp4.ReplyOption{Code: code, Rank: rank, Data: data})
	}
}

// wanted appends the requested options. Their rank follows the order of the list, and the lease time is kept
// even if space is short.
func (b *builder) wanted(list []byte) {
	for i, code := range list {
		rank := uint16(i) + 1
		if code == opt4.LeaseTime {
			rank = dhcp4.RankKeep
		}
		b.put(code, rank, b.value(code))
	}
}

// value returns the value of an option for the address, or nil to omit the option.
func (b *builder) value(code uint8) []byte {
	f := b.report
	switch code {
	case opt4.BaseTime:
		return number(uint64(f.at.Unix))
	case opt4.StateStart:
		if _, since := f.state(); f.known {
			return span(since, f.at.Cluster)
		}
	case opt4.State:
		state, _ := f.state()
		return []byte{state}
	case opt4.DataSource:
		return []byte{0} // All nodes share one state, so no data is remote.
	case opt4.LastTransaction:
		if f.known {
			return span(f.Last, f.at.Cluster)
		}
	case opt4.LeaseTime, opt4.T1, opt4.T2:
		return b.remaining(code)
	case opt4.ClientID:
		if _, _, hardware := f.Client.Hardware(); f.known && !hardware {
			return f.Client.Identifier()
		}
	case opt4.RelayInfo:
		if f.RelayInfo != "" {
			return []byte(f.RelayInfo)
		}
	case opt4.AssociatedIP:
		return addresses(f.related)
	default:
		return b.configured(code)
	}
	return nil
}

// remaining returns the time left until the end of the lease, T1 or T2, or nil if that time has passed
// (RFC 4388 §6.4.2). T1 and T2 count from the client's last message in the log.
func (b *builder) remaining(code uint8) []byte {
	f := b.report
	if !f.active() {
		return nil
	}
	left := f.at.Cluster.Until(f.Booked)
	if code == opt4.LeaseTime {
		return number(uint64(left))
	}
	e := b.effective()
	if e == nil || left == lease.Infinite {
		return nil
	}
	t1, t2 := dhcp.Timers(f.AckedTime, e, dhcp.ShareOf(f.Client, e.TimerSpread))
	timer := t1
	if code == opt4.T2 {
		timer = t2
	}
	if until := f.at.Cluster.Until(f.Last.Add(timer)); timer != 0 && until > 0 {
		return number(uint64(until))
	}
	return nil
}

// effective returns the settings for the client at the address, or nil if no subnet contains the address any
// more. Classes that depend on the client's message are unknown here, so only its reservation is considered.
func (b *builder) effective() *config.Effective {
	f := b.report
	s, ok := f.config.SubnetOf(f.Addr)
	if !ok {
		return nil
	}
	holder := f.config.Holder(&f.Lease)
	r, known := s.Link.ReservationFor(&holder)
	class := config.Unknown
	if known {
		class = config.Known
	}
	pool, _ := s.PoolOf(f.Addr)
	classes := f.config.AppendLabels([]string{class}, r)
	return f.config.Fill(f.config.EffectiveFor(s, pool, r, classes), classes, &config.Machine{
		Address: f.Addr, HType: f.Lease.HType, Hardware: f.Lease.CHAddr, Key: f.Lease.Client, Reservation: r,
	}, false)
}

// configured returns, from the configuration, the value of an option that the client has been sent. It omits
// the codes that have their own meaning in leasequery, although a site may send them to its clients.
func (b *builder) configured(code uint8) []byte {
	f := b.report
	switch code {
	case opt4.Pad, opt4.RequestedAddress, opt4.Overload, opt4.MessageType, opt4.ServerID, opt4.ParameterList,
		opt4.MaxSize, opt4.RapidCommit, opt4.SubnetSelection, opt4.Status, opt4.QueryStart, opt4.QueryEnd,
		opt4.VPN, opt4.End:
		return nil
	}
	e := b.effective()
	if e == nil || !f.active() || e.NeverSend[code] {
		return nil
	}
	if data, ok := e.Option(code); ok {
		return data
	}
	s, _ := f.config.SubnetOf(f.Addr)
	mask := ^uint32(0) << (32 - s.Prefix.Bits())
	switch code {
	case opt4.SubnetMask:
		return binary.BigEndian.AppendUint32(nil, mask)
	case opt4.Broadcast:
		if first := s.Prefix.Addr().As4(); s.Prefix.Bits() < 31 {
			return binary.BigEndian.AppendUint32(nil, binary.BigEndian.Uint32(first[:])|^mask)
		}
	case opt4.Hostname:
		if f.Hostname != "" {
			return []byte(f.Hostname)
		}
	}
	return nil
}

// number encodes n as four octets, and caps it at the maximum value.
func number(n uint64) []byte { return binary.BigEndian.AppendUint32(nil, uint32(min(n, 1<<32-1))) }

// span returns the seconds from then to now.
func span(then, now lease.Instant) []byte { return number(uint64(max(0, now-then))) }

// addresses encodes a list of addresses, or returns nil if the list is empty.
func addresses(list []netip.Addr) []byte {
	var out []byte
	for _, a := range list {
		out = append(out, a.AsSlice()...)
	}
	return out
}

// client adds the hardware address and client identifier of the lease to m.
func (b *builder) client(m *dhcp4.Message) {
	m.HType, m.HLen = b.report.HType, uint8(len(b.report.CHAddr))
	copy(m.CHAddr[:], b.report.CHAddr)
	b.put(opt4.ClientID, 1, b.value(opt4.ClientID))
}
