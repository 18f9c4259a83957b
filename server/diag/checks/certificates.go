package checks

import (
	"time"

	adminv1 "port67/proto/admin/v1"
)

// checkCertificates reports that the administrator's own certificate expires soon.
func checkCertificates(f *Facts, r *Report) {
	if own := f.OwnCertificate; !own.IsZero() && own.Sub(f.Now) < CertificateLeft {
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

// CertificateLeft is the remaining validity below which a certificate causes a warning. Nodes normally renew
// their certificates much earlier.
const CertificateLeft = 14 * 24 * time.Hour

// renewalRemedy is the remedy for a node that has not renewed its certificate. The node's clock decides when
// it asks, and the leader's clock sets the dates. If either clock is behind, the node logs no error.
const renewalRemedy = "correct the clocks of that node and of the leader, and make sure that there is a " +
	"quorum. The node then renews its certificate within a minute; otherwise see its log"

// NodeCertificate reports that the certificate of a node has expired or expires soon. left is its remaining
// validity.
func NodeCertificate(node string, left time.Duration) []Fault {
	switch {
	case left <= 0:
		return []Fault{broken(renewalRemedy,
			"the certificate of node %s has expired: browsers and dhcpctl refuse to connect to the node", node)}
	case left < CertificateLeft:
		return []Fault{warning(renewalRemedy,
			"the certificate of node %s expires in %d days", node, int(left.Hours()/24))}
	}
	return nil
}

// siteCertificateLeft is like CertificateLeft for the site's own certificate, which may have to be ordered.
// It is below the 30 days at which ACME clients renew by default.
const siteCertificateLeft = 21 * 24 * time.Hour

// SiteCertificate reports problems with the certificate from a node's admin.tls-certificate.
func SiteCertificate(n *adminv1.ExamineNodeResponse, now time.Time) (out []Fault) {
	const remedy = "replace the files in admin.tls-certificate and admin.tls-key; no restart is needed"
	if why := n.GetSiteCertificateTrouble(); why != "" {
		out = append(out, warning(
			"correct the files, and let the user of port67d read them; no restart is needed",
			"node %s cannot load the site's certificate: %s", n.GetNodeName(), why))
	}
	if issuer := n.GetSiteCertificateMissingIssuer(); issuer != "" {
		out = append(out, warning(
			"append that certificate to the file in admin.tls-certificate; no restart is needed",
			"the site's certificate on node %s lacks its intermediate certificate %s: clients may refuse it",
			n.GetNodeName(), issuer))
	}
	switch end := n.GetSiteCertificateExpireTime(); {
	case end == nil:
	case !end.AsTime().After(now):
		out = append(out, broken(remedy,
			"the site's certificate on node %s has expired: browsers refuse the console", n.GetNodeName()))
	case end.AsTime().Sub(now) < siteCertificateLeft:
		out = append(out, warning(remedy, "the site's certificate on node %s expires on %s", n.GetNodeName(),
			end.AsTime().Format(time.DateOnly)))
	}
	return out
}
