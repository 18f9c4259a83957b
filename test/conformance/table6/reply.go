package table6

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"
)

// Reply is a datagram from a server.
type Reply struct {
	Message *dhcpv6.Message
	Relays  []*dhcpv6.RelayMessage // the enclosing relay messages, outermost first
	IAs     []ToldIA
	Src     netip.AddrPort
	Dst     netip.AddrPort
}

// IA names an identity association by its option and its IAID.
type IA struct {
	Kind dhcpv6.OptionCode
	ID   uint32
}

// String returns the name of i in the RFC's terms.
func (i IA) String() string {
	if i.Kind == dhcpv6.OptionIAPD {
		return fmt.Sprintf("IA_PD %d", i.ID)
	}
	return fmt.Sprintf("IA_NA %d", i.ID)
}

// ToldIA is an IA in a reply. Times are in seconds.
type ToldIA struct {
	IA
	T1, T2 uint32
	Status iana.StatusCode // Success if the IA has no status
	Leases []ToldLease
}

// ToldLease is an address or a prefix in a ToldIA.
type ToldLease struct {
	Prefix           netip.Prefix
	Preferred, Valid uint32
	Excluded         []byte // option 67, or nil
}

// errUnreadable means that the library cannot parse a reply.
var errUnreadable = errors.New("a reply that cannot be read")

// decode reads a UDP payload.
func decode(b []byte, src, dst netip.AddrPort) (*Reply, error) {
	r := &Reply{Src: src, Dst: dst}
	d, err := dhcpv6.FromBytes(b)
	if err != nil {
		return nil, fmt.Errorf("%w: %x: %w", errUnreadable, b, err)
	}
	for d.IsRelay() {
		r.Relays = append(r.Relays, d.(*dhcpv6.RelayMessage))
		if d, err = dhcpv6.DecapsulateRelay(d); err != nil {
			return nil, fmt.Errorf("a reply to a relay agent without a message: %w", err)
		}
	}
	r.Message = d.(*dhcpv6.Message)
	for _, o := range r.Message.Options.Options {
		if o.Code() == dhcpv6.OptionIANA || o.Code() == dhcpv6.OptionIAPD {
			ia, err := readIA(o.Code(), o.ToBytes())
			if err != nil {
				return nil, err
			}
			r.IAs = append(r.IAs, ia)
		}
	}
	return r, nil
}

// readIA parses the value of option 3 or 25. It does not use the library, which converts lifetimes to
// durations and so does not distinguish infinity.
func readIA(kind dhcpv6.OptionCode, b []byte) (ToldIA, error) {
	number := binary.BigEndian.Uint32
	ia := ToldIA{IA: IA{kind, number(b)}, T1: number(b[4:]), T2: number(b[8:])}
	var inner dhcpv6.Options
	if err := inner.FromBytesWithParser(b[12:], generic); err != nil {
		return ia, err
	}
	for _, o := range inner {
		v := o.ToBytes()
		switch o.Code() {
		case dhcpv6.OptionStatusCode:
			ia.Status = iana.StatusCode(binary.BigEndian.Uint16(v))
		case dhcpv6.OptionIAAddr:
			ia.Leases = append(ia.Leases, ToldLease{
				Prefix:    netip.PrefixFrom(netip.AddrFrom16([16]byte(v)), 128),
				Preferred: number(v[16:]), Valid: number(v[20:]),
			})
		case dhcpv6.OptionIAPrefix:
			l := ToldLease{
				Preferred: number(v), Valid: number(v[4:]),
				Prefix: netip.PrefixFrom(netip.AddrFrom16([16]byte(v[9:])), int(v[8])),
			}
			var more dhcpv6.Options
			if err := more.FromBytesWithParser(v[25:], generic); err != nil {
				return ia, err
			}
			if x := more.GetOne(dhcpv6.OptionPDExclude); x != nil {
				l.Excluded = x.ToBytes()
			}
			ia.Leases = append(ia.Leases, l)
		}
	}
	return ia, nil
}

// generic reads any option as octets.
func generic(code dhcpv6.OptionCode, b []byte) (dhcpv6.Option, error) {
	return &dhcpv6.OptionGeneric{OptionCode: code, OptionData: slices.Clone(b)}, nil
}

// find returns an IA of the reply, and whether the reply contains it.
func (r *Reply) find(ia IA) (ToldIA, bool) {
	i := slices.IndexFunc(r.IAs, func(t ToldIA) bool { return t.IA == ia })
	if i < 0 {
		return ToldIA{}, false
	}
	return r.IAs[i], true
}

// get returns the value of an option, or nil if the option is absent. An option of length 0 is not nil.
func (r *Reply) get(code int) []byte {
	o := r.Message.GetOneOption(dhcpv6.OptionCode(code))
	if o == nil {
		return nil
	}
	return append([]byte{}, o.ToBytes()...)
}

// status returns the status of the whole message, Success if it has none.
func (r *Reply) status() iana.StatusCode {
	if s := r.Message.Options.Status(); s != nil {
		return s.StatusCode
	}
	return iana.StatusSuccess
}

// name returns the name of the message type.
func (r *Reply) name() string {
	if r == nil {
		return "silent"
	}
	name := r.Message.MessageType.String()
	if s := r.status(); s != iana.StatusSuccess {
		return name + " with " + s.String()
	}
	return name
}
