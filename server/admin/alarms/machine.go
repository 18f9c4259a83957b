package alarms

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/alarms/alarmid"
	"port67/server/diag/checks"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/disk/diskspace"
	"port67/storage/membership"
)

const freeRemedy = "free some space, enlarge the disk, or set a smaller history.size in the node file"

const lostFolderRemedy = "do not stop the node. First write a passphrase into the file secret, and run " +
	"dhcpctl backup create port67.backup --passphrase-file secret (without a quorum, add --stale). If the " +
	"folder was moved, move it back. Otherwise, if another node has its folder, replace this node: run " +
	"dhcpctl cluster remove NAME and dhcpctl cluster token there, stop this node, move the rest of its data " +
	"aside, and join with the token. If no node has its folder, stop all nodes, move the rest of their data " +
	"aside, run port67d init --restore port67.backup --passphrase-file secret on one, and let the others " +
	"join. Then run dhcpctl cluster recovery confirm --credentials --labels"

// ownAlarms returns the alarms that only this node can raise. reports describes its unserved clients.
func (ev *Evaluator) ownAlarms(st *membership.Status, reports []unservedReport) raised {
	alarms, self := raised{}, ev.SelfName()
	if ev.ClosedPorts != nil {
		for part, why := range ev.ClosedPorts.List() {
			alarms.add(portClosed.of(part+" on node "+self, &Alarm{
				Subject: part + " on " + self, Text: "the node serves DHCP without it: " + why, Node: self,
			}))
		}
	}
	ev.addUnserved(alarms, reports)
	for _, i := range slices.Concat(ev.BootImpairments(), ev.OmittedOptions()) {
		alarms.add(i.alarm)
	}
	ev.addForeign(alarms, self)
	ev.addDisk(alarms, st, self)
	addLostFolder(alarms, st, self)
	if st.SetAside != "" {
		alarms.add(changesSetAside.of(self, &Alarm{
			Subject: "old data of " + self, Text: "has changes that the cluster lacks since a take-over",
			Details: "on node " + self + ", " + st.SetAside, Node: self,
		}))
	}
	ev.addOutputs(alarms, self)
	x := ev.Describer.Describe()
	ev.addInterfaces(alarms, st, x)
	ev.addCertificates(alarms, x)
	for _, a := range alarms {
		a.SeenBy = []string{self}
	}
	return alarms
}

// addOutputs adds an alarm for each optional output that this node cannot write.
func (ev *Evaluator) addOutputs(alarms raised, self string) {
	all := map[string]error{"history of alarms": ev.Memory.Err()}
	maps.Copy(all, ev.Host.Outputs())
	for name, err := range all {
		if err != nil {
			alarms.add(outputFailing.of(name+" of node "+self, &Alarm{
				Subject: name + " of " + self, Text: "not written: " + err.Error(), Node: self,
			}))
		}
	}
}

// addForeign adds the other DHCP servers whose replies this node has seen. addUnserved adds the servers that
// only clients name.
func (ev *Evaluator) addForeign(alarms raised, self string) {
	for _, f := range ev.foreignServers() {
		a := &Alarm{
			Subject: alarmid.ServerSubject(f.Addr), Node: self,
			Text: "not part of this cluster, and not in known-servers",
		}
		where := fmt.Sprintf("the DHCP server %v (%s) on %s", f.Addr,
			config.FormatHardware([]byte(f.Hardware)), f.Interface)
		switch {
		case f.Known || f.Heard == 0:
		case server.IsStray(f.Heard, f.Named):
			a.Details = "node " + self + " has seen a stray reply from " + where
			alarms.add(strayReply.of(f.Addr.String(), a))
		default:
			a.Details = "node " + self + " sees replies from " + where + ": clients may get unusable addresses from it"
			alarms.add(foreignServer.of(f.Addr.String(), a))
		}
	}
}

