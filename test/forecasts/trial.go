package forecasts

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"port67/ops/capture"
	"port67/ops/importer"
	"port67/ops/importer/isc"
	"port67/ops/rehearse"
	"port67/server/dhcp"
	"port67/server/dhcp/classify"
	"port67/server/diag/lastseen"
	"port67/server/rehearsal"
	"port67/server/rehearsal/change"
	"port67/storage"
	"port67/storage/lease"
)

// Score adds up the results of trials.
type Score struct {
	Sites, Devices int
	// Noticed devices have really lost an address or got other settings. Unchecked is the part of them that the
	// forecast has counted as not checked.
	Noticed, Unchecked int
	// FalseAlarms are devices that the forecast names, but that have noticed nothing.
	FalseAlarms int
	// Crowded devices have found their pool full, because the restarts of the others had taken its addresses.
	Crowded int
	// Optimistic describes each device that has noticed more than the forecast says.
	Optimistic []string
}

// String returns the numbers in one line.
func (sc *Score) String() string {
	return fmt.Sprintf("%d sites with %d devices: %d noticed the change (%d of them counted as not checked), "+
		"%d forecasts too optimistic, %d false alarms, %d crowded out by restarts",
		sc.Sites, sc.Devices, sc.Noticed, sc.Unchecked, len(sc.Optimistic), sc.FalseAlarms, sc.Crowded)
}

// Old is the server of a site before the change.
type Old interface {
	Server
	Now() time.Time
	// Pass lets time pass, if the server's time is virtual.
	Pass(time.Duration)
	// Leases returns the lease file of ISC dhcpd.
	Leases() []byte
}

// past starts the devices and lets them renew. record is called when the recording begins.
func (s *site) past(to Server, pass func(time.Duration), record func()) {
	for _, d := range s.devices {
		if d.seen != seenStarting {
			d.start(to, true)
		}
	}
	pass(time.Minute)
	record()
	for _, d := range s.devices {
		if d.seen == seenStarting {
			d.start(to, true)
		}
	}
	pass(20 * time.Minute)
	for _, d := range s.devices {
		if d.seen == seenRenewing || d.seen == seenStarting && d.n%4 > 0 {
			d.renew(to)
		}
	}
	pass(5 * time.Minute)
}

// life holds the ACKs of a device: for its renewal, for the restart of its firmware and its system, and for
// a later start.
type life struct{ renewed, firmware, system, later ack }

// future returns the lives of copies of the devices. Only firmware that was recorded boots, because no
// forecast can know the other.
func (s *site) future(to Server) []life {
	lives, devices := make([]life, len(s.devices)), make([]device, len(s.devices))
	for i, d := range s.devices {
		devices[i] = *d
		lives[i].renewed = devices[i].renew(to)
	}
	for i := range slices.Backward(devices) {
		lives[i].firmware, lives[i].system = devices[i].start(to, devices[i].seen == seenStarting)
	}
	for i := range devices {
		devices[i].reboots = false // A remembered address would last until the end of its booking.
		_, lives[i].later = devices[i].start(to, false)
	}
	return lives
}

// forecast holds the result of a rehearsal.
type forecast struct {
	*rehearsal.Tally
	unchecked int
}

// names reports whether the forecast says that a device notices something, and that it loses its address.
func (f forecast) names(d *device) (notices, loses bool) {
	groups, _ := f.Groups()
	for _, g := range groups {
		if slices.Contains(g.Clients, d.name()) {
			notices = true
			loses = loses || g.What == rehearsal.WhatAddress || g.What == rehearsal.WhatAnswer ||
				g.What == rehearsal.WhatOmitted || g.What == rehearsal.WhatStart
		}
	}
	return notices, loses
}

