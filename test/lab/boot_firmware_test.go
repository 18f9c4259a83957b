//go:build lab

package lab

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestBootFiles_Firmware kills the node from which QEMU is loading, and restarts the machine. By default it
// boots a BIOS, whose network ROM is iPXE. "sudo make firmware" adds UEFI PXE and UEFI HTTP boot, each also
// behind "dhcrelay". It also boots the examples of netboot.md: Debian's installer with BIOS and with Secure
// Boot, and iPXE over IPv6. U-Boot loads a kernel at an MTU of 1,450.

// debianTree is the folder of the package debian-installer-12-netboot-amd64.
const debianTree = "/usr/lib/debian-installer/images/12/amd64/text"

// netbootExample returns the example of docs/operations/netboot.md that contains a text.
func netbootExample(t *testing.T, text string) string {
	for _, block := range strings.Split(readFile(t, "../../docs/operations/netboot.md"), "```yaml\n")[1:] {
		if example, _, _ := strings.Cut(block, "```"); strings.Contains(example, text) {
			return example
		}
	}
	t.Fatalf("netboot.md has no example with %q", text)
	return ""
}

// virtualMachine is QEMU on the LAN, with the hardware address trialHardware.
type virtualMachine struct {
	*rig
	process *Background
	monitor string // the path of its socket
}

// newBootRig starts one node that serves a folder, with a reservation for the machine web1.
func newBootRig(t *testing.T, folder, config, address string) *rig {
	if !*allFirmware {
		t.Skip("it needs -all-firmware")
	}
	r := newBareRig(t, Options{
		Nodes: 1, Config: config, IPv6: strings.Contains(address, ":"), Patience: time.Minute,
		NodeFiles: map[int]string{1: fmt.Sprintf("boot: {folder: %q}\n", folder)},
	})
	_, err := r.Ctl(t.Context(), 1, "reservation", "add", "--address", address, "--hardware", trialHardware,
		"--hostname", "web1", "--label", "image=debian")
	r.must(err)
	return r
}

// switchOn starts a machine on a new host.
func (r *rig) switchOn(name, qemu string) virtualMachine {
	monitor := filepath.Join(r.Dir(), name+".monitor")
	pc, err := r.AddHost(r.t.Context(), name, LAN, "")
	r.must(err)
	process, err := pc.StartBackground("sh", "-ec", qemuOnTheLink+qemu+" -monitor unix:"+monitor+",server,nowait")
	r.must(err)
	r.t.Cleanup(process.Kill)
	return virtualMachine{r, process, monitor}
}

// tell gives a command to QEMU's monitor, and returns the answer.
func (m virtualMachine) tell(command string) (string, error) {
	c, err := net.Dial("unix", m.monitor)
	if err != nil {
		return "", err
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(20 * time.Second)) // After an error, Read fails too.
	if _, err := fmt.Fprintln(c, command); err != nil {
		return "", err
	}
	var answer []byte
	for b := make([]byte, 4096); strings.Count(string(answer), "(qemu)") < 2; {
		n, err := c.Read(b)
		if err != nil {
			return "", err
		}
		answer = append(answer, b[:n]...)
	}
	return string(answer), nil
}

// awaitStory waits until dhcpctl device shows a pattern. If key is not empty, it is pressed meanwhile.
func (m virtualMachine) awaitStory(pattern, key string) {
	m.t.Helper()
	m.must(Poll(m.t.Context(), pattern, 8*time.Minute, func(ctx context.Context) error {
		story, _, err := m.bootOf(ctx, 1, trialHardware)
		if err == nil && regexp.MustCompile(pattern).MatchString(story) {
			m.t.Log("FIGURE", story)
			return nil
		} else if key != "" {
			_, err = m.tell("sendkey " + key)
		}
		return fmt.Errorf("the story is %q, and the machine said %q: %v", story, m.process.Output(), err)
	}))
}

// awaitInstaller waits until the processor runs a program of the initrd, which only a started kernel allows.
func (m virtualMachine) awaitInstaller() {
	m.t.Helper()
	m.must(Poll(m.t.Context(), "the installer", 8*time.Minute, func(context.Context) error {
		registers, err := m.tell("info registers")
		if !strings.Contains(registers, "CPL=3") {
			return fmt.Errorf("the registers are %q: %v", registers, err)
		}
		return nil
	}))
}

// secureBoot returns QEMU's arguments for UEFI with Secure Boot and Microsoft's keys.
func secureBoot(t *testing.T) string {
	variables := filepath.Join(t.TempDir(), "variables")
	if err := os.WriteFile(variables, []byte(readFile(t, "/usr/share/OVMF/OVMF_VARS_4M.ms.fd")), 0o600); err != nil {
		t.Fatal(err)
	}
	return "-m 1024 -vga std -machine q35,smm=on -global driver=cfi.pflash01,property=secure,value=on " +
		"-drive if=pflash,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE_4M.ms.fd " +
		"-drive if=pflash,format=raw,file=" + variables + " " + trialCard + ",romfile=,bootindex=1" +
		uefiWithout + "IPv6PXESupport,string=no"
}

const netbootSubnet = "subnets: [{prefix: 10.67.0.0/16, options: {routers: [10.67.0.1]}}]\n"

