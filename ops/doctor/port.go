package doctor

import (
	"slices"
	"strings"

	"port67/server/diag/checks"
	"port67/server/listen/portowner"
)

// daemon is the name of a node's process.
const daemon = "port67d"

// Serves reports whether a node on this machine uses UDP port 67.
func (m *Machine) Serves() bool {
	return slices.ContainsFunc(m.Holders, func(h portowner.Holder) bool {
		return strings.HasPrefix(h.Process, daemon)
	})
}

// occupants describes the processes that use a port.
type occupants struct {
	all, ours  []string
	everywhere []string // other servers that are not bound to specific interfaces
	unknown    bool     // the port is used by a process that doctor is not allowed to inspect
}

func occupantsOf(holders []portowner.Holder) (o occupants) {
	for _, h := range holders {
		switch {
		case strings.HasPrefix(h.Process, daemon):
			o.ours = append(o.ours, h.String())
		case h.Process == portowner.Unknown:
			o.unknown = true
		case h.Interface == "" && len(h.Serves) == 0:
			o.everywhere = append(o.everywhere, h.Process)
		}
		if !slices.Contains(o.all, h.String()) { // A node has a socket for each address.
			o.all = append(o.all, h.String())
		}
	}
	return o
}

// conflict reports another server that listens on all interfaces. Such a server blocks the port for a node,
// or answers the same clients.
func (o *occupants) conflict(port string, r *checks.Report) {
	switch {
	case len(o.everywhere) == 0:
	case len(o.ours) > 0:
		r.Add(checks.Warning,
			"stop that server, or restrict it to its own interface: with dnsmasq, set a single interface= line",
			"UDP port %s is used by %s, and on all interfaces by %s: clients get answers from both", port,
			o.ours[0], strings.Join(o.everywhere, ", "))
	case !o.unknown:
		r.Add(checks.Problem, "stop that server and disable it, or serve from another machine",
			"UDP port %s is used by %s, so port67d cannot use it", port, strings.Join(o.everywhere, ", "))
	}
}

// checkPort checks which processes use the DHCP server ports. Each interface may have its own server, so
// another server is a conflict only if it is not bound to specific interfaces.
func checkPort(f *Facts, r *checks.Report) {
	if f.Machine == nil {
		r.Fine("not checked: no node is expected on this machine")
		return
	}
	if f.servesElsewhere() {
		r.Fine(notOnThisMachine)
		return
	}
	four, six := occupantsOf(f.Machine.Holders), occupantsOf(f.Machine.Holders6)
	port6 := ""
	if f.WantsIPv6() { // A node uses port 547 only on some interfaces, so a free port is not reported.
		if six.conflict(dhcp6.port, r); len(six.all) > 0 {
			port6 = ", and port " + dhcp6.port + " by " + strings.Join(six.all, ", ")
		}
	}
	switch {
	case len(four.everywhere) > 0 && (len(four.ours) > 0 || !four.unknown):
		four.conflict(dhcp4.port, r)
	case len(four.ours) > 0:
		r.Fine("UDP port 67 is used by %s%s", strings.Join(four.all, ", "), port6)
	case four.unknown && f.Status != nil:
		r.Fine("UDP port 67 is in use, and a node answers; run as root to see the process")
	case four.unknown:
		r.Add(checks.Warning,
			"run dhcpctl doctor as root", "UDP port 67 is in use, but only root can see which process uses it")
	case len(four.all) == 0 && len(f.Status.GetUnserved()) > 0:
		i := f.Status.GetUnserved()[0]
		r.Add(checks.Problem, "compare interfaces in the node file with the output of ip link",
			"UDP port 67 is not in use: port67d is running, but cannot serve %s: %s", i.GetName(), i.GetTrouble())
	case len(four.all) > 0:
		r.Add(checks.Problem,
			"start port67d: systemctl start port67; to serve these interfaces too, stop that server "+
				"and disable it first",
			"UDP port 67 is used by %s, but not by a node: port67d can only serve other interfaces",
			strings.Join(four.all, ", "))
	default:
		r.Add(checks.Problem,
			"start port67d: systemctl start port67; if it does not keep running, read its log",
			"UDP port 67 is not in use: no DHCP server runs on this machine")
	}
}