// differs reports whether a device gets something else in is than in was, and whether it loses its address.
// Any address will do for firmware, and for a system that would not have kept its own.
func (d *device) differs(was, is *life) (notices, loses bool) {
	for i, p := range [][2]ack{
		{was.firmware, is.firmware}, {was.renewed, is.renewed}, {was.system, is.system}, {was.later, is.later},
	} {
		loses = loses || p[0].addr.IsValid() && !p[1].addr.IsValid() ||
			i > 0 && d.addr.IsValid() && p[0].addr == d.addr && p[1].addr != d.addr
		notices = notices || p[0].settings != p[1].settings && d.seen != seenNever && p[0].addr.IsValid()
	}
	return notices || loses, loses
}

// judge compares the forecast with the lives without and with the change.
func (sc *Score) judge(s *site, title string, f forecast, was, is []life, exhausted map[byte]bool) {
	sc.Sites++
	for i, d := range s.devices {
		sc.Devices++
		notices, loses := d.differs(&was[i], &is[i])
		warned, warnedOfLoss := f.names(d)
		if notices {
			sc.Noticed++
		}
		holds := d.addr.IsValid() && is[i].later.addr == d.addr && is[i].system.addr == d.addr
		switch {
		case warned && !notices && d.addr.IsValid():
			sc.FalseAlarms++
		case !notices, warnedOfLoss, warned && !loses:
		case d.seen == seenNever && !d.addr.IsValid(): // Nothing is known of the device.
		case d.seen == seenNever && f.unchecked > 0:
			f.unchecked--
			sc.Unchecked++
		case exhausted[d.n] && (holds || !d.addr.IsValid()):
			sc.Crowded++
		default:
			sc.Optimistic = append(sc.Optimistic, fmt.Sprintf("%s: %s\ndevice  %v\nwithout %v\nwith    %v",
				title, f.Headline(), d, was[i].words(), is[i].words()))
		}
	}
}

func (l *life) words() (s string) {
	for _, a := range []ack{l.renewed, l.firmware, l.system, l.later} {
		s += fmt.Sprint(a.addr, a.settings, "; ")
	}
	return s
}

// node returns a node that serves the site.
func (s *site) node() (*node, error) {
	c, err := decode(s.yaml())
	if err != nil {
		return nil, err
	}
	return newNode(c, time.Unix(1_800_000_000, 0))
}

// running returns a site whose devices have started and renewed with a node.
func running(seed uint64) (*site, *node, error) {
	s := generate(seed, false, true)
	n, err := s.node()
	if err == nil {
		s.past(n, n.Pass, n.restart)
	}
	return s, n, err
}

// Edit tries the forecast of config diff for the site of a seed.
func (sc *Score) Edit(seed uint64) error {
	s, unedited, err := running(seed)
	if err != nil {
		return err
	}
	was := s.future(unedited)
	s, n, err := running(seed)
	if err != nil {
		return err
	}
	title := fmt.Sprintf("seed %d: %q", seed, s.edit())
	o := change.Options{State: n.State.Freeze(), At: n.Now(), Now: n.Now()}
	o.Continue = func() bool { return true }
	if o.Config, err = decode(s.yaml()); err != nil {
		return err
	}
	own := seed%3 > 0 // Otherwise another node makes the forecast.
	if own {
		o.Served = []dhcp.Ingress{ownInterface()}
	}
	for _, m := range n.seen.Find(&lastseen.Query{All: true}) {
		o.Messages = append(o.Messages, change.Message{Message: &m, Own: own})
	}
	r, err := change.Rehearse(o)
	if err = errors.Join(err, n.configure(o.Config)); err != nil {
		return err
	}
	f := forecast{&r.Tally, r.Unchecked - r.Unheard}
	sc.judge(s, title, f, was, s.future(n), n.exhausted)
	return nil
}

// recorder passes messages to the old server, and captures them while it is on.
type recorder struct {
	Old
	on       bool
	captured []capture.Datagram
}

