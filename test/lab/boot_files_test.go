//go:build lab

package lab

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/ops/load"
)

var allFirmware = flag.Bool("all-firmware", false, "also boot UEFI, U-Boot and the installer of Debian")

// bootFilesConfig is the configuration of docs/operations/netboot.md. Its script is too large for a small
// frame, and shows that it runs by asking for a file with the values of the machine in its name.
var bootFilesConfig = `boot-scripts:
  boot.ipxe: |
    #!ipxe
    # ` + strings.Repeat("x", 1100) + `
    imgfetch http://{{node}}/reached-{{label.image}}-{{hostname}}
  where: "{{node}} {{address}}"
next-server: node
options:
  boot-file-name:
    - {template: "http://{{node}}/boot.ipxe", classes: [ipxe]}
    - {template: "http://{{node}}/snponly.efi", classes: [http-client]}
    - {value: snponly.efi, classes: [pxe-uefi-x64]}
subnets:
  - {prefix: 10.67.0.0/16, options: {routers: [10.67.0.1]}}
  - {prefix: 10.68.0.0/24, options: {routers: [10.68.0.1]}}
`

// bootFolders returns node files with a folder for each of three nodes. Each folder has these files.
func bootFolders(t *testing.T, files map[string][]byte) (folders []string, nodeFiles map[int]string) {
	nodeFiles = map[int]string{}
	for i := range 3 {
		folders = append(folders, t.TempDir())
		nodeFiles[i+1] = fmt.Sprintf("boot: {folder: %q}\n", folders[i])
		for name, data := range files {
			if err := os.WriteFile(filepath.Join(folders[i], name), data, 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	return folders, nodeFiles
}

// bootOf returns the boot story of a device, and the nodes in it. It asks node i.
func (r *rig) bootOf(ctx context.Context, i int, device string) (story string, nodes []string, err error) {
	out, err := r.Ctl(ctx, i, "device", device, "-o", "json")
	var found struct {
		Devices []struct {
			Story   string                  `json:"boot_story"`
			Fetches []struct{ Node string } `json:"boot_fetches"`
		}
	}
	if err != nil || json.Unmarshal([]byte(out), &found) != nil || len(found.Devices) != 1 {
		return "", nil, fmt.Errorf("dhcpctl device: %v\n%s", err, out)
	}
	for _, f := range found.Devices[0].Fetches {
		nodes = append(nodes, f.Node)
	}
	return found.Devices[0].Story, nodes, nil
}

// Real firmware reaches its own script after the node that it was loading from is killed (Debian packages
// qemu-system-x86, ipxe-qemu, ipxe and ovmf).
//
//lab:heavy
func TestBootFiles_Firmware(t *testing.T) {
	const bios, card = "BIOS", "virtio-net-pci,netdev=n0,mac=02:67:00:00:00:21"
	// Without a ROM on the card, UEFI's own network code runs.
	uefi := "-m 256 -bios /usr/share/ovmf/OVMF.fd -device " + card + ",romfile=,bootindex=1 " +
		"-fw_cfg name=opt/org.tianocore/IPv6PXESupport,string=no"
	for _, f := range []struct{ name, args, loads string }{
		{bios, "-m 64 -boot n -device " + card, "boot.ipxe from NODE (HTTP)"},
		{"UEFI PXE", uefi, "snponly.efi from NODE (TFTP)"},
		{
			"UEFI HTTP", uefi + " -fw_cfg name=opt/org.tianocore/IPv4PXESupport,string=no",
			"snponly.efi from NODE (HTTP)",
		},
	} {
		for _, link := range []Link{LAN, Far} {
			if *allFirmware || f.name == bios && link == LAN {
				t.Run(fmt.Sprintf("%s, relayed %t", f.name, link == Far), func(t *testing.T) {
					t.Parallel()
					testFirmware(t, link, strings.Fields(f.args), f.loads)
				})
			}
		}
	}
}

func testFirmware(t *testing.T, link Link, args []string, loads string) {
	ctx, program := t.Context(), []byte("not for BIOS")
	if *allFirmware {
		var err error
		if program, err = os.ReadFile("/usr/lib/ipxe/snponly.efi"); err != nil {
			t.Fatal(err)
		}
	}
	_, nodeFiles := bootFolders(t, map[string][]byte{"snponly.efi": program})
	r := newBareRig(t, Options{Config: bootFilesConfig, Relay: link == Far, NodeFiles: nodeFiles})
	address := map[Link]string{LAN: "10.67.0.21", Far: "10.68.0.21"}[link]
	_, err := r.Ctl(ctx, 1, "reservation", "add", "--address", address, "--hardware", "02:67:00:00:00:21",
		"--hostname", "web1", "--label", "image=debian-13")
	r.must(err)
	pc, err := r.AddHost(ctx, "pc", link, "")
	r.must(err)
	// Large frames are lost, so the first transfer cannot end.
	_, err = pc.Exec(ctx, "sh", "-c", "ip tuntap add tap0 mode tap && ip link add br0 type bridge && "+
		"ip link set eth0 master br0 && ip link set tap0 master br0 && ip link set tap0 up && ip link set br0 up && "+
		`nft 'table netdev stall { chain in { type filter hook ingress device "eth0" priority 0; `+
		`meta length > 1000 drop; }; }'`)
	r.must(err)
	start := func() *Background {
		machine, err := pc.StartBackground("qemu-system-x86_64", append(strings.Fields("-accel tcg -nodefaults "+
			"-display none -serial stdio -no-reboot -netdev tap,id=n0,ifname=tap0,script=no,downscript=no"), args...)...)
		r.must(err)
		return machine
	}
	machine := start()
	defer func() { machine.Kill() }()
	await := func(i int, text string) (story string, nodes []string) {
		r.must(Poll(ctx, "firmware", 8*time.Minute, func(ctx context.Context) (err error) {
			if story, nodes, err = r.bootOf(ctx, i, address); err == nil && !strings.Contains(story, text) {
				err = fmt.Errorf("the story is %q, and the machine said %q", story, machine.Output())
			}
			return err
		}))
		return story, nodes
	}
	story, nodes := await(1, strings.Fields(loads)[0])
	if strings.Contains(story, "reached") {
		t.Fatalf("the transfer was not interrupted: %s", story)
	}
	victim := int(nodes[0][1] - '0')
	r.must(r.Node(victim).Kill())
	machine.Kill()
	_, err = pc.Exec(ctx, "nft", "delete", "table", "netdev", "stall")
	r.must(err)
	machine = start()
	story, nodes = await(victim%3+1, "reached-debian-13-web1")
	t.Logf("FIGURE after n%d was killed: %s", victim, story)
	if want := "Fetched " + strings.Replace(loads, "NODE", nodes[0], 1); !strings.Contains(story, want) {
		t.Errorf("the story is %q, want %q in it", story, want)
	}
}

// Every node serves both protocols over both IP versions, and an operator sees what is missing.
func TestBootFiles(t *testing.T) {
	ctx := t.Context()
	folders, nodeFiles := bootFolders(t, map[string][]byte{"snponly.efi": []byte(strings.Repeat("efi ", 5000))})
	r := newBareRig(t, Options{IPv6: true, NodeFiles: nodeFiles, Config: bootFilesConfig +
		`  - {prefix: "2001:db8:67::/64", options6: {bootfile-url: {template: "http://{{node}}/snponly.efi"}}}`})
	_, err := r.Ctl(ctx, 1, "reservation", "add", "--address", "10.67.0.21", "--hardware", "02:67:00:00:00:21")
	r.must(err)
	pc, err := r.AddHost(ctx, "pc", LAN, "10.67.0.21/16")
	r.must(err)
	for url, want := range map[string]string{
		"tftp://10.67.0.2/where": "10.67.0.2 10.67.0.21", "http://10.67.0.3:6780//where": "10.67.0.3 10.67.0.21",
		"tftp://[2001:db8:67::4]/where":            "2001:db8:67::4 2001:db8:67::21",
		"http://[2001:db8:67::2]:6780/snponly.efi": strings.Repeat("efi ", 5000),
		"tftp://[2001:db8:67::3]/snponly.efi":      strings.Repeat("efi ", 5000),
	} {
		if got, err := pc.Exec(ctx, "curl", "-sSfg", "-m", "20", "--noproxy", "*", url); err != nil || got != want {
			t.Errorf("%s: %.80q, %v; want %.80q", url, got, err, want)
		}
	}
	_, _ = pc.Exec(ctx, "curl", "-sS", "-m", "20", "tftp://10.67.0.3/snponly.efi", "tftp://10.67.0.4/boot.ipxe")
	shows := func(args string, wants ...string) {
		t.Helper()
		out, err := r.Ctl(ctx, 1, strings.Fields(args)...)
		for _, want := range wants {
			if !strings.Contains(fmt.Sprint(out, err), want) {
				t.Errorf("dhcpctl %s: %v\n%s\nwant %q", args, err, out, want)
			}
		}
	}
	shows("device 10.67.0.21", "Fetched snponly.efi from n2 (TFTP)", "Asked n3 for boot.ipxe (TFTP)",
		`ago: no label "image".`)
	shows("explain --duid 00:03:00:01:02:67:00:00:00:21 --link 2001:db8:67::/64 --file where", "no address")
	shows("doctor", "3 checked, with the same files")
	r.must(os.WriteFile(filepath.Join(folders[0], "snponly.efi"), []byte("older"), 0o644))
	shows("doctor", "of node n1 differ from those of node n2: snponly.efi")
	r.must(os.Remove(filepath.Join(folders[0], "snponly.efi")))
	shows("doctor", "may not boot from node n1", "snponly.efi (no such file or script)")
	r.must(Poll(ctx, "alarm", 30*time.Second, func(ctx context.Context) error {
		if out, err := r.Ctl(ctx, 1, "alarm", "list", "-o", "json"); !strings.Contains(out, "boot_files_missing") {
			return fmt.Errorf("%v\n%s", err, out)
		}
		return nil
	}))
	shows("cluster status", "may not boot from node n1: ", "snponly.efi (no such file or script)")
}

// The folder and the settings of another TFTP server keep working, and doctor names what does not.
func TestBootFiles_TheTreeOfAnotherServer(t *testing.T) {
	const site = `subnets:
  - {prefix: 10.67.0.0/16, service-address: 10.67.0.67, next-server: NEXT, boot-file-name: /Boot/Loader}
classes: [{name: phones, test: 'pkt.hardware == "02:67:00:00:00:99"', boot-file-name: phone.cfg}]
`
	ctx := t.Context()
	folders, nodeFiles := bootFolders(t, map[string][]byte{"loader": []byte("loader"), "initrd": nil})
	for _, dir := range folders {
		if err := errors.Join(os.Truncate(dir+"/initrd", 40<<20), os.Symlink(dir, dir+"/boot"),
			os.Symlink("/etc/os-release", dir+"/module"), os.WriteFile(dir+"/private", nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	r := newBareRig(t, Options{NodeFiles: nodeFiles, Config: strings.Replace(site, "NEXT", "10.67.0.9", 1)})
	pc, err := r.AddHost(ctx, "pc", LAN, "10.67.0.21/16")
	r.must(err)
	fetch := func(url string) error {
		_, err := pc.Exec(ctx, "curl", "-sSf", "-m", "20", "--noproxy", "*", "-o", "/dev/null", url)
		return err
	}
	apply := func(text string) {
		file := filepath.Join(t.TempDir(), "dhcp.yaml")
		r.must(os.WriteFile(file, []byte(text), 0o644))
		_, err := r.Ctl(ctx, 1, "config", "apply", file, "--yes")
		r.must(err)
		r.must(Poll(ctx, "boot file", 30*time.Second, func(context.Context) error {
			return fetch("tftp://10.67.0.3/loader")
		}))
	}
	doctor := func(want, unwanted string) {
		t.Helper()
		out, _ := r.Ctl(ctx, 1, "doctor", "-o", "json")
		if !regexp.MustCompile(want).MatchString(out) || strings.Contains(out, unwanted) {
			t.Errorf("doctor: %s\nwant %q without %q", out, want, unwanted)
		}
	}
	if fetch("tftp://10.67.0.3/loader") == nil {
		t.Error("a subnet that boots from another host is served")
	}
	doctor(`n2 has refused a boot file to 10.67.0.21(?s:.*)boot-all-subnets: on`, "phone.cfg")
	apply("boot-all-subnets: on\n" + strings.Replace(site, "NEXT", "10.67.0.9", 1))
	doctor(`n3 refuses files in (?s:.*)chmod o\+r(?s:.*)"name": *"private"`, "has refused")
	apply(strings.Replace(site, "NEXT", "10.67.0.67", 1))
	for _, url := range []string{
		"tftp://10.67.0.67/BOOT%5CLOADER", "tftp://10.67.0.3/" + folders[1] + "/module", "http://10.67.0.2:6780/initrd",
	} {
		r.must(Poll(ctx, url, 30*time.Second, func(context.Context) error { return fetch(url) }))
	}
	doctor(`n1 cannot serve boot files that the configuration names: phone.cfg \(no such`, "differ from")
}

// The unit's sandbox lets a node serve the usual folders, and doctor explains the folders that it hides.
//
//lab:heavy
func TestBootFiles_Systemd(t *testing.T) {
	r := newRig(t, Options{Nodes: 1, Members: -1}, load.Options{Relays: []load.Relay{via("10.70.0.1", 1)}})
	r.must(r.build(t.Context()))
	o := r.withSystemd(1)
	o.types(`dpkg --install port67.deb
		install -d /srv/tftp /var/lib/tftpboot /home/boot
		for d in /srv/tftp /var/lib/tftpboot /usr/lib /home/boot; do echo in $d >$d/x; chmod 644 $d/x; done
		ln -s /usr/lib/x /srv/tftp/usr; ln -s ../../var/lib/tftpboot /srv/tftp/var; ln -s /home/boot/x /srv/tftp/home`)
	o.writes("/etc/port67/node.yaml", "name: n1\ninterfaces: [eth0]\npeer: {listen: '"+o.node.Addr+":6701'}\n"+
		"allow-slow-disk: true\nboot: {folder: /srv/tftp}\n")
	o.writes("dhcp.yaml", "next-server: "+o.node.Addr+"\n"+rigConfig)
	o.types(o.finds(o.types("port67d init --config dhcp.yaml"), `(systemctl enable .*)`))
	for name, want := range map[string]string{"x": "/srv/tftp", "usr": "/usr/lib", "VAR/X": "/var/lib/tftpboot"} {
		o.sees("curl -sS -m 20 --noproxy '*' tftp://"+o.node.Addr+"/"+name, "in "+want)
	}
	o.sees("dhcpctl doctor", `refuses files in /srv/tftp: home \(.*\n.*cannot see /home`)
}

// A node that lacks a boot file lets another node answer firmware, but still answers if all nodes lack it.
//
//lab:alone
func TestBootFiles_ANodeLacksAFile(t *testing.T) {
	ctx := t.Context()
	folders, nodeFiles := bootFolders(t, map[string][]byte{"snponly.efi": []byte("efi")})
	r := newBareRig(t, Options{NodeFiles: nodeFiles, Config: "next-server: node\nboot-file-name: snponly.efi\n" +
		DefaultConfig})
	c, leader := newCrowd4(t, r.Lab), r.leader()
	lose := func(node int) {
		if path := filepath.Join(folders[node-1], "snponly.efi"); node == leader {
			r.must(os.Truncate(path, 0)) // as after a copy to a full disk
		} else {
			r.must(os.Remove(path))
		}
		r.must(Poll(ctx, "metric", 30*time.Second, func(ctx context.Context) error {
			if all, err := r.Node(node).Metrics(ctx); !strings.Contains(all, `impairments{kind="boot"} 1`) {
				return fmt.Errorf("n%d has no impairment of the kind boot: %v", node, err)
			}
			return nil
		}))
		r.says(node%3+1, "check cluster", `^DHCP WARNING - machines may not boot from node n\d: .*snponly.efi`)
	}
	sentToLeader := func(first, machines int) (count int) {
		for n := first; n < first+machines; n++ {
			offer, err := c.ask(ctx, n, dhcpv4.WithMessageType(dhcpv4.MessageTypeDiscover),
				dhcpv4.WithOption(dhcpv4.OptClassIdentifier("PXEClient:Arch:00007")))
			if r.must(err); offer.ServerIPAddr.String() == addrOf(leader).String() {
				count++
			}
		}
		return count
	}
	lose(leader)
	if n := sentToLeader(1, 10); n > 0 {
		t.Errorf("%d of 10 machines are sent to the node that lacks the file", n)
	}
	lose(leader%3 + 1)
	lose((leader+1)%3 + 1)
	sentToLeader(11, 1)
}

// The reply to a change shows the changed reservation on every node.
func TestReservation_ReplyOfAFollower(t *testing.T) {
	r := newBareRig(t, Options{})
	_, err := r.Ctl(t.Context(), 1, "reservation", "add", "--address", "10.67.0.21", "--hardware", "02:67:00:00:00:21")
	r.must(err)
	for i := range 6 {
		name := fmt.Sprint("web", i)
		out, err := r.Ctl(t.Context(), i%3+1, "reservation", "update", "10.67.0.21", "--hostname", name, "-o", "json")
		if !strings.Contains(out, name) {
			t.Errorf("n%d: %v\n%swant %s", i%3+1, err, out, name)
		}
	}
}
