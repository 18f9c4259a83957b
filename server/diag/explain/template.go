package explain

import "port67/storage/config"

// skippedLines says why the client does not get templates whose classes match.
func skippedLines(skipped []config.SkippedTemplate) (out []Line) {
	for i := range skipped {
		out = append(out, Line{"template", skipped[i].String()})
	}
	return out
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
