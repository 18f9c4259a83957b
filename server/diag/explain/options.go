package explain

import (
	"fmt"
	"slices"
	"strings"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// RungLine is an address or a pool that was considered. The rungs are the sources of addresses in the order
// of RFC 2131 §4.3.1.
type RungLine struct {
	Rung    string // reserved, own, asked or free
	Where   string // an address or a pool; empty if the rung has no candidate
	Verdict string // taken, passed over, or nothing there
	Why     string
}

// Rungs returns the addresses and pools that were considered. It is empty if the message did not require a
// search for an address.
func (x *Explanation) Rungs() []RungLine {
	search := &x.Trace.Search
	if search.Searches == 0 {
		return nil
	}
	var out []RungLine
	taken := false
	for rung := storage.RungReserved; rung <= storage.RungFree && !taken; rung++ {
		before := len(out)
		for _, s := range search.Steps {
			if s.Rung != rung {
				continue
			}
			line := RungLine{Rung: rungWord(rung), Verdict: "passed over", Why: s.Why}
			switch {
			case s.Pool != nil:
				line.Where, line.Why = s.Pool.Range.String(), s.Why+x.fullness(s.Pool)
			case s.Addr.IsValid():
				line.Where = s.Addr.String()
			}
			if s.Taken {
				line.Verdict, taken = "taken", true
				line.Why = x.whyTaken(rung, s)
			}
			out = append(out, line)
		}
		if len(out) == before {
			why := nothingThere(rung)
			if rung == storage.RungFree && x.Recovery != 0 {
				why = "no free address is assigned while the cluster recovers"
			}
			out = append(out, RungLine{Rung: rungWord(rung), Verdict: "nothing there", Why: why})
		}
	}
	return out
}

func rungWord(r storage.AllocationRule) string {
	switch r {
	case storage.RungReserved:
		return "reserved"
	case storage.RungOwn:
		return "own"
	case storage.RungAsked:
		return "asked"
	case storage.RungFree:
		return "free"
	}
	return "?"
}

// nothingThere explains why allocation rule r had no candidate address.
func nothingThere(r storage.AllocationRule) string {
	switch r {
	case storage.RungReserved:
		return "no address is reserved for the client on this link"
	case storage.RungOwn:
		return "the client has never had an address on this link, or another client has had it since"
	case storage.RungAsked:
		return "the client requests no address, and has no pending offer"
	case storage.RungFree:
		return "the link has no pools"
	}
	return ""
}

// whyTaken explains why an address was chosen.
func (x *Explanation) whyTaken(r storage.AllocationRule, s storage.Step) string {
	switch r {
	case storage.RungReserved:
		return "reserved for the client"
	case storage.RungOwn:
		for i := range x.Leases {
			if x.Leases[i].Addr == s.Addr && x.Leases[i].StatusAt(x.Clock) != lease.Bound {
				return "the client had it before, and no other client has had it since"
			}
		}
		return "the client has it"
	case storage.RungAsked:
		return "it is free, and the client requests it or was offered it"
	case storage.RungFree:
	}
	part := "free, in this node's part"
	if x.Trace.Search.Everywhere {
		part = "free"
	}
	for _, p := range x.Pools {
		if p.Pool.Range.Contains(s.Addr) {
			return part + " of pool " + p.Pool.Range.String() + x.fullness(p.Pool)
		}
	}
	return part
}

// fullness describes the usage of a pool.
func (x *Explanation) fullness(pool *config.CompiledPool) string {
	for _, p := range x.Pools {
		if p.Pool.Range == pool.Range {
			return fmt.Sprintf(" (%d of %d held)", p.Use.Held, p.Use.Size)
		}
	}
	return ""
}

// OptionLine is an option of the reply, or one that is left out of it.
type OptionLine struct {
	Code  uint8
	Name  string
	Value string // in the syntax of the configuration file; empty if the option is not set
	Sent  bool
	// From is the origin of the value: a level of the configuration, or the rule that generates the value.
	From string
	// Why is the reason why the option is not sent.
	Why string
	// NoRoom is true if the reason is the size of the reply.
	NoRoom bool
}

// Options returns each option of the reply with its origin. These are followed by the options that are
// requested or configured but not sent, each with the reason.
func (x *Explanation) Options() []OptionLine {
	if x.Payload == nil || x.Config == nil || !x.Trace.Replied {
		return nil
	}
	m, t := &x.Trace.Message, &x.Trace
	definitions, levels := x.Config.Config.Definitions(), x.levels()
	line := func(code uint8, data []byte) OptionLine {
		o := config.Option{Code: code, Data: data}
		if t.Effective != nil {
			for _, set := range t.Effective.Options {
				if set.Code == code {
					o.Space = set.Space
				}
			}
		}
		return OptionLine{
			Code: code, Name: definitions.Name(code), Value: config.FormatValue(definitions, o),
			From: x.optionFrom(levels, code),
		}
	}
	var out []OptionLine
	have := make(map[uint8]bool)
	for _, o := range m.Options {
		l := line(o.Code, o.Data)
		l.Sent = !slices.Contains(x.Dropped, o.Code)
		if !l.Sent {
			l.NoRoom, l.Why = true, fmt.Sprintf("no room in a datagram of %d octets", m.MaxSize)
		}
		have[o.Code] = true
		out = append(out, l)
	}
	if t.Effective == nil {
		return out
	}
	wanted, asks := x.Query.Wanted()
	leftOut := func(code uint8, data []byte, why string) {
		l := line(code, data)
		l.Why = why
		if data == nil {
			l.Value, l.From = "", ""
		}
		have[code] = true
		out = append(out, l)
	}
	if asks {
		for _, code := range wanted {
			if data, _ := t.Effective.Option(code); !have[code] && code != 0 && code != 255 {
				leftOut(code, data, x.whyNot(levels, code, data != nil))
			}
		}
	}
	for _, o := range t.Effective.Options {
		if !have[o.Code] {
			why := x.whyNot(levels, o.Code, true)
			if !t.Effective.NeverSend[o.Code] && !slices.Contains(wanted, o.Code) {
				why = "set, but the client does not ask for it"
			}
			leftOut(o.Code, o.Data, why)
		}
	}
	return out
}

// whyNot explains why a requested or configured option is not in the reply.
func (x *Explanation) whyNot(levels []config.Level, code uint8, set bool) string {
	if x.Trace.Effective.NeverSend[code] {
		return "never-send in " + config.Origin(levels, func(s *config.Settings) bool {
			return slices.Contains(s.NeverSend, code)
		})
	}
	switch {
	case config.RefusedOption(code) != "":
		return "the server decides whether to send this option; it cannot be configured"
	case x.withholds(code):
		return "asked for, but withheld after a restore"
	case !set && slices.ContainsFunc(x.Trace.Effective.Skipped,
		func(s config.SkippedTemplate) bool { return s.Code == uint16(code) }):
		return "asked for, but its template is skipped"
	case !set:
		return "asked for, but not set"
	}
	return "not for this client or kind of reply"
}

// optionFrom returns the origin of an option's value, whether or not the option is sent.
func (x *Explanation) optionFrom(levels []config.Level, code uint8) string {
	setting := func(word string, set func(*config.Settings) bool) string {
		return word + " (" + config.Origin(levels, set) + ")"
	}
	switch code {
	case opt4.MessageType, opt4.ServerID, opt4.Message, opt4.RapidCommit:
		return "the protocol"
	case opt4.ClientID, opt4.RelayInfo, opt4.SubnetSelection:
		return "copied from the message"
	case opt4.LeaseTime:
		return "lease time"
	case opt4.T1:
		return setting("t1", setsT1)
	case opt4.T2:
		return setting("t2", setsT2)
	}
	if from := config.OptionOrigins(levels, code, x.Trace.Decision.Classes); len(from) > 0 {
		return strings.Join(from, ", ")
	}
	switch code {
	case opt4.SubnetMask, opt4.Broadcast:
		return "the subnet's prefix"
	case opt4.Hostname:
		if x.Trace.Decision.Config.GeneratesNames() {
			return "host name of the reservation, or else ddns.generate"
		}
		return "host name of the reservation"
	case opt4.TFTPServer:
		if x.Trace.Effective != nil && x.Trace.Effective.ServerName == "" {
			return setting("next-server", setsNextServer)
		}
		return setting("server-name", func(s *config.Settings) bool { return s.ServerName != "" })
	case opt4.BootFile:
		return setting("boot-file-name", func(s *config.Settings) bool { return s.BootFile != "" })
	case opt4.MSRoutes:
		return strings.Join(config.OptionOrigins(levels, opt4.Routes, x.Trace.Decision.Classes), ", ")
	case opt4.VendorClass, opt4.VendorOptions, opt4.MachineID:
		return "needed by network boot firmware"
	}
	if x.Trace.Effective == nil {
		return "the settings of the client's link" // The reply is an OFFER without an address.
	}
	return "computed from the message"
}
