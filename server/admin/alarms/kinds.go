package alarms

import (
	"cmp"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms/alarmid"
	"port67/server/boot"
	"port67/server/listen/ports"
)

// Alarm is a problem that needs an operator's attention.
type Alarm = adminv1.Alarm

// effect is the consequence of a problem for devices. It decides the severity of an alarm
// (design/admin.md#alarms).
type effect uint8

const (
	// stopsAll and stopsSome: devices that the configuration provides for get no address or a wrong address, in
	// the whole cluster or in a part of the network.
	stopsAll effect = iota
	stopsSome
	// losesData: such devices get addresses, but a restart would lose their leases.
	losesData
	// weakens: such devices get addresses, but the service is at risk or incomplete.
	weakens
	// sparesDevices: no such device is affected.
	sparesDevices
)

func (e effect) severity() adminv1.AlarmSeverity {
	switch {
	case e <= losesData:
		return critical
	case e == weakens:
		return warning
	}
	return notice
}

// alarmKind is an index of alarmKinds. Of two alarms that are otherwise equal, the lower kind is more urgent.
type alarmKind uint8

const (
	bothTookOver alarmKind = iota
	oldCluster
	newCluster
	quorumLost
	noLeader
	disksFull
	commitsStalled
	logUnapplied
	noConfiguration
	recovering
	linkDeserted
	subnetFull
	poolFull
	offersLost
	linkUnserved
	foreignServer
	addressShared
	addressesShared
	reservationBlocked
	scriptsWithheld
	dataFolderLost
	changesSetAside
	reservationBooked
	addressesWait
	nodeNotResponding
	nodeTrouble
	callsFail
	interfaceUnserved
	offersUntaken
	devicesStuck
	serviceAddressTaken
	diskFull
	diskLow
	diskSlow
	nodeFar
	arbiterFailing
	noMargin
	nodeDrained
	linkAtRisk
	roomAtRisk
	poolLow
	poolDeclined
	recoveryRunning
	zoneFailing
	sourceStale
	syncStale
	bootFilesMissing
	scriptRefused
	reservationsHomeless
	portClosed
	outputFailing
	backupOverdue
	credentialExpires
	unknownLink
	relayRefused
	noOpenPool
	noPrefixPool
	optionOmitted
	strayReply
	interfaceMismatch
	certificateExpires
	siteCertificate
	siteCertificatesDiffer
	authorityUnfinished
	backupMissing
	receiverFailing
	upgradeUnfinished
	levelTooLow
	unknownKind
)

