package findings

import "time"

// certificateLeft is the remaining validity below which a certificate causes a warning. Nodes normally renew
// their certificates much earlier.
const certificateLeft = 14 * 24 * time.Hour

// renewalRemedy is the remedy for a node that has not renewed its certificate. The node's clock decides when
// it asks, and the leader's clock sets the dates. If either clock is behind, the node logs no error.
const renewalRemedy = "correct the clocks of that node and of the leader, and make sure that there is a " +
	"quorum. The node then renews its certificate within a minute; otherwise see its log"

// checkCertificates reports certificates that have expired or expire soon.
func checkCertificates(f *Facts, r *Report) {
	for _, n := range f.Nodes {
		end := n.GetCertificateExpireTime()
		if end == nil {
			continue
		}
		switch left := end.AsTime().Sub(f.Now); {
		case left <= 0:
			r.Add(Problem, renewalRemedy,
				"the certificate of node %s has expired: browsers and dhcpctl refuse to connect to the node",
				n.GetNodeName())
		case left < certificateLeft:
			r.Add(Warning, renewalRemedy, "the certificate of node %s expires in %d days",
				n.GetNodeName(), int(left.Hours()/24))
		}
	}
	if own := f.OwnCertificate; !own.IsZero() && own.Sub(f.Now) < certificateLeft {
		r.Add(Warning,
			"create a new certificate with dhcpctl user certificate NAME --out NEW, then use NEW.crt and NEW.key. "+
				"NAME is your account; admin.crt has no account, so if you use it, first run dhcpctl user add NAME "+
				"--role administrator --no-password. On the machine of a node, root needs no certificate",
			"your own certificate expires on %v", own.Format(time.DateOnly))
	}
	if len(f.Nodes) == 0 {
		r.Fine("not checked: no node could be queried")
	}
	r.Fine("%d checked, none expires soon", len(f.Nodes))
}
