package explain

import (
	"port67/server/boot"
	"port67/storage/config"
)

// omissionLines says why the client does not get templates whose classes match, and the settings that a
// restore withholds.
func omissionLines(skipped []config.SkippedTemplate, withholds bool) (out []Line) {
	for i := range skipped {
		out = append(out, Line{"template", skipped[i].String()})
	}
	if withholds {
		out = append(out, Line{"withheld", "any boot file or option that depends on a label, because the " +
			"labels are from a backup: " + boot.OldLabelsRemedy})
	}
	return out
}

// withholds reports whether a restore withholds an option.
func (x *Explanation) withholds(code uint8) bool {
	if x.Trace.Unwithheld == nil {
		return false
	}
	_, configured := x.Trace.Unwithheld.Option(code)
	_, remains := x.Trace.Effective.Option(code)
	return configured && !remains
}

// Machine returns the values of the placeholders in the reply, or nil if there is no reply with settings.
func (x *Explanation) Machine() *config.Machine {
	if x.Trace.Effective == nil {
		return nil
	}
	a := x.Address()
	if !a.IsValid() && !x.Query.CIAddr.IsUnspecified() {
		a = x.Query.CIAddr
	}
	return x.Trace.Decision.Machine(a)
}

// Machine is Explanation.Machine for DHCPv6.
func (x *OfIPv6) Machine() *config.Machine {
	if x.Reply.Type == 0 || x.Decision.Link() == nil {
		return nil
	}
	return x.Decision.Machine(&x.Reply)
}
