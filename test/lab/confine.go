package lab

import (
	"context"
	"path/filepath"
)

// confineScript runs a command with its own /etc, /var/lib and /run. A network namespace alone does not
// protect the machine: DHCP clients rewrite /etc/resolv.conf, set the host name and keep their leases in
// fixed places.
//
// /etc starts with the files of the machine and /var/lib starts empty; changes to both end with the command.
// /run is the folder $0, where tests can read what the client has stored.
const confineScript = `mkdir -p "$0/dhcpcd" "$0/.etc"
mount -t tmpfs port67 "$0/.etc"
mkdir "$0/.etc/upper" "$0/.etc/work"
mount -t overlay -o "lowerdir=/etc,upperdir=$0/.etc/upper,workdir=$0/.etc/work" port67 /etc
mount -t tmpfs -o mode=755 port67 /var/lib
mkdir /var/lib/dhcp /var/lib/dhcpcd /var/lib/dhcpv6
mount --bind "$0" /run
exec "$@"`

// confined returns the arguments of unshare that run a command under confineScript and with its own host
// name.
func (h *Host) confined(argv []string) []string {
	run := filepath.Join(h.lab.dir, h.Name, "run")
	return append([]string{"--mount", "--uts", "sh", "-ec", confineScript, run}, argv...)
}

// startConfined is StartBackground for DHCP clients: the command cannot change the configuration of the
// machine.
func (h *Host) startConfined(argv ...string) (*Background, error) {
	return h.StartBackground("unshare", h.confined(argv)...)
}

// execConfined is Exec for DHCP clients: the command cannot change the configuration of the machine.
func (h *Host) execConfined(ctx context.Context, argv ...string) (string, error) {
	return h.Exec(ctx, "unshare", h.confined(argv)...)
}