// alarmKinds has one entry for each alarmKind. effect decides the severity, unless the waiting devices of the
// alarm do (severityFor). area is the check of the doctor that shows the kind, and page is a page of the
// manual. remedy applies unless the source of an alarm knows a more specific remedy. NAME stands for the
// affected object. The table never changes.
var alarmKinds = [...]struct {
	word                      string
	effect                    effect
	area, title, page, remedy string
}{
	bothTookOver: {"both_took_over", stopsAll, "cluster",
		"Both sides have taken over, so node NAME has stopped",
		"operations/emergency.md#no-node-starts",
		"stop both sides, and restore the cluster from the side that had more clients"},
	oldCluster: {"old_cluster", stopsAll, "cluster", "The old cluster is still running",
		"operations/backup.md#the-old-cluster-is-still-running", PredecessorRemedy},
	newCluster: {"new_cluster", stopsAll, "cluster", "Another cluster serves in place of this one",
		"operations/backup.md#the-old-cluster-is-still-running",
		"keep the cluster that has the clients: stop every node of the other, and move its data folder aside"},
	quorumLost: {alarmid.QuorumLost, stopsAll, "cluster", "The quorum is lost",
		"operations/emergency.md#the-quorum-is-lost", "start nodes until a majority is running"},
	noLeader: {"no_leader", stopsAll, "cluster", "The cluster has no leader",
		"operations/emergency.md#all-nodes-run-but-clients-get-no-address",
		"no data is lost: check that the nodes can call each other's peer ports"},
	disksFull: {alarmid.DisksFull, stopsAll, "disk", "New leases are refused, because disks are nearly full",
		"operations/capacity.md#disk", "free some space on the disks of the nodes, or enlarge them"},
	commitsStalled: {"commits_stalled", stopsAll, "cluster", "The cluster stores no new leases",
		"operations/emergency.md#all-nodes-run-but-clients-get-no-address",
		"a leader that cannot commit stops by itself; if this leader does not, restart it and read its log"},
	logUnapplied: {"log_unapplied", stopsAll, "cluster", "Node NAME serves no clients after its restart",
		"operations/emergency.md#the-quorum-is-lost", "start nodes until a majority runs"},
	noConfiguration: {"no_configuration", stopsAll, "cluster", "The cluster has no configuration",
		"operations/configuration.md#previewing-and-applying-a-change", "dhcpctl config apply FILE"},
	recovering: {"recovering", stopsAll, "cluster", "Pools are closed to new devices during a recovery",
		"operations/backup.md#recovery-after-a-restore", "wait until the recovery ends, or end it early"},
	linkDeserted: {"link_deserted", stopsSome, "cluster", "No node serves NAME",
		"operations/relays.md#a-link-that-no-node-serves",
		"start that node, or connect another node to the link"},
	subnetFull: {"subnet_full", weakens, "pools", "Subnet NAME is full",
		"operations/leases.md#a-pool-is-full",
		"free addresses, or enlarge the pool"},
	poolFull: {"pool_full", weakens, "pools", "Pool NAME is full", "operations/leases.md#a-pool-is-full",
		"free addresses, or enlarge the pool"},
	offersLost: {"offers_lost", stopsSome, "clients", "Replies do not reach the devices in NAME",
		"operations/emergency.md#clients-get-no-address", lostRemedy},
	linkUnserved: {"link_unserved", stopsSome, "clients", "Devices in NAME get no address", "outcomes.md",
		"look up the outcome of their messages"},
	foreignServer: {alarmid.ForeignServer, stopsSome, "other servers", "Another DHCP server answers: NAME",
		"operations/conflicts.md#other-dhcp-servers", foreignRemedy},
	addressShared: {"address_shared", weakens, "addresses", "Several machines use NAME",
		"operations/conflicts.md#cloned-machines", "give each machine its own identifier"},
	addressesShared: {"addresses_shared", weakens, "addresses", "Machines share addresses in NAME",
		"operations/conflicts.md#cloned-machines", "give each machine its own identifier"},
	reservationBlocked: {"reservation_blocked", stopsSome, "pools",
		"Another device uses the reserved address NAME", "operations/conflicts.md#addresses-in-use",
		"find the other device"},
	scriptsWithheld: {"scripts_withheld", stopsSome, "reservations", "Boot scripts are withheld after a restore",
		"operations/backup.md#boot-scripts-after-a-restore", boot.OldLabelsRemedy},
	dataFolderLost: {"data_folder_lost", losesData, "cluster", "The data folder of node NAME is gone",
		"operations/emergency.md#a-data-folder-is-gone", lostFolderRemedy},
	changesSetAside: {"changes_set_aside", weakens, "cluster", "Changes from node NAME are lost",
		"operations/emergency.md#after-a-take-over",
		"repeat these changes of the configuration and the reservations, and then delete that folder"},
	reservationBooked: {"reservation_booked", weakens, "reservations",
		"Reserved devices in NAME have other addresses",
		"operations/reservations.md#a-reserved-device-has-another-address",
		"restart the devices when their addresses are free: dhcpctl reservation list says when"},
	addressesWait: {"addresses_wait", weakens, "cluster", "Reserved addresses wait for NAME",
		"operations/power-cut.md#reserved-devices-without-a-quorum",
		"start that node; if it is lost, switch it off and remove it"},
	nodeNotResponding: {alarmid.NodeNotResponding, weakens, "cluster", "Node NAME is not responding",
		"operations/emergency.md#one-node-is-down", "start the node, or check the network between the nodes"},
	nodeTrouble: {"node_trouble", weakens, "cluster", "Node NAME does not serve normally",
		"operations/emergency.md#one-node-is-down", "read the log of the node"},
	callsFail: {"calls_fail", weakens, "cluster", "Some nodes cannot reach node NAME",
		"operations/emergency.md#all-nodes-run-but-clients-get-no-address",
		"repair the connections between the nodes"},
	interfaceUnserved: {alarmid.InterfaceUnserved, weakens, "interfaces", "Interface NAME is not served",
		"operations/relays.md#interfaces-of-the-nodes",
		"compare the key interfaces in the node file with the interfaces of the machine"},
	offersUntaken: {alarmid.OffersUntaken, weakens, "cluster", "The replies of node NAME do not reach devices",
		"operations/emergency.md#clients-get-no-address", lostRemedy},
	devicesStuck: {"devices_stuck", weakens, "clients", "A few devices in NAME keep asking",
		"operations/emergency.md#clients-get-no-address",
		"check the devices in dhcpctl device list --state without-address. If they are sound, " + lostRemedy},
	serviceAddressTaken: {"service_address_taken", weakens, "cluster",
		"The cluster cannot move the service address NAME", "operations/service-address.md",
		"when all nodes run this release, remove the address there; or choose another service-address"},
	diskFull: {alarmid.DiskFull, weakens, "disk", "The disk of node NAME is nearly full",
		"operations/capacity.md#disk", freeRemedy},
	diskLow: {alarmid.DiskLow, weakens, "disk", "The disk of node NAME is filling up",
		"operations/capacity.md#disk", freeRemedy},
	diskSlow: {"disk_slow", weakens, "disk", "The disk of node NAME is slow", "operations/capacity.md#disk",
		"stop other programs that write to the disk"},
	nodeFar: {"node_far", weakens, "cluster", "Node NAME is too far away", "datacentre.md#distance",
		"set peer.round-trip in the node files"},
	arbiterFailing: {"arbiter_failing", weakens, "cluster", "The arbiter does not work for NAME",
		"operations/two-machines.md#the-arbiter-does-not-work", "repair the arbiter"},
	noMargin: {"no_margin", weakens, "cluster", "One more failure stops new leases",
		"datacentre.md#what-the-cluster-survives",
		"start the nodes that are not responding, or add nodes (dhcpctl cluster token), so that there " +
			"are three voters"},
	nodeDrained: {"node_drained", weakens, "cluster", "Node NAME is drained, and few others serve",
		"operations/upgrade.md#patching-or-rebooting-a-host", "dhcpctl node undrain NAME"},
	linkAtRisk: {"link_at_risk", weakens, "cluster", "Too few nodes serve NAME",
		"operations/relays.md#a-link-that-no-node-serves",
		"dhcpctl relay list"},
	roomAtRisk: {"room_at_risk", weakens, "cluster", "The cluster cannot lose room NAME",
		"datacentre.md#two-rooms-and-a-witness",
		"give each room less than half of the votes, for example with a witness at a third location " +
			"(docs/datacentre.md)"},
	// The area is not "pools", because dhcpctl check pools has thresholds of its own.
	poolLow: {"pool_low", weakens, "addresses", "Few addresses are left in NAME",
		"operations/leases.md#a-pool-is-full",
		"enlarge the pool, or shorten the lease time; dhcpctl subnet list estimates when the subnet will be full"},
	poolDeclined: {"pool_declined", weakens, "pools", "Many addresses of pool NAME are declined",
		"operations/conflicts.md#many-declined-addresses",
		"find out why the clients decline (dhcpctl lease list --status declined); when no device uses " +
			"these addresses, free them with dhcpctl lease clear-declined --all --force"},
	recoveryRunning: {"recovery_running", sparesDevices, "cluster",
		"The cluster is recovering after a restore or a take-over", "operations/backup.md#recovery-after-a-restore",
		"no action is needed, because all pools are open and the probes end by themselves. If new clients get no " +
			"address because a router answers pings for a whole pool, run dhcpctl cluster recovery end"},
	zoneFailing: {"zone_failing", weakens, "cluster", "Names are not written to zone NAME",
		"operations/names.md#when-a-name-is-missing", "dhcpctl zone check NAME"},
	sourceStale: {"source_stale", weakens, "cluster", "Reservations do not follow source NAME",
		"operations/inventory.md#following-an-inventory", "dhcpctl source show NAME"},
	syncStale: {"sync_stale", weakens, "cluster", "The cluster does not follow the files on NAME",
		"operations/provisioning.md#the-alarm", syncEndRemedy},
	bootFilesMissing: {alarmid.BootFilesMissing, weakens, "boot files", "Node NAME lacks boot files",
		"operations/netboot.md#files-that-a-node-refuses", "copy the files to boot.folder"},
	scriptRefused: {alarmid.ScriptRefused, weakens, "reservations", "Some machines cannot get a boot script",
		"operations/netboot.md#values-that-a-script-refuses", "correct these reservations, or the script"},
	reservationsHomeless: {"reservation_without_subnet", weakens, "reservations",
		"Some reservations lie in no subnet", "operations/changes.md#removing-a-subnet",
		"configure a subnet for them, or delete them"},
	portClosed: {"port_closed", weakens, "cluster", "The port for NAME cannot be opened",
		"operations/install.md#a-port-is-taken-or-blocked", ports.Remedy + "; the node keeps trying"},
	outputFailing: {"output_failing", weakens, "cluster", "The NAME cannot be written",
		"operations/capacity.md#optional-outputs",
		"free some space, let the user of port67d write there, or correct the node file"},
	backupOverdue: {"backup_overdue", weakens, "backups", "Backups have stopped",
		"operations/backup.md#scheduled-backups",
		"check the job that runs dhcpctl backup create: systemctl status port67-backup.service"},
	credentialExpires: {"credential_expires", weakens, "certificates", "The NAME must be replaced",
		"operations/access.md#expiry", "create accounts for the users of admin.crt, then mute this alarm"},
	unknownLink: {"unknown_link", sparesDevices, "clients", "No subnet for the devices behind NAME",
		"operations/changes.md#adding-a-vlan-or-subnet", "add a subnet for the link"},
	relayRefused: {"relay_refused", sparesDevices, "clients", "Relay agent NAME is not accepted",
		"operations/relays.md#trusted-agents", "add the relay agent to relays or relay-trust"},
	noOpenPool: {"no_open_pool", sparesDevices, "clients", "No pool in NAME is open to some devices",
		"operations/classes.md#guards", "correct the classes, or reserve an address"},
	noPrefixPool: {"no_prefix_pool", sparesDevices, "clients", "Devices in NAME ask for a delegated prefix",
		"operations/ipv6.md#prefix-delegation", "add a prefix pool if routers should get prefixes"},
	optionOmitted: {"option_omitted", sparesDevices, "clients", "An option does not fit into replies: NAME",
		"options.md", OmissionRemedy},
	strayReply: {"stray_reply", sparesDevices, "other servers",
		"A single reply came from the DHCP server NAME", "operations/conflicts.md#other-dhcp-servers",
		"if you do not know the server, locate it on the switches by its hardware address; if it is " +
			"legitimate, add it to known-servers"},
	interfaceMismatch: {"interface_mismatch", sparesDevices, "interfaces",
		"The interfaces of node NAME do not match the subnets",
		"operations/relays.md#interfaces-of-the-nodes",
		"compare the addresses of the node with the subnets"},
	certificateExpires: {alarmid.CertificateExpires, sparesDevices, "certificates",
		"The certificate of node NAME expires soon", "security.md#a-nodes-certificate-expires",
		"read the log of the node, and check the system clocks of the node and the leader"},
	siteCertificate: {"site_certificate", sparesDevices, "certificates",
		"The site's certificate on node NAME needs attention", "operations/console.md#your-sites-certificate",
		"replace the files in admin.tls-certificate and admin.tls-key"},
	siteCertificatesDiffer: {"site_certificates_differ", sparesDevices, "certificates",
		"The nodes differ in the site's certificate", "operations/console.md#your-sites-certificate",
		"set admin.tls-certificate and admin.tls-key in each node file, and renew the files on all " +
			"nodes together"},
	authorityUnfinished: {"authority_unfinished", sparesDevices, "certificates",
		"The old certificate authority is still trusted", "security.md#replacing-the-authority",
		"dhcpctl cluster authority retire"},
	backupMissing: {"backup_missing", sparesDevices, "backups", "The cluster has no regular backups",
		"operations/backup.md#scheduled-backups", "dhcpctl backup schedule"},
	receiverFailing: {"receiver_failing", sparesDevices, "cluster", "Receiver NAME gets no events",
		"operations/events.md#sending-events-to-other-systems", "dhcpctl receiver test NAME"},
	upgradeUnfinished: {"upgrade_unfinished", sparesDevices, "versions", "An upgrade is not finished",
		"operations/upgrade.md#upgrading-to-a-new-release", "dhcpctl cluster upgrade status"},
	levelTooLow: {"level_too_low", sparesDevices, "cluster",
		"Rooms and witnesses need a higher feature level",
		"operations/upgrade.md#upgrading-to-a-new-release",
		"when all nodes run this release, run dhcpctl cluster upgrade finalize"},
	unknownKind: {"unknown", weakens, "cluster", "NAME", "alarms.md", "dhcpctl doctor shows the remedy"},
}

// of completes a with the facts of the kind, for the named object. It returns a.
func (k alarmKind) of(name string, a *Alarm) *Alarm {
	e := &alarmKinds[k]
	a.Kind, a.Title, a.Area, a.Page = e.word, strings.Replace(e.title, "NAME", name, 1), e.area, e.page
	a.Severity = e.effect.severity()
	a.Remedy = cmp.Or(a.GetRemedy(), strings.Replace(e.remedy, "NAME", name, 1))
	return a
}

// kindOf returns the kind of a. A later release may send a kind that is unknown here.
func kindOf(a *Alarm) (k alarmKind) {
	for k < unknownKind && alarmKinds[k].word != a.GetKind() {
		k++
	}
	return k
}

// counted returns n as the number of affected devices. Devices are counted only when they ask, so 0 means
// that the number is unknown.
func counted(n int) *uint32 {
	if n <= 0 {
		return nil
	}
	return new(uint32(n))
}
