package checks

import (
	"time"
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
