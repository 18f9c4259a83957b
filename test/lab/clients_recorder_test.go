//go:build record && lab

package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	// recordings has a folder for each site, with its configuration (design/testing.md#recorded-clients).
	recordings       = "../../server/rehearsal/testdata/recordings"
	recordedHardware = "02:67:00:00:00:21"
	// loaderFinished is printed by the last boot loader: the iPXE script of the sites, or GRUB.
	loaderFinished = "LOADER FINISHED"
)

// recordedMachine is a machine that runs its firmware, if it has any, and then a client program.
type recordedMachine struct {
	name     string
	only     string // the IP version, if the machine has only one
	packages string // the Debian packages of all its stages
	qemu     string // the arguments of QEMU
	finished string // the output with which the firmware has finished
	client   ClientKind
}

func recordedMachines(version string) []recordedMachine {
	const card = "-device virtio-net-pci,netdev=n0,mac=" + recordedHardware
	off := func(what string) string { return " -fw_cfg name=opt/org.tianocore/" + what + "Support,string=no" }
	// Without a ROM on the card, UEFI's own network code runs. It tries PXE before HTTP.
	uefi := "-m 256 -bios /usr/share/ovmf/OVMF.fd " + card + ",romfile=,bootindex=1"
	other := map[string]string{"4": "IPv6", "6": "IPv4"}[version]
	uefi += off(other) + off(other+"PXE")
	return []recordedMachine{
		{name: "dhclient", packages: "isc-dhcp-client", client: Dhclient},
		{name: "dhcpcd", packages: "dhcpcd-base", client: Dhcpcd},
		{name: "networkd", packages: "systemd", client: Networkd},
		{name: "udhcpc", only: "4", packages: "udhcpc", client: Udhcpc},
		{
			name: "bios-ipxe-grub-dhcpcd", packages: "ipxe-qemu grub-pc-bin dhcpcd-base", client: Dhcpcd,
			qemu: "-m 64 -machine graphics=off -boot n " + card, finished: loaderFinished,
		},
		{
			name: "uboot-udhcpc", only: "4", packages: "u-boot-qemu udhcpc", client: Udhcpc,
			// This U-Boot misreads the hardware address of a virtio card.
			qemu: "-m 256 -bios /usr/lib/u-boot/qemu-x86/u-boot.rom -device e1000,netdev=n0,romfile=,mac=" +
				recordedHardware, finished: "Bytes transferred",
		},
		{
			name: "uefipxe-ipxe-networkd", packages: "ovmf ipxe systemd", client: Networkd,
			qemu: uefi, finished: loaderFinished,
		},
		{
			name: "uefihttp-grub-dhclient", packages: "ovmf grub-efi-amd64-bin isc-dhcp-client", client: Dhclient,
			// HTTP boot fails if it starts before the link-local address is ready, so the menu delays it.
			qemu: uefi + off("IPv"+version+"PXE") + " -boot menu=on,splash-time=5000", finished: loaderFinished,
		},
	}
}

// TestRecorder records the conversations that TestRecordings in server/rehearsal replays. A recording is
// replaced only if its machine has reached the end of its last stage.
func TestRecorder(t *testing.T) {
	for _, site := range []struct{ name, version, grubCommand, machines string }{
		{"ipv4-pool", "4", "net_bootp", ""},
		{"ipv4-reserved", "4", "net_bootp", ""},
		{"ipv6-pool", "6", "net_bootp6", ""},
		{"ipv6-reserved", "6", "", ""}, // GRUB would keep the reserved address if it asked for one.
		{"ipv6-handover", "6", "net_bootp6", "grub"},
	} {
		for _, m := range recordedMachines(site.version) {
			if (m.only == "" || m.only == site.version) && strings.Contains(m.name, site.machines) {
				t.Run(site.name+"/"+m.name, func(t *testing.T) {
					t.Parallel()
					m.record(t, filepath.Join(recordings, site.name), site.version, recordedBootFolder(t, site.grubCommand))
				})
			}
		}
	}
}

// recordedBootFolder returns a folder with iPXE, and with a GRUB that runs a command.
func recordedBootFolder(t *testing.T, grubCommand string) string {
	folder := t.TempDir()
	_, err := run(t.Context(), "sh", "-ec", `cd "$0"
cp /usr/lib/ipxe/snponly.efi .
printf '%s\n' "$1" serial 'terminal_output serial' "echo $2" 'sleep 600' >grub.cfg
grub-mkimage -c grub.cfg -p / -O x86_64-efi -o grub.efi efinet tftp http serial terminal echo sleep
grub-mkimage -c grub.cfg -p / -O i386-pc-pxe -o grub.0 pxe tftp http serial terminal echo sleep
chmod -R a+rX .`, folder, grubCommand, loaderFinished)
	if err != nil {
		t.Fatal(err)
	}
	return folder
}

