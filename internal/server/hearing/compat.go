package hearing

import (
	"strings"

	"port67/internal/condition"
)

// lostAddress begins the fault of a source whose address has Moved. Nodes before release 0.7.0 read the text.
const lostAddress = "it no longer has the address "

// readTexts completes the report of a node before release 0.7.0, which has only texts for its faults.
func (r *Report) readTexts() {
	for i := range r.Sources {
		s := &r.Sources[i]
		s.Moved = s.Moved || strings.HasPrefix(s.Fault, lostAddress)
		s.Gateway = s.Gateway || strings.HasSuffix(s.Fault, condition.GatewayText)
		if s.Fault == condition.BypassedText {
			s.Bypassed = true
			s.Measured = false
			s.Fault = ""
		}
	}
}
