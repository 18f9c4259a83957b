//go:build lab

package lab

import (
	"context"
	"fmt"
	"net/rpc"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// guest is a virtual machine with Debian's kernel, because the kernel of the lab may lack NFS and SMB.
type guest struct {
	t      *testing.T
	addr   string
	user   int // the number of the user port67
	remote *rpc.Client
	// setLink sets the machine's port on the switch up or down.
	setLink func(state string)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startGuests boots three machines on the link of the servers, at 10.67.0.60 and the following addresses.
// files maps paths in the machines to the files that they get.
func startGuests(t *testing.T, l *Lab, files map[string]string) (guests []*guest) {
	ctx := t.Context()
	image := t.TempDir()
	_, err := run(ctx, "env", "CGO_ENABLED=0", "go", "build", "-o", image+"/root/usr/bin/guest", "./guest")
	check(t, err)
	for to, from := range files {
		_, err = run(ctx, "install", "-D", from, filepath.Join(image, "root", to))
		check(t, err)
	}
	_, err = run(ctx, "testdata/guest.sh", image)
	check(t, err)
	h, err := l.AddHost(ctx, "guests", LAN, "")
	check(t, err)
	_, err = h.Exec(ctx, "sh", "-ec", "ip link add br0 up type bridge; ip link set eth0 master br0; "+
		"ip address add 10.67.0.59/16 dev br0; "+
		"for i in 0 1 2; do ip tuntap add tap$i mode tap; ip link set tap$i master br0 up; done")
	check(t, err)
	for i := range 3 {
		g := &guest{t: t, addr: fmt.Sprintf("10.67.0.6%d", i), user: 990 + i}
		g.setLink = func(state string) {
			_, err := h.Exec(ctx, "ip", "link", "set", fmt.Sprint("tap", i), state)
			check(t, err)
		}
		args := strings.Fields(fmt.Sprintf("-accel tcg -m 768 -nodefaults -display none -serial stdio -no-reboot "+
			"-netdev tap,id=n,ifname=tap%d,script=no,downscript=no -kernel %s/kernel -initrd %[2]s/initrd "+
			"-device virtio-net-pci,netdev=n,romfile=,mac=02:67:00:00:00:6%[1]d -append", i, image))
		machine, err := h.StartBackground("qemu-system-x86_64", append(args,
			"console=ttyS0 quiet panic=-1 no_timer_check mitigations=off cryptomgr.notests address="+g.addr)...)
		check(t, err)
		t.Cleanup(func() {
			machine.Kill()
			if t.Failed() {
				t.Logf("the console of %s:\n%s", g.addr, machine.Output())
			}
		})
		guests = append(guests, g)
	}
	for _, g := range guests {
		check(t, Poll(ctx, g.addr+" boots", 4*time.Minute, func(context.Context) error {
			return h.In(func() (err error) {
				g.remote, err = rpc.Dial("tcp", g.addr+":6767")
				return err
			})
		}))
		t.Cleanup(func() { _ = g.remote.Close() })
	}
	return guests
}

// try runs a shell script as root.
func (g *guest) try(script string) (out string, err error) {
	err = g.remote.Call("Guest.Shell", "umask 022; "+script, &out)
	return out, err
}

// types runs a shell script that must succeed.
func (g *guest) types(script string) string {
	g.t.Helper()
	out, err := g.try(script)
	check(g.t, err)
	return out
}

// guestFolder is an arbiter.Folder as the user port67 of a guest sees it.
type guestFolder struct {
	*guest
	path string
}

func (f guestFolder) Swap(_ context.Context, cluster, from, to string) (stored string, err error) {
	err = f.remote.Call("Guest.Swap", struct {
		User                      int
		Folder, Cluster, From, To string
	}{f.user, f.path, cluster, from, to}, &stored)
	return stored, err
}

// fileServer stops and starts a server of shares.
type fileServer struct{ stop, start func() }

// startNFS starts the kernel's NFS server. /srv/port67 maps all users to one, and /srv/plain maps none.
func startNFS(g *guest) fileServer {
	g.types(`modprobe nfsd; mount -t nfsd nfsd /proc/fs/nfsd; mount -t tmpfs -o mode=755 srv /srv
mkdir -p /srv/port67/arbiter /srv/plain/arbiter /run/rpcbind
chown 65534 /srv/port67/arbiter; chmod 777 /srv/plain/arbiter
cat >/etc/exports <<END
/srv        10.67.0.0/16(ro,fsid=0,no_subtree_check)
/srv/port67 10.67.0.0/16(rw,fsid=1,sync,all_squash,no_subtree_check)
/srv/plain  10.67.0.0/16(rw,fsid=2,sync,no_subtree_check)
END
for d in port67 plain; do mount --bind /srv/$d /srv/$d; done
rpcbind; exportfs -r; rpc.mountd`)
	s := fileServer{
		stop:  func() { g.types("rpc.nfsd 0") },
		start: func() { g.types("rpc.nfsd --grace-time 10 --lease-time 10 4") },
	}
	s.start()
	return s
}

// startSMB starts Samba at 10.67.0.58, with the share port67 for the account nobody.
func startSMB(t *testing.T, l *Lab) fileServer {
	h, err := l.AddHost(t.Context(), "samba", LAN, "10.67.0.58/16")
	check(t, err)
	dir := t.TempDir()
	config := "[global]\nserver role = standalone\nload printers = no\nsmb ports = 445\n"
	for _, key := range []string{
		"private dir", "lock directory", "state directory", "cache directory", "pid directory", "ncalrpc dir",
	} {
		config += key + " = " + dir + "\n"
	}
	config += "log file = " + dir + "/log\n[port67]\npath = " + dir + "/share\nread only = no\nvalid users = nobody\n"
	check(t, os.WriteFile(dir+"/conf", []byte(config), 0o644))
	_, err = h.Exec(t.Context(), "sh", "-ec", `cd "$0"; chmod 755 . ..; mkdir -p share/arbiter; chown -R nobody share
printf 'secret\nsecret\n' | smbpasswd -c conf -s -a nobody`, dir)
	check(t, err)
	var server *Background
	s := fileServer{
		stop: func() { // The machine becomes silent, as after a power cut.
			_, err := h.Exec(t.Context(), "nft", "table ip off { chain o { type filter hook output priority 0; drop; }; }")
			check(t, err)
			server.Kill()
		},
		start: func() {
			_, err := h.Exec(t.Context(), "nft", "flush ruleset")
			check(t, err)
			// The processes of the connections end with the PID namespace.
			server, err = h.StartBackground("unshare", "--pid", "--kill-child", "sh", "-c",
				`rm -f "$0/smbd.pid"; smbd --foreground --debug-stdout -s "$0/conf"`, dir)
			check(t, err)
		},
	}
	s.start()
	t.Cleanup(func() { server.Kill() })
	return s
}