// addDisk adds the alarm about this node's disk and, on the leader, about new leases that it refuses.
func (ev *Evaluator) addDisk(alarms raised, st *membership.Status, self string) {
	d := st.Disk
	if low := diskspace.Low(d.Free, d.Total); low || diskspace.Tight(d.Free, d.Total) {
		kind, text := diskLow, "filling up: new clients get no address when most nodes run out of space"
		if low {
			kind, text = diskFull, "nearly full: new clients get no address when most nodes run out of space"
		}
		stopped := func(m membership.Member) bool { return m.Node.ID == st.Self && m.DiskLow }
		if slices.ContainsFunc(st.Members, stopped) {
			text = "too full for new leases: new clients get an address only while most nodes have space"
		}
		details := fmt.Sprintf("the disk with %s of node %s has %d MiB free, %d %%, and is %s",
			filepath.Dir(ev.Memory.Path), self, d.Free>>20, d.Free*100/d.Total, text)
		if d.NoFiles {
			details = "the disk of node " + self + " has no inodes left (df -i), and is " + text
		}
		alarms.add(kind.of(self,
			&Alarm{Subject: "disk space of " + self, Text: text, Details: details, Node: self}))
	}
	if st.DisksFull {
		alarms.add(disksFull.of("", &Alarm{
			Subject: "disks",
			Text:    "new clients get no address, because too few nodes have enough disk space; renewals continue",
		}))
	}
}

// addLostFolder adds the alarm about a data folder that was emptied or moved while this node was running.
func addLostFolder(alarms raised, st *membership.Status, self string) {
	if st.LostFolder == "" {
		return
	}
	const text = "was emptied or moved, so the node loses its data when it stops: create a backup first"
	alarms.add(dataFolderLost.of(self, &Alarm{
		Subject: "data folder of " + self,
		Text:    "it " + text,
		Details: "the data folder " + st.LostFolder + " of node " + self + " " + text,
		Node:    self,
	}))
}

// addInterfaces adds the alarms about the interfaces of this node, which x describes.
func (ev *Evaluator) addInterfaces(alarms raised, st *membership.Status, x *adminv1.ExamineNodeResponse) {
	self := x.GetNodeName()
	var working []*adminv1.ServedInterface
	for _, i := range x.GetInterfaces() {
		if i.GetTrouble() == "" {
			working = append(working, i)
			continue
		}
		alarms.add(interfaceUnserved.of(i.GetName()+" of "+self, &Alarm{
			Subject: alarmid.InterfaceSubject(i.GetName(), self), Node: self,
			Text:    "its clients are not served: " + i.GetTrouble(),
			Details: "node " + self + " does not serve clients on " + i.GetName() + ": " + i.GetTrouble(),
		}))
	}
	allFailed := len(working) == 0 && len(x.GetInterfaces()) > 0
	if st.Revision == 0 || allFailed {
		return
	}
	nodes, subnets := NodesOf(*st), ev.subnetsOf(working)
	faults := checks.NoInterface(x, nodes)
	for _, i := range working {
		faults = append(faults, checks.Interface(self, i, subnets)...)
	}
	faults = append(faults, checks.IPv6(subnets, nodes, x)...)
	a := alarmAbout(alarmid.InterfaceSubject("", self), self, faults)
	if slices.ContainsFunc(faults, func(f checks.Fault) bool { return f.Broken }) {
		alarms.add(interfaceUnserved.of("of node "+self, a))
	} else if len(faults) > 0 {
		alarms.add(interfaceMismatch.of(self, a))
	}
}

// addCertificates adds the alarms about the certificates of this node, which x describes.
func (ev *Evaluator) addCertificates(alarms raised, x *adminv1.ExamineNodeResponse) {
	self := x.GetNodeName()
	if faults := checks.SiteCertificate(x, time.Now()); len(faults) > 0 {
		alarms.add(siteCertificate.of(self, alarmAbout("site certificate of "+self, self, faults)))
	}
	cert, _, err := ev.Identity()
	if err != nil || cert.Leaf == nil {
		return
	}
	end := cert.Leaf.NotAfter
	if faults := checks.NodeCertificate(self, time.Until(end)); len(faults) > 0 {
		a := alarmAbout("certificate of "+self, self, faults)
		a.Text = "expires on " + end.Format(time.DateOnly) + " and was not renewed; the log of the node says why"
		alarms.add(certificateExpires.of(self, a))
	}
}

