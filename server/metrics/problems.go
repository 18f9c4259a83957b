package metrics

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/alarms/alarmid"
)

// subjectsMax is the maximum number of alarms of one kind and severity that have their subject as a label.
// Later alarms share otherSubjects.
const subjectsMax, otherSubjects = 32, "others"

// problems collects the active alarms. Its sources may be nil.
type problems struct {
	node    string
	alarms  func() []*adminv1.Alarm
	foreign func() []server.ForeignServer

	all, details gauge
}

func newProblems(o *Options) prometheus.Collector {
	return &problems{
		node: o.Node, alarms: o.Problems, foreign: o.Foreign,
		all: newGauge("problems", "Active alarms of the whole cluster as this node knows them, as in dhcpctl "+
			"alarm list. Only the kinds that occur have a series. muted is true or false.",
			"kind", "severity", "muted"),
		details: newGauge("problem_details", "Active alarms that are not muted, with the labels for their "+
			"alerts. If the alert names one node as its instance, only that node has the series. Labels that "+
			"do not apply are empty. After 32 alarms of one kind and severity, the subject is others.",
			"kind", "severity", "interface", "outcome", "receiver", "zone", "subject"),
	}
}

// Describe implements prometheus.Collector.
func (c *problems) Describe(to chan<- *prometheus.Desc) {
	to <- c.all.desc
	to <- c.details.desc
}

// Collect implements prometheus.Collector.
func (c *problems) Collect(to chan<- prometheus.Metric) {
	if c.alarms == nil {
		return
	}
	alarms := slices.SortedFunc(slices.Values(c.alarms()), oldestFirst)
	all, details := map[[3]string]float64{}, map[[7]string]float64{}
	for _, a := range alarms {
		severity := strings.ToLower(strings.TrimPrefix(a.GetSeverity().String(), "ALARM_SEVERITY_"))
		group := [3]string{a.GetKind(), severity, strconv.FormatBool(a.GetMute() != nil)}
		all[group]++
		if a.GetMute() != nil || !c.concernsNode(a, alarms) {
			continue
		}
		subject := a.GetSubject()
		if all[group] > subjectsMax {
			subject = otherSubjects
		}
		for _, name := range c.interfacesOf(a) {
			details[[7]string{a.GetKind(), severity, name, a.GetOutcome(), a.GetReceiver(), a.GetZone(), subject}]++
		}
	}
	for labels, n := range all {
		c.all.send(to, n, labels[:]...)
	}
	for labels, n := range details {
		c.details.send(to, n, labels[:]...)
	}
}

// oldestFirst orders alarms so that a new alarm does not change the labels of the others.
func oldestFirst(a, b *adminv1.Alarm) int {
	return cmp.Or(cmp.Compare(a.GetStartTime().GetSeconds(), b.GetStartTime().GetSeconds()),
		strings.Compare(a.GetSubject(), b.GetSubject()))
}

// concernsNode reports whether this node exports the details of a, one of alarms. All nodes do, because the
// node of an alarm may be down, unless the alert needs the labels of that node's target.
func (c *problems) concernsNode(a *adminv1.Alarm, alarms []*adminv1.Alarm) bool {
	switch a.GetKind() {
	case alarmid.DiskFull, alarmid.DiskLow, alarmid.OffersUntaken, alarmid.InterfaceUnserved,
		alarmid.BootFilesMissing, alarmid.CertificateExpires:
		return a.GetNode() == "" || a.GetNode() == c.node
	case alarmid.DisksFull:
		return slices.ContainsFunc(alarms, func(disk *adminv1.Alarm) bool {
			return disk.GetKind() == alarmid.DiskFull && disk.GetNode() == c.node
		})
	}
	return true
}

// interfacesOf returns the values of the label interface for a: the interfaces on which this node sees a
// foreign server, the interface that it does not serve, or else one empty name.
func (c *problems) interfacesOf(a *adminv1.Alarm) (names []string) {
	if a.GetKind() == alarmid.ForeignServer && c.foreign != nil {
		for _, f := range c.foreign() {
			if a.GetSubject() == alarmid.ServerSubject(f.Addr) {
				names = append(names, f.Interface)
			}
		}
		return names
	}
	return []string{alarmid.InterfaceIn(a.GetSubject(), a.GetNode())}
}
