package change

import (
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"net/netip"
	"reflect"
	"slices"

	"port67/server/dhcp/classify"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/rehearsal"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// optionsRoom is the number of octets for settings and echoed options that fit into every reply.
const optionsRoom = 260

// kindKey is equal for holders that differ only in their identity, their name and their address.
type kindKey struct {
	was, is  *config.CompiledPool
	messages uint64 // a hash of their other fields, and of their classes
	restored lease.Restored
	terms    lease.Terms
	flags    [4]bool
}

// kind holds the result for the holders with one kindKey. Its first two holders are played. If both keep
// their addresses, with the same differences, they stand for the rest. Otherwise an answer depends on the
// client, for example through a placeholder, and all holders of the kind are played.
type kind struct {
	example            string // the name of the first holder in the Tally
	confirmed, refuted bool
	// settings and personal are the lengths in octets of the example's settings, and of its personal options.
	settings, personal int
}

// kinds sorts holders into kinds.
type kinds struct {
	all      map[kindKey]*kind
	views    [2]storage.View
	classes  []*classify.Set
	compiled *classify.Set // Options.Classes
	broken   bool          // a class does not compile
	now      config.Moment
	// trusts is set if the relay agent information of all messages counts as it is.
	trusts bool

	hash     maphash.Hash
	query    dhcp4.Query
	personal int // the length of the personal options of the current holder
}

// newKinds returns nil if every holder must be played, because an answer can depend on the other leases or on
// the single address.
func (r *run) newKinds() *kinds {
	if r.old == nil || r.playsAll || len(r.Messages) == 0 {
		return nil
	}
	k := &kinds{
		all: map[kindKey]*kind{}, views: [2]storage.View{r.old.View(), r.next.View()}, trusts: true,
		now: config.Moment(r.old.Now().Unix()), compiled: r.Classes,
	}
	for _, v := range k.views {
		c := v.Config()
		if c.Quotas != nil || c.ReservesClasses() || c.GeneratesNames() || len(v.Waits().All()) > 0 {
			return nil
		}
		k.trusts = k.trusts && len(c.Config.Relays) == 0 && reflect.ValueOf(c.Config.RelayTrust).IsZero()
	}
	return k
}

// compileClasses sets k.classes at the first call, and reports whether all classes compile. It is slow, and a
// site whose clients are all reserved never needs it.
func (k *kinds) compileClasses() bool {
	if k.classes != nil {
		return !k.broken
	}
	old := k.views[0].Config()
	for _, v := range k.views {
		c := v.Config()
		if c != old && reflect.DeepEqual(classInputs(old), classInputs(c)) {
			break
		}
		set, problems := classify.NewAfter(k.compiled, c)
		k.broken = k.broken || len(problems) > 0
		k.classes = append(k.classes, set)
	}
	return !k.broken
}

// classInputs returns the parts of c that decide about the classes of a message.
func classInputs(c *config.Compiled) []any {
	return []any{c.Named, c.Config.Classes, c.Config.OptionDefinitions, c.Config.OptionSpaces}
}

// repeatAlike is renew for a holder that may be like earlier holders.
func (r *run) repeatAlike(c *client, renewal *rehearsal.Message, starts []rehearsal.Message) bool {
	k := r.kindOf(c, renewal, starts)
	if k == nil || k.refuted {
		return r.renew(c, renewal, starts)
	}
	personal := r.kinds.personal // Longer options could displace a setting from the reply.
	fits := personal == k.personal || k.settings+max(personal, k.personal) <= optionsRoom
	if k.confirmed && fits && r.result.AddLike(r.nameOf(c), k.example) {
		c.device.played, c.device.compared = true, true
		r.result.Holders[c.addr] = nil
		r.affected = append(r.affected, c)
		return true
	}
	r.longest, r.sought = 0, false
	keeps := r.renew(c, renewal, starts)
	switch {
	case !keeps || r.sought:
		k.refuted = true
	case k.example == "":
		k.example, k.settings, k.personal = c.device.name, r.longest, personal
	default:
		k.confirmed = r.result.Alike(c.device.name, k.example)
		k.refuted = !k.confirmed
	}
	return keeps
}

// settingsLen returns the number of octets that the settings of a can take among the options.
func settingsLen(a *rehearsal.Answer) int {
	n := len(a.BootFile) + len(a.ServerName)
	for _, o := range a.Options {
		n += 2 + len(o.Data)
	}
	return n
}

// kindOf returns the kind of a holder, or nil unless it is a device with one DHCPv4 client and one lease.
func (r *run) kindOf(c *client, renewal *rehearsal.Message, starts []rehearsal.Message) *kind {
	k, d := r.kinds, c.device
	if k == nil || c.IsIPv6() || d.further != nil || len(c.others) > 0 || len(d.leases) != 1 {
		return nil
	}
	l, _ := k.views[0].Lease(c.addr)
	if d.leases[0].addr != c.addr || l.Client != c.Client || l.BOOTP || l.Earlier != "" || l.Withheld != 0 ||
		l.Remaining(k.views[0].Clock()) < storage.LeaseTimeMin {
		return nil
	}
	key := kindKey{
		was: ordinaryPool(k.views[0], c, &l), is: ordinaryPool(k.views[1], c, &l), restored: l.Restored,
		terms: l.Terms, flags: [4]bool{l.Firmware, l.Varies, l.Booked == lease.Never, c.Own},
	}
	if key.was == nil || key.is == nil || !k.compileClasses() {
		return nil
	}
	k.hash.Reset()
	k.personal = 0
	k.writeRelayInfo([]byte(l.RelayInfo))
	k.write(renewal, &l)
	for i := range starts {
		k.write(&starts[i], &l)
		if len(k.views[0].Config().Config.Classes)+len(r.Config.Classes) > 0 { // They can test the type.
			request, _ := r.guide.Reboot(&starts[i], l.Addr)
			k.write(&request, &l)
		}
	}
	key.messages = k.hash.Sum64()
	if k.all[key] == nil {
		k.all[key] = new(kind)
	}
	return k.all[key]
}

// ordinaryPool returns the pool of the client's lease l, or nil if anything but the pool decides about it.
func ordinaryPool(v storage.View, c *client, l *lease.Lease) *config.CompiledPool {
	at := spotOf(v.Config(), l.Addr)
	if _, owned := v.OwnerOfAddress(l.Addr); at.pool == nil || owned {
		return nil
	}
	for _, info := range slices.Compact([]string{l.RelayInfo, c.RelayInfo, cmp.Or(c.start, c).RelayInfo}) {
		id := v.Config().IdentityOf(l.Client, l.Hardware(), info, nil)
		if _, reserved := at.sub.Link.ReservationFor(&id); reserved {
			return nil
		}
	}
	return at.pool
}

// write adds a message of the holder of l to the hash, without its personal values.
func (k *kinds) write(m *rehearsal.Message, l *lease.Lease) {
	q, in, h := &k.query, &m.Ingress, &k.hash
	if wire4.ParseInto(q, m.Payload) != nil || q.Type == 0 {
		k.writeValue(0, m.Payload)
		return
	}
	for _, a := range [...]netip.Addr{q.CIAddr, q.GIAddr, in.Src.Addr(), in.Dst, in.Local, m.Assumed.Addr()} {
		if a == l.Addr {
			a = netip.IPv6Loopback() // It stands for the holder's own address.
		}
		maphash.WriteComparable(h, a)
	}
	maphash.WriteComparable(h, [...]int{
		int(q.Type), int(q.HType), int(q.HLen), int(q.Hops), int(q.Secs), int(q.Flags), q.Broken,
	})
	maphash.WriteComparable(h, [...]string{in.Interface, m.Server, string(q.SName), string(q.File)})
	personal := 0
	for _, o := range q.Options.All() {
		common := o.Data
		switch o.Code {
		case opt4.Hostname, opt4.RequestedAddress:
			common = nil
		case opt4.ClientID, opt4.FQDN: // The first octet has the type or the flags.
			common = o.Data[:min(1, len(o.Data))]
		case opt4.RelayInfo:
			common = nil
			k.writeRelayInfo(o.Data)
		}
		k.writeValue(o.Code, common)
		personal += len(o.Data) - len(common)
	}
	k.personal = max(k.personal, personal)
	k.writeClasses(m, l)
}

func (k *kinds) writeValue(code uint8, value []byte) {
	head := [3]byte{code}
	binary.BigEndian.PutUint16(head[1:], uint16(len(value)))
	_, _ = k.hash.Write(head[:]) // A hash returns no error.
	_, _ = k.hash.Write(value)
}

// writeRelayInfo adds relay agent information to the hash, without the circuit ID and the remote ID.
func (k *kinds) writeRelayInfo(info []byte) {
	for k.trusts && len(info) >= 2 && len(info) >= 2+int(info[1]) {
		code, value := info[0], info[2:2+int(info[1])]
		info = info[2+len(value):]
		if code == lease.SubOptionCircuitID || code == lease.SubOptionRemoteID {
			value = nil
		}
		k.writeValue(code, value)
	}
	k.writeValue(opt4.RelayInfo, info)
}

// writeClasses adds the classes of the parsed message m to the hash. Their tests can read personal values.
func (k *kinds) writeClasses(m *rehearsal.Message, l *lease.Lease) {
	if len(k.classes) == 1 && len(k.views[0].Config().Named) == 0 {
		return
	}
	q, in := &k.query, &m.Ingress
	info, sent := q.Options.Get(opt4.RelayInfo)
	if !sent && !q.Relayed() && q.CIAddr == l.Addr {
		info = []byte(l.RelayInfo)
	}
	for _, set := range k.classes {
		names, _ := set.Of(&classify.Packet{
			Type: q.Type.Word(), HType: q.HType, HLen: q.HLen, Hops: q.Hops, XID: q.XID, Secs: q.Secs,
			Flags: q.Flags, CIAddr: q.CIAddr, GIAddr: q.GIAddr, Source: in.Src.Addr(), Target: in.Dst,
			CHAddr: q.Hardware(), Interface: in.Interface, Relayed: q.Relayed(), File: q.File, SName: q.SName,
			RelayInfo: info, Options: &q.Options, Now: k.now,
		}, false)
		maphash.WriteComparable(&k.hash, len(names))
		for _, name := range names {
			k.writeValue(0, []byte(name))
		}
	}
}