// alarmAbout returns an alarm with the texts and the remedies of faults. node may be empty.
func alarmAbout(subject, node string, faults []checks.Fault) *Alarm {
	text := strings.Join(humanize.Each(faults, func(f checks.Fault) string { return f.Text }), "; ")
	remedies := slices.Compact(humanize.Each(faults, func(f checks.Fault) string { return f.Remedy }))
	return &Alarm{Subject: subject, Node: node, Text: text, Details: text, Remedy: strings.Join(remedies, "; ")}
}

// subnetsOf returns the subnets that may be on the interfaces, and the first IPv6 subnet with pools.
func (ev *Evaluator) subnetsOf(interfaces []*adminv1.ServedInterface) (out []*checks.Subnet) {
	var own []netip.Addr
	for _, i := range interfaces {
		for _, p := range checks.Prefixes(i) {
			own = append(own, p.Addr())
		}
	}
	six := false
	ev.Cluster.Read(func(v storage.View) {
		for _, s := range v.Config().Subnets() {
			first := !six && s.Prefix.Addr().Is6() && len(s.Pools) > 0
			if s.Delegates || !first && len(s.Interfaces) == 0 && !slices.ContainsFunc(own, s.Prefix.Contains) {
				continue
			}
			sub := &checks.Subnet{
				Prefix: s.Prefix, Interfaces: s.Interfaces, HasClasses: len(s.Classes) > 0, HasPools: len(s.Pools) > 0,
			}
			if s.Link.Name != s.Prefix.String() {
				sub.SharedNetwork = s.Link.Name
			}
			out, six = append(out, sub), six || first
		}
	})
	return out
}

// addDesertedInterfaces adds an alarm for each interface that none of the running nodes serves.
func addDesertedInterfaces(alarms raised, st *membership.Status) {
	var running int
	for i := range st.Members {
		if m := &st.Members[i]; m.Alive && !m.Node.Removed && !m.Node.Witness {
			running++
		}
	}
	count := map[string]int{}
	for _, a := range slices.SortedFunc(maps.Values(alarms), byUrgency) {
		if kindOf(a) != interfaceUnserved {
			continue
		}
		subject := alarmid.InterfaceSubject(alarmid.InterfaceIn(a.GetSubject(), a.GetNode()), "")
		count[subject]++
		if count[subject] == running && st.FailureTolerance >= 0 { // Otherwise others may run.
			alarms.add(linkDeserted.of("its "+subject, &Alarm{
				Subject: subject, Text: "the clients there get no answer from any node", Remedy: a.GetRemedy(),
			}))
		}
	}
}

// siteCertificate returns the value of NodeReport.Site for this node.
func (ev *Evaluator) siteCertificate() *string {
	if ev.Site == nil {
		return nil
	}
	cert, _ := ev.Site()
	if cert == nil {
		return new("")
	}
	names := slices.Concat(cert.Leaf.DNSNames, humanize.Each(cert.Leaf.IPAddresses, net.IP.String))
	return new(fmt.Sprintf("%s\n%x", strings.Join(sortedOnce(names), ", "), sha256.Sum256(cert.Leaf.Raw)))
}

// addSiteDifferences adds an alarm if only some nodes have the site's certificate, or if nodes have different
// certificates for the same names. Nodes may have certificates for different names. sites is by node.
func addSiteDifferences(alarms raised, sites map[string]string) {
	var with, without []string
	var text string
	first := map[string]string{} // the first node, by the names in its certificate
	for _, node := range slices.Sorted(maps.Keys(sites)) {
		if sites[node] == "" {
			without = append(without, node)
			continue
		}
		names, _, _ := strings.Cut(sites[node], "\n")
		with, first[names] = append(with, node), cmp.Or(first[names], node)
		if sites[first[names]] != sites[node] {
			text = first[names] + " and " + node + " have different certificates for " + names
		}
	}
	if len(with) > 0 && len(without) > 0 {
		text = "it is missing on " + humanize.List(without, "and") + ", so browsers accept only " +
			humanize.List(with, "and")
	}
	if text != "" {
		alarms.add(siteCertificatesDiffer.of("", &Alarm{Subject: "site certificate", Text: text}))
	}
}