// record starts the machine in a new lab, and saves its conversation and its versions in the folder site.
func (m recordedMachine) record(t *testing.T, site, version, bootFolder string) {
	ctx := t.Context()
	config, err := os.ReadFile(filepath.Join(site, "dhcp.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	r := newBareRig(t, Options{
		Nodes: 1, Config: string(config), IPv6: version == "6", Patience: time.Minute,
		NodeFiles: map[int]string{1: fmt.Sprintf("boot: {folder: %q}\n", bootFolder)},
	})
	if version == "6" {
		r.advertiseManaged()
	}
	lan, err := r.CaptureLink(ctx, LAN)
	r.must(err)
	pc, err := r.AddHost(ctx, "pc", LAN, "")
	r.must(err)
	if m.qemu != "" {
		m.runFirmware(r, pc)
	}
	limited, cancel := context.WithTimeout(ctx, 90*time.Second)
	defer cancel()
	system, err := pc.startConfined("sh", "-exc", systemScript+clientLife(m.client), version, recordedHardware)
	r.must(err)
	defer system.Kill()
	if err := system.Wait(limited); err != nil {
		t.Fatalf("%s: %v\n%s", m.client, err, system.Output())
	}
	r.must(lan.Stop())
	// Unlike pcapng, pcap says nothing about the machine that has recorded it.
	_, err = run(ctx, "editcap", "-F", "pcap", lan.File, filepath.Join(site, m.name+".pcap"))
	r.must(err)
	versions, err := run(ctx, "dpkg-query", slices.Concat(
		[]string{"-W", "-f", `${Package} ${Version}\n`}, strings.Fields(m.packages))...)
	r.must(err)
	r.must(os.WriteFile(filepath.Join(site, m.name+".versions"), []byte(versions), 0o644))
}

// runFirmware runs QEMU on the link of pc until the firmware has finished. It does not use KVM, in which
// firmware fails on some virtual machines.
func (m recordedMachine) runFirmware(r *rig, pc *Host) {
	ctx := r.t.Context()
	_, err := pc.Exec(ctx, "sh", "-c", "ip tuntap add tap0 mode tap && ip link add br0 type bridge && "+
		"ip link set eth0 master br0 && ip link set tap0 master br0 && ip link set tap0 up && ip link set br0 up")
	r.must(err)
	machine, err := pc.StartBackground("qemu-system-x86_64", strings.Fields("-accel tcg -nodefaults -display none "+
		"-serial stdio -no-reboot -netdev tap,id=n0,ifname=tap0,script=no,downscript=no "+m.qemu)...)
	r.must(err)
	defer machine.Kill()
	r.must(Poll(ctx, "firmware", 5*time.Minute, func(context.Context) error {
		if out := machine.Output(); !strings.Contains(out, m.finished) {
			return fmt.Errorf("the machine said %q", out)
		}
		return nil
	}))
}

// systemScript gives eth0 the hardware address $1, and defines commands for the IP version $0.
const systemScript = `hostname web1
ip link set eth0 nomaster down
ip link set eth0 address "$1" up
bound() { until ip -$0 -o addr show dev eth0 scope global -tentative | grep -q inet; do sleep 0.2; done; sleep 2; }
forget() { ip -$0 addr flush dev eth0 scope global; }
[ $0 = 4 ] || until ip -6 -o addr show dev eth0 scope link -tentative | grep -q inet; do sleep 0.2; done
`

// clientLife returns the commands that run a client with Debian's configuration and scripts, unlike
// StartClient. The client gets a lease, restarts and renews if it can be told to, and releases the lease.
func clientLife(kind ClientKind) string {
	return map[ClientKind]string{
		Dhclient: `dhclient -$0 eth0; bound
dhclient -$0 -x eth0; forget; dhclient -$0 eth0; bound
dhclient -$0 -r eth0`,
		Dhcpcd: `dhcpcd -$0 -B eth0 & bound
kill $!; wait; forget; dhcpcd -$0 -B eth0 & bound
kill -USR1 $!; sleep 3; kill -ALRM $!; wait`,
		Udhcpc: `udhcpc -f -R -i eth0 & bound
kill -USR1 $!; sleep 2; kill $!; wait`,
		// systemd-networkd waits for udev unless /sys is read-only. It derives its DUID from the machine ID.
		Networkd: `mkdir -p /run/systemd/network /run/systemd/netif; chown systemd-network /run/systemd/netif
printf '[Match]\nName=eth0\n[Network]\nDHCP=ipv%s\n' $0 >/run/systemd/network/eth0.network
echo 67676767676767676767676767676767 >/etc/machine-id; mount -o remount,ro /sys
/lib/systemd/systemd-networkd & bound
kill $!; wait`,
	}[kind]
}
