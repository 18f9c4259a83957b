package metrics

import (
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
)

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
			"alerts. An alarm about a node has a series only on that node. Labels that do not apply are empty.",
			"kind", "severity", "interface", "outcome", "receiver", "zone"),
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
	alarms := c.alarms()
	all, details := map[[3]string]float64{}, map[[6]string]float64{}
	for _, a := range alarms {
		severity := strings.ToLower(strings.TrimPrefix(a.GetSeverity().String(), "ALARM_SEVERITY_"))
		all[[3]string{a.GetKind(), severity, strconv.FormatBool(a.GetMute() != nil)}]++
		if a.GetMute() != nil || !c.concernsNode(a, alarms) {
			continue
		}
		for _, name := range c.interfacesOf(a) {
			details[[6]string{a.GetKind(), severity, name, a.GetOutcome(), a.GetReceiver(), a.GetZone()}]++
		}
	}
	for labels, n := range all {
		c.all.send(to, n, labels[:]...)
	}
	for labels, n := range details {
		c.details.send(to, n, labels[:]...)
	}
}

// concernsNode reports whether a, one of alarms, is about this node or about the whole cluster.
func (c *problems) concernsNode(a *adminv1.Alarm, alarms []*adminv1.Alarm) bool {
	switch a.GetKind() {
	case "foreign_server": // The alarm names only one of the nodes that see the server.
		return true
	case "disks_full":
		return slices.ContainsFunc(alarms, func(disk *adminv1.Alarm) bool {
			return disk.GetKind() == "disk_full" && disk.GetNode() == c.node
		})
	}
	return a.GetNode() == "" || a.GetNode() == c.node
}

// interfacesOf returns the values of the label interface for a: the interfaces on which this node sees a
// foreign server, the interface that it does not serve, or else one empty name.
func (c *problems) interfacesOf(a *adminv1.Alarm) (names []string) {
	if a.GetKind() == "foreign_server" && c.foreign != nil {
		for _, f := range c.foreign() {
			if a.GetSubject() == "DHCP server "+f.Addr.String() {
				names = append(names, f.Interface)
			}
		}
		return names
	}
	if name, ok := strings.CutPrefix(a.GetSubject(), "interface "); ok {
		return []string{strings.TrimSuffix(name, " of "+c.node)}
	}
	return []string{""}
}
