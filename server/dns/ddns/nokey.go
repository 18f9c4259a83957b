package ddns

import (
	"fmt"
	"strings"

	"port67/storage/config"
)

// NoKeyText says that the key of z is missing, and how to add it. Kerberos needs the host names of the
// servers, so a zone without these names can only use TSIG.
func NoKeyText(z *config.Zone) string {
	var controllers []string
	for _, s := range z.Servers {
		if s.Name != "" {
			controllers = append(controllers, s.Addr.Addr().String())
		}
	}
	add := "dhcpctl zone key add " + z.Key
	if len(controllers) == 0 {
		return fmt.Sprintf("there is no key %s for %s: add it with %s < FILE", z.Key, z.Name, add)
	}
	return fmt.Sprintf("there is no key %s for %s: for a TSIG key, run %s < FILE; for Active Directory, "+
		"run %s --principal PRINCIPAL --keytab FILE --kdc %s", z.Key, z.Name, add, add,
		strings.Join(controllers, ","))
}
