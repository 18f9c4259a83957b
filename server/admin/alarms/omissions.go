package alarms

import (
	"fmt"
	"strconv"

	"port67/server"
	"port67/storage"
)

// OmissionRemedy says what to do about an option that does not fit into a reply.
const OmissionRemedy = "shorten the option, restrict other options to the classes that need them, " +
	"or let the client allow larger replies (option 57)"

// OmittedOptions describes the options that did not fit into replies of this node, one entry per option.
func (ev *Evaluator) OmittedOptions() (out []Impairment) {
	var first []server.Omission
	var replies, links [256]uint64
	for _, o := range ev.DHCP.Omissions() {
		if links[o.Code]++; links[o.Code] == 1 {
			first = append(first, o)
		}
		replies[o.Code] += o.Replies
	}
	for _, o := range first {
		name, where := strconv.Itoa(int(o.Code)), o.Link
		ev.Cluster.Read(func(v storage.View) { name += " (" + v.Config().Config.Definitions().Name(o.Code) + ")" })
		if links[o.Code] > 1 {
			where += fmt.Sprintf(" and %d more", links[o.Code]-1)
		}
		a := optionOmitted.of(name, &Alarm{Subject: "option " + name, Text: "did not fit into replies"})
		i := impaired("option", a)
		i.Text += fmt.Sprintf(" in %s (%d in all), such as the %d octets for %s", where, replies[o.Code], o.Size,
			o.Client)
		a.Details = i.Subject + " " + i.Text
		out = append(out, i)
	}
	return out
}