// Debian's unchanged tree boots with the example of the manual.
func TestNetboot_Debian(t *testing.T) {
	for _, secure := range []bool{false, true} {
		t.Run(fmt.Sprint("Secure Boot ", secure), func(t *testing.T) {
			r := newBootRig(t, debianTree, netbootExample(t, "pxelinux.0")+netbootSubnet, "10.67.0.21")
			qemu := "-m 1024 -vga std -boot n " + trialCard
			if secure {
				qemu = secureBoot(t)
			}
			m := r.switchOn("pc", qemu)
			m.awaitStory(`boot-screens/|grub\.cfg`, "") // The story keeps only the last of the many files of the menu.
			m.awaitStory(`amd64/(linux|initrd\.gz)`, "ret")
			m.awaitStory(`Fetched[^.]*\S*initrd\.gz`, "")
			m.awaitInstaller()
		})
	}
}

// With Secure Boot, a machine with a label starts the installer, and without one starts GRUB from its disk.
func TestNetboot_SecureBootWithoutAMenu(t *testing.T) {
	r := newBootRig(t, debianTree, netbootExample(t, "pxelinux.0")+netbootExample(t, "machine.cfg")+netbootSubnet,
		"10.67.0.21")
	m := r.switchOn("first", secureBoot(t))
	m.awaitStory(`machine\.cfg.*initrd\.gz`, "")
	m.awaitInstaller()
	m.process.Kill()
	_, err := r.Ctl(t.Context(), 1, "reservation", "update", "10.67.0.21", "--remove-label", "image")
	r.must(err)
	disk := t.TempDir()
	_, err = run(t.Context(), "sh", "-ec", `mkdir -p "$0/EFI/debian"; cd "$0/EFI/debian"
cp /usr/lib/shim/shimx64.efi.signed shimx64.efi; cp /usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed grubx64.efi
printf 'echo INSTALLED\nsleep 600\n' >grub.cfg`, disk)
	r.must(err)
	m = r.switchOn("second", secureBoot(t)+" -device virtio-blk-pci,drive=disk,bootindex=2 "+
		"-drive id=disk,if=none,format=raw,readonly=on,file=fat:"+disk)
	m.awaitStory(`no label "image"`, "")
	r.awaitOutput(m.process, "INSTALLED")
}

// Secure Boot is on in the other tests, because the same firmware refuses iPXE.
func TestNetboot_SecureBootRefusesIPXE(t *testing.T) {
	r := newBootRig(t, "/usr/lib/ipxe", netbootExample(t, "undionly.kpxe")+netbootSubnet, "10.67.0.21")
	r.awaitOutput(r.switchOn("pc", secureBoot(t)).process, "Access Denied")
}

// U-Boot drops fragments.
func TestNetboot_UBootAtMTU1450(t *testing.T) {
	r := newBootRig(t, debianTree, "next-server: node\nboot-file-name: debian-installer/amd64/linux\n"+netbootSubnet,
		"10.67.0.21")
	_, err := r.Node(1).Exec(t.Context(), "ip", "link", "set", "eth0", "mtu", "1450")
	r.must(err)
	m := r.switchOn("pc", trialUBoot)
	r.awaitOutput(m.process, fmt.Sprint("Bytes transferred = ", len(readFile(t, debianTree+"/debian-installer/amd64/linux"))))
}

// UEFI and then iPXE get the one reserved address, in a subnet without a pool.
func TestNetboot_IPv6(t *testing.T) {
	_, script, _ := strings.Cut(netbootExample(t, "undionly.kpxe"), "boot-scripts:")
	r := newBootRig(t, "/usr/lib/ipxe", netbootExample(t, "bootfile-url")+"boot-scripts:"+script, "2001:db8:67::21")
	r.advertiseManaged()
	m := r.switchOn("pc", trialUEFI+",splash-time=0"+uefiWithout+"IPv4PXESupport,string=no")
	r.awaitOutput(m.process, `images\.example\.org/debian\.ipxe`)
	m.awaitStory(`snponly\.efi.*boot\.ipxe`, "")
}

// advertiseManaged adds a router that tells hosts to use DHCPv6 (the M flag, RFC 4861 §4.2), every second
// until the test ends.
func (r *rig) advertiseManaged() {
	ctx := r.t.Context()
	router, err := r.AddHost(ctx, "router", LAN, "10.67.0.9/16")
	r.must(err)
	var socket int
	all := &unix.SockaddrInet6{Addr: [16]byte(net.IPv6linklocalallnodes)}
	r.must(router.In(func() error {
		link, err := net.InterfaceByName("eth0")
		if err != nil {
			return err
		}
		all.ZoneId = uint32(link.Index)
		if socket, err = unix.Socket(unix.AF_INET6, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_ICMPV6); err != nil {
			return err
		}
		return unix.SetsockoptInt(socket, unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_HOPS, 255)
	}))
	advertisement := slices.Concat(
		[]byte{134, 0, 0, 0, 64, 0xc0, 7, 8}, make([]byte, 8), // the flags M and O; a router for 1800 s
		[]byte{3, 4, 64, 0x80, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0}, net.ParseIP("2001:db8:67::"), // on-link, no SLAAC
	)
	var sender sync.WaitGroup
	sender.Go(func() {
		defer unix.Close(socket)
		for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
			_ = unix.Sendto(socket, advertisement, 0, all) // A host that gets none fails its test.
		}
	})
	r.t.Cleanup(sender.Wait)
}
