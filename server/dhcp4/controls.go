package dhcp4

import (
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/config"
)

// This file decides whose an answer is. It asks the responder for control addresses, which have no known
// user. A router that answers for everybody answers for those too (design/pools.md#whose-answer-it-is).

const (
	// controlsMax is the maximum number of control addresses in the subnet's range of hosts.
	controlsMax = 8
	// The controls are sought among candidatesMax addresses, of which neighboursMax lie next to each other.
	candidatesMax = 1024
	neighboursMax = 16
)

// Verdict is the meaning of a ProbeAnswer.
type Verdict uint8

// The verdicts.
const (
	NotAsked     Verdict = iota
	NoAnswer             // the address is offered
	OwnAnswer            // the client itself has answered, so the address is offered
	RouterAnswer         // a router answers for everybody, so the address is offered
	DeviceAnswer         // another device has answered, so the address is not offered
)

// Inquiries holds the control questions for one message, or for one round of probes in advance. Each
// responder is questioned once. The zero value is ready for use.
type Inquiries struct {
	// Relay is the address of the client's relay agent, if there is one.
	Relay netip.Addr

	all []*Inquiry
	// askedBy holds the inquiry of each of the last Questions.
	askedBy []*Inquiry
}

// Inquiry finds out whether one responder is a device.
type Inquiry struct {
	responder
	template Probe        // a question without its address
	left     []netip.Addr // the controls that have not been asked
	begun    bool
	isDevice bool // a control is silent
	isProxy  bool // the card answers ARP for a control, so it belongs to a router in front of the device
}

// responder is one card, or everything behind the router of a subnet, and the way in which it is questioned.
type responder struct {
	subnet   netip.Prefix
	card, by string
	brief    bool
	// checksCard is true if it matters whether the card is a router's. The default ping has few ARP requests
	// to spare, and needs to know that only if the client has a claim.
	checksCard bool
}

// Open returns the inquiry that the answer to target needs, or nil if it needs none.
func (s *Inquiries) Open(v storage.View, target *Probe, answer *ProbeAnswer) *Inquiry {
	sub, ok := v.Config().SubnetOf(target.Addr)
	if !ok || !answer.InUse || target.isOwn(answer.Hardware) {
		return nil
	}
	card := answer.Hardware
	byPing := answer.By == ByICMP
	who := responder{
		subnet:     sub.Prefix,
		card:       card,
		by:         answer.By,
		brief:      target.Brief,
		checksCard: card != "" && byPing && (target.Claimed || !target.Brief),
	}
	if i := slices.IndexFunc(s.all, func(q *Inquiry) bool { return q.responder == who }); i >= 0 {
		return s.all[i]
	}
	q := &Inquiry{
		responder: who,
		template:  Probe{To: card, ICMP: byPing, ARP: !byPing, Brief: target.Brief, Millis: target.Millis},
		left:      s.controls(v, sub, target.Addr),
	}
	if !target.Brief && card == "" && sub.Prefix.Bits() < 31 { // Unknown devices may have all other addresses.
		q.left = append(q.left, sub.Prefix.Addr())
	}
	q.isDevice = len(q.left) == 0 && card != "" // Without a control, only a card proves something.
	s.all = append(s.all, q)
	return q
}

// controls returns addresses of sub, apart from target, for which the cluster knows no user. They are spread
// over the whole subnet.
func (s *Inquiries) controls(v storage.View, sub *config.CompiledSubnet, target netip.Addr,
) (out []netip.Addr) {
	hosts := ^uint32(0) >> sub.Prefix.Bits()
	step := goldenSection>>sub.Prefix.Bits() | 1
	for i := uint32(1); i <= candidatesMax/neighboursMax && len(out) < controlsMax; i++ {
		for next := range uint32(neighboursMax) { // The neighbours of a lease are more likely to be silent.
			host := (number(target) + i*step + next) & hosts
			a := address(number(target)&^hosts | host)
			isNew := a != target && a != s.Relay && !slices.Contains(out, a)
			if host != 0 && host != hosts && isNew && !hasKnownUser(v, sub, a) {
				out = append(out, a)
				break
			}
		}
	}
	return out
}

func hasKnownUser(v storage.View, sub *config.CompiledSubnet, a netip.Addr) bool {
	l, _ := v.Lease(a)
	_, isReserved := sub.ReservationAt(a)
	_, isNodes := v.OwnerOfAddress(a)
	return l.FreeFrom() > v.Clock() || isReserved || isNodes || a == sub.ServiceAddress ||
		v.Config().NamesHost(a)
}

// Questions returns the next round of control questions, which Hear must follow. It returns none if all
// inquiries are decided. The first round has one control per responder, which suffices at most sites. Each
// question is listed twice in a row, because one packet may be lost.
func (s *Inquiries) Questions() (questions []Probe) {
	s.askedBy = nil
	ask := func(q *Inquiry, p Probe, a netip.Addr) {
		p.Addr = a
		questions = append(questions, p, p)
		s.askedBy = append(s.askedBy, q)
	}
	for _, q := range s.all {
		if q.isDevice || len(q.left) == 0 {
			continue
		}
		n := len(q.left)
		if !q.begun {
			n = 1
		}
		for _, a := range q.left[:n] {
			ask(q, q.template, a)
		}
		if q.checksCard && !q.begun {
			ask(q, Probe{To: q.card, ARP: true, Brief: q.brief, Millis: q.template.Millis}, q.left[0])
		}
		q.left = q.left[n:]
		q.begun = true
	}
	return questions
}

// Hear records the answers to the last Questions. A control that could not be asked counts as silent, so that
// an unchecked answer is believed.
func (s *Inquiries) Hear(questions []Probe, answers []ProbeAnswer) {
	for i, q := range s.askedBy {
		answered := answers[2*i].InUse || answers[2*i+1].InUse
		if q.checksCard && questions[2*i].ARP {
			q.isProxy = answered
		} else if !answered {
			q.isDevice = true
		}
	}
}

// Judge returns the meaning of the answer to target. q is the decided result of Open. Judge removes the card
// from the answer if it is not that of the device.
func (q *Inquiry) Judge(target *Probe, answer *ProbeAnswer) Verdict {
	if q != nil && q.isDevice && q.isProxy {
		answer.Hardware = ""
	}
	switch {
	case !answer.Asked:
		return NotAsked
	case !answer.InUse:
		return NoAnswer
	case target.isOwn(answer.Hardware): // W-013, W-014
		return OwnAnswer
	case q == nil || q.isDevice:
		return DeviceAnswer
	}
	return RouterAnswer
}