// Exchange implements Server.
func (r *recorder) Exchange(payload []byte, src netip.Addr) []byte {
	answer := r.Old.Exchange(payload, src)
	from, to := netip.AddrPortFrom(src, 67), netip.AddrPortFrom(ownAddr(), 67)
	if src.IsUnspecified() {
		to = netip.MustParseAddrPort("255.255.255.255:67")
	}
	if r.on {
		r.captured = append(r.captured, capture.Datagram{Time: r.Now(), Src: from, Dst: to, Payload: payload})
	}
	if r.on && answer != nil {
		r.captured = append(r.captured, capture.Datagram{Time: r.Now(), Src: to, Dst: from, Payload: answer})
	}
	return answer
}

// Move tries the forecast of rehearse for the site of a seed. start starts ISC dhcpd with a configuration and
// a hosts file. If start is nil, a node stands in for dhcpd.
func (sc *Score) Move(seed uint64, start func(conf, names string) Old) error {
	s := generate(seed, true, start == nil)
	conf, names := s.dhcpd()
	var old recorder
	if start != nil {
		old.Old = start(conf, names)
	} else {
		n, err := s.node()
		if err != nil {
			return err
		}
		old.Old, n.foreign = n, true
	}
	var copied []byte
	s.past(&old, old.Pass, func() { old.on, copied = true, old.Leases() })
	final, now := old.Leases(), old.Now()
	if seed%2 == 0 {
		copied = final
	}
	o, err := optionsOf(conf, copied, now)
	if err != nil {
		return err
	}
	title, next := fmt.Sprintf("seed %d: as imported", seed), o.Imported
	if seed%5 > 0 {
		title = fmt.Sprintf("seed %d: %q", seed, s.edit())
		if next, err = decode(s.yaml()); err != nil {
			return err
		}
		o.Config = next
	}
	r, err := forecastMove(o, old.captured)
	if errors.Is(err, rehearse.ErrNothingCompared) {
		return nil // The command fails, and so promises nothing.
	} else if err != nil {
		return err
	}
	n, err := newNode(next, now)
	if err = errors.Join(err, n.take(final)); err != nil {
		return err
	}
	sc.judge(s, title, forecast{&r.Tally, r.Unjudged}, s.future(old.Old), s.future(n), n.exhausted)
	return nil
}

// optionsOf imports the files of ISC dhcpd.
func optionsOf(conf string, file []byte, now time.Time) (rehearse.Options, error) {
	var leases importer.Leases
	in, err := isc.Import("dhcpd.conf", []byte(conf), nil, classify.Accept)
	if err = errors.Join(err, isc.ReadLeases("dhcpd.leases", bytes.NewReader(file), &leases)); err != nil {
		return rehearse.Options{}, err
	}
	o := rehearse.Options{Imported: in.Config, Leases: leases.All(), Now: now, TellsRemainder: true}
	o.SkipsReserved = true
	o.Sources = rehearse.ReadOmissions(func(string) ([]byte, error) { return []byte(conf), nil }, &in.Report)
	return o, nil
}

func forecastMove(o rehearse.Options, captured []capture.Datagram) (*rehearse.Result, error) {
	m, err := rehearse.New(o)
	for i := 0; i < len(captured) && err == nil; i++ {
		err = m.Add(&captured[i])
	}
	if err != nil {
		return nil, err
	}
	return m.Finish()
}

// take imports a lease file of ISC dhcpd. Leases outside of all subnets are refused.
func (n *node) take(file []byte) error {
	var leases importer.Leases
	err := isc.ReadLeases("dhcpd.leases", bytes.NewReader(file), &leases)
	for _, l := range leases.All() {
		n.Apply(storage.TakeLease{
			Client: storage.Client{Key: l.Key(), HType: 1, CHAddr: string(l.CHAddr), RelayInfo: string(l.RelayInfo)},
			Addr:   l.Addr, Left: l.Left(n.Now().Unix()), AckedTime: lease.Seconds(l.Lifetime),
			Age: l.Age(n.Now().Unix()),
		})
	}
	return err
}

// Faults returns the first forecasts that were too optimistic, or "".
func (sc *Score) Faults() string {
	return strings.Join(sc.Optimistic[:min(len(sc.Optimistic), 12)], "\n\n")
}
