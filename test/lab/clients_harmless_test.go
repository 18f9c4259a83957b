//go:build lab

package lab

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/server/rehearsal"
)

// trial gives one real client the answer of dhcpd and the answer of a node, and compares what the client does.
type trial struct {
	name string
	// kind is the difference that dhcpctl rehearse must list as harmless. With None, the client must behave
	// differently, and the rehearsal must report the setting in noticed.
	kind    rehearsal.Benign
	noticed string
	client  subject
	// old and ours are the settings of dhcpd and of the node. imitated has further settings of dhcpd that the
	// rehearsal does not see, and flags has its further flags. from replaces the file that the rehearsal imports.
	old, imitated, ours, flags, from string
	// want is a part of the client's outcome with dhcpd.
	want string
}

// subject is a client. It prints its outcome between the words OUTCOME and END.
type subject struct {
	script, qemu string
	ipv6         bool
}

const (
	trialHardware = "02:67:00:00:00:21"
	trialCard     = "-device virtio-net-pci,netdev=n0,mac=" + trialHardware
	trialUEFI     = "-m 256 -bios /usr/share/ovmf/OVMF.fd " + trialCard + ",romfile=,bootindex=1 -boot menu=on"
	trialUBoot    = "-m 256 -bios /usr/lib/u-boot/qemu-x86/u-boot.rom -device e1000,netdev=n0,romfile=,mac=" + trialHardware
	uefiWithout   = " -fw_cfg name=opt/org.tianocore/"
	// qemuOnTheLink is a script that ends with the first arguments of QEMU.
	qemuOnTheLink = "ip tuntap add tap0 mode tap; ip link add br0 type bridge; ip link set eth0 master br0; " +
		"ip link set tap0 master br0 up; ip link set br0 up; exec qemu-system-x86_64 -accel tcg -nodefaults " +
		"-display none -serial stdio -no-reboot -netdev tap,id=n0,ifname=tap0,script=no,downscript=no "
)

// withDhclient returns a host with Debian's dhclient and its script. before runs first.
func withDhclient(before, conf string) subject {
	return subject{script: before + "\necho '" + conf + "' >/run/conf; dhclient -1 -cf /run/conf -lf /run/leases eth0"}
}

func trials() []trial {
	const (
		usual  = "request subnet-mask, routers, host-name, domain-name, domain-name-servers;"
		named  = `send host-name "web1";`
		server = "next-server 10.67.0.9;"
		url    = `"http://[2001:db8:67::9]/grub.efi"`
	)
	dhclient := withDhclient("", usual)
	bios := subject{qemu: "-m 64 -machine graphics=off -boot n " + trialCard}
	uboot := subject{qemu: trialUBoot}
	pxe := subject{qemu: trialUEFI + ",splash-time=0" + uefiWithout + "IPv6PXESupport,string=no"}
	// HTTP boot fails if it starts before the link-local address is ready, so the menu delays it.
	http4 := subject{qemu: trialUEFI + ",splash-time=5000" + uefiWithout + "IPv6PXESupport,string=no" +
		uefiWithout + "IPv4PXESupport,string=no"}
	http6 := subject{qemu: http4.qemu + uefiWithout + "IPv4Support,string=no", ipv6: true}
	all := []trial{
		{
			name: "refusal instead of silence", kind: rehearsal.BenignNoAddress, old: "not authoritative;",
			ours: "authoritative: on", want: "10.67.0.21/16",
			client: withDhclient(`echo 'lease { interface "eth0"; fixed-address 10.99.0.5; renew epoch 2082758400; `+
				`rebind epoch 2082758400; expire epoch 2082758400; }' >/run/leases`, usual+"reboot 2;"),
		},
		{name: "no next server", kind: rehearsal.BenignNoFile, client: dhclient, imitated: server},
		{
			name: "another next server", kind: rehearsal.BenignNoFile, imitated: server, ours: "next-server: 10.67.0.8",
			client: withDhclient("", "request subnet-mask, boot-size, bootfile-name;"),
		},
		{name: "iPXE without a file", kind: rehearsal.BenignNoFile, client: bios, imitated: server, want: "nothing to boot"},
		{name: "UEFI without a file", kind: rehearsal.BenignNoFile, client: pxe, imitated: server, want: "failed"},
		{
			name: "name only in the ACK", kind: rehearsal.BenignOfferedName, want: "name web1",
			client:   withDhclient("", usual+`send host-name "pc";`),
			imitated: `if option dhcp-message-type = 03 { option host-name "web1"; }`,
			ours:     "options: {host-name: web1}",
		},
		{
			name: "new name", noticed: "host-name", want: "name localhost", ours: "options: {host-name: web1}",
			client: withDhclient("", usual+`send host-name "pc";`),
		},
		{
			name: "FQDN", kind: rehearsal.BenignDNSUpdates, want: "name web1",
			client: withDhclient("hostname web1", usual+`send fqdn.fqdn "web1.example.org."; send fqdn.encoded on;`),
		},
		{
			name: "more broadcast", kind: rehearsal.BenignFromSubnet, want: "brd 10.67.255.255",
			client: subject{script: "dhcpcd -4 -1 -A -o broadcast_address -f /dev/null eth0"},
		},
		{
			name: "less broadcast", kind: rehearsal.BenignFromSubnet, want: "brd 10.67.255.255",
			client: subject{script: "dhcpcd -4 -1 -A -f /dev/null -O broadcast_address eth0"},
			old:    "option broadcast-address 10.67.255.255; option dhcp-parameter-request-list 1,28;",
			ours:   "never-send: [broadcast-address]",
		},
		{
			name: "routes twice", kind: rehearsal.BenignSameRoutes, want: "10.70.0.0/16 via 10.67.0.1",
			client: subject{script: "dhcpcd -4 -1 -A -f /dev/null -o classless_static_routes " +
				"-o ms_classless_static_routes eth0"},
			old:  "option routes code 121 = string; option routes 10:0a:46:0a:43:00:01;",
			ours: "options: {classless-static-route: [10.70.0.0/16 via 10.67.0.1]}",
		},
		{
			name: "capitals", kind: rehearsal.BenignLetterCase, client: dhclient, want: "name web1",
			old:  `option host-name "WEB1"; option domain-name "Example.org";`,
			ours: "options: {host-name: web1, domain-name: example.org}",
		},
		{
			name: "own name and class", kind: rehearsal.BenignRepeated, want: "name web1",
			client: withDhclient("hostname web1", usual+named+`send vendor-class-identifier "pc";`),
			old: `option host-name "web1"; option vendor-class-identifier "pc"; ` +
				"option dhcp-parameter-request-list 1,12,60;",
		},
		{
			name: "name that was not requested", kind: rehearsal.BenignNotAsked, want: "name web1",
			client: withDhclient("hostname web1", "request subnet-mask;"+named),
			old:    `option host-name "other"; option dhcp-parameter-request-list 1,12;`,
		},
		{
			name: "option 66 that was not requested", kind: rehearsal.BenignNotAsked, client: dhclient,
			old: `option tftp-server-name "10.67.0.9"; option dhcp-parameter-request-list 1,66;`,
		},
		{
			name: "MCLT", kind: rehearsal.BenignFirstLease, client: dhclient, imitated: "default-lease-time 600;",
			flags: "--mclt 10m",
		},
		{name: "remainder", kind: rehearsal.BenignRemainder, client: dhclient, imitated: "default-lease-time 3541;"},
		{
			name: "router that was not requested", noticed: "routers", want: "default via 10.67.0.1",
			client: withDhclient("", "request subnet-mask;"), ours: "options: {routers: [10.67.0.1]}",
			old: "option routers 10.67.0.1; option dhcp-parameter-request-list 1,3;",
		},
		{
			name: "HTTP over IPv6", kind: rehearsal.BenignHTTPClass, client: http6, want: "grub",
			old: "option dhcp6.bootfile-url " + url + "; option dhcp6.vendor-class code 16 = {integer 32, " +
				`integer 16, string}; option dhcp6.vendor-class 0 10 "HTTPClient";`,
			ours: "options6: {bootfile-url: " + url + "}",
		},
		{
			name: "URL without a class", noticed: "vendor-class-identifier", client: http4, want: "failed",
			old: `filename "http://10.67.0.9/grub.efi";`, ours: "boot-file-name: http://10.67.0.9/grub.efi",
		},
		{
			name: "file without a server", noticed: "next-server", client: pxe, want: "grub",
			old: `filename "grub.efi";`, ours: "boot-file-name: grub.efi",
		},
	}
	for _, f := range []struct {
		name, file, want string
		client           subject
	}{{"iPXE", "boot.ipxe", "10.67.0.21", bios}, {"UEFI", "grub.efi", "grub", pxe}, {"U-Boot", "boot.ipxe", "bytes", uboot}} {
		old, ours := server+`filename "`+f.file+`";`, "boot-file-name: "+f.file+"\nnext-server: "
		all = append(all, trial{
			name: f.name + " from the node", kind: rehearsal.BenignOwnServer, client: f.client, want: f.want,
			old: old, ours: ours + "node", from: "enable-tftp\nport=0\ndhcp-option=3\ndhcp-boot=" + f.file +
				"\ndhcp-range=10.67.0.21,10.67.0.21,255.255.0.0,1h\n",
		})
		if f.client != uboot { // U-Boot requests neither option.
			all = append(all, trial{
				name: f.name + " with option 66", kind: rehearsal.BenignServerName, client: f.client, want: f.want,
				old: old, ours: ours + "10.67.0.9",
			}, trial{
				name: f.name + " with option 43", kind: rehearsal.BenignEndMarker, client: f.client, want: f.want,
				old:  old + "option vendor-encapsulated-options 06:01:08:ff;",
				ours: ours + "10.67.0.9\noptions: {vendor-encapsulated-options: \"hex:060108\"}",
			})
		}
	}
	return all
}

func TestHarmless_EveryKindHasATrial(t *testing.T) {
	for k := rehearsal.NotBenign + 1; k < rehearsal.BenignKinds; k++ {
		if k.String() == "" || !slices.ContainsFunc(trials(), func(x trial) bool { return x.kind == k }) {
			t.Errorf("kind %d (%q) has no reason or no trial with a real client", k, k)
		}
	}
}

// A real client ends in the same state with both answers if dhcpctl rehearse calls their difference harmless.
// Firmware other than iPXE runs only with -all-firmware.
//
//lab:heavy
func TestHarmless(t *testing.T) {
	for _, x := range trials() {
		if *allFirmware || x.client.qemu == "" || x.name == "iPXE from the node" ||
			x.name == "iPXE without a file" {
			t.Run(x.name, func(t *testing.T) {
				t.Parallel()
				x.run(t)
			})
		}
	}
}

func (x *trial) run(t *testing.T) {
	const oldLink = Link("old")
	ctx, folder := t.Context(), x.bootFolder(t)
	ours := x.ours + "\nlease: {default: 1h}\nsubnets: [{prefix: 10.67.0.0/16, pools: [10.67.0.21-10.67.0.21]}]\n"
	old := "default-lease-time 3600; ping-check off;\n" + x.old +
		"\nsubnet 10.67.0.0 netmask 255.255.0.0 { range 10.67.0.21; }\n"
	version := "-4"
	if x.client.ipv6 {
		version, ours = "-6", x.ours+"\nsubnets: [{prefix: \"2001:db8:67::/64\", pools: [\"2001:db8:67::100/120\"]}]\n"
		old = x.old + "default-lease-time 3600;\nsubnet6 2001:db8:67::/64 { range6 2001:db8:67::100/120; }\n"
	}
	o := Options{Nodes: 1, Config: ours, IPv6: x.client.ipv6, Patience: time.Minute}
	if strings.Contains(x.ours, "next-server: node") {
		o.NodeFiles = map[int]string{1: fmt.Sprintf("boot: {folder: %q}\n", folder)}
	}
	r := newBareRig(t, o)
	file := func(name, text string) string {
		r.must(os.WriteFile(filepath.Join(r.Dir(), name), []byte(text), 0o644))
		return filepath.Join(r.Dir(), name)
	}
	r.must(r.addLink(ctx, oldLink))
	host := x.bootHost(r, oldLink, folder)
	if !strings.Contains(x.ours, "next-server: node") {
		x.bootHost(r, LAN, folder)
	}
	dhcpd, err := host.startConfined("dhcpd", version, "-d", "--no-pid", "-cf", file("served.conf", old+x.imitated),
		"-lf", file("leases", ""), "eth0")
	r.must(err)
	defer dhcpd.Kill()
	r.awaitOutput(dhcpd, "Server starting service")
	wire, err := r.CaptureLink(ctx, oldLink)
	r.must(err)
	was, is := x.client.start(r, oldLink), x.client.start(r, LAN)
	before, after := outcomeOf(r, was), outcomeOf(r, is)
	t.Logf("with dhcpd: %s\nwith the node: %s", before, after)
	if !strings.Contains(before, cmp.Or(x.want, "10.67.0.21/16")) || (before == after) != (x.kind != rehearsal.NotBenign) {
		t.Errorf("want %q with dhcpd, and the same outcomes only for a harmless difference", x.want)
	}
	r.must(Poll(ctx, "rehearsal", 30*time.Second, func(ctx context.Context) error { // The capture is written late.
		return x.judge(exec.CommandContext(ctx, r.opts.Ctl, append(strings.Fields("rehearse -o json "+x.flags),
			"--from", file("old.conf", cmp.Or(x.from, old)), "--config", file("ours.yaml", ours), "--capture", wire.File)...))
	}))
	r.must(wire.Stop())
}

// judge runs the rehearsal, and returns an error unless it finds the difference of the trial.
func (x *trial) judge(rehearse *exec.Cmd) error {
	out, err := rehearse.CombinedOutput()
	type group struct{ What, Reason string }
	var found struct {
		Unchanged             int `json:"unchanged_count"`
		Differences, Harmless []group
	}
	_ = json.NewDecoder(strings.NewReader(string(out))).Decode(&found) // Without JSON, nothing is found.
	// A refusal is followed by a new start, and only that start is compared.
	listed := x.kind == rehearsal.BenignNoAddress ||
		slices.ContainsFunc(found.Harmless, func(g group) bool { return g.Reason == x.kind.String() })
	if listed && found.Unchanged == 1 ||
		slices.ContainsFunc(found.Differences, func(g group) bool { return g.What == x.noticed }) {
		return nil
	}
	return fmt.Errorf("want %q: %v\n%s", x.kind.String()+x.noticed, err, out)
}

// bootFolder returns a folder with a script for iPXE and, for UEFI, a GRUB.
func (x *trial) bootFolder(t *testing.T) string {
	folder, grub := t.TempDir(), ":"
	if strings.Contains(x.client.qemu, "OVMF") {
		grub = "grub-mkimage -c grub.cfg -p / -O x86_64-efi -o grub.efi serial terminal echo sleep"
	}
	_, err := run(t.Context(), "sh", "-ec", `cd "$0"
printf '%s\n' '#!ipxe' 'echo OUTCOME ${ip} ${netmask} ${43.6:hex} END' 'sleep 600' >boot.ipxe
printf '%s\n' serial 'terminal_output serial' 'echo OUTCOME grub END' 'sleep 600' >grub.cfg
`+grub+"; chmod -R a+rX . ..", folder)
	if err != nil {
		t.Fatal(err)
	}
	return folder
}

// bootHost adds the host 10.67.0.9 to a link. For firmware, it serves a folder over TFTP and HTTP, and is a router.
func (x *trial) bootHost(r *rig, link Link, folder string) *Host {
	h, err := r.AddHost(r.t.Context(), "boot"+string(link), link, "10.67.0.9/16")
	if r.must(err); x.client.qemu == "" {
		return h
	}
	args := []string{"--keep-in-foreground", "--conf-file=/dev/null", "--port=0", "--enable-tftp",
		"--tftp-root=" + folder, "--log-facility=-", "--pid-file=", "--user=root"}
	if x.client.ipv6 {
		args = append(args, "--dhcp-range=2001:db8:67::,ra-only", "--ra-param=eth0,4", "--leasefile-ro")
	}
	tftp, err := h.StartBackground("dnsmasq", args...)
	r.must(err)
	r.t.Cleanup(tftp.Kill)
	r.awaitOutput(tftp, "TFTP root")
	var web net.Listener
	r.must(h.In(func() (err error) {
		web, err = net.Listen("tcp", ":80")
		return err
	}))
	r.t.Cleanup(func() { web.Close() })
	go http.Serve(web, http.FileServer(http.Dir(folder))) // It ends with the listener.
	return h
}

// start runs the client on a new host.
func (s subject) start(r *rig, link Link) *Background {
	pc, err := r.AddHost(r.t.Context(), "pc"+string(link), link, "")
	r.must(err)
	script := "hostname localhost; echo >/etc/resolv.conf; ip link set eth0 address " + trialHardware + "\n" +
		s.script + `
echo OUTCOME $(ip -4 -o addr show eth0 | grep -o 'inet.*scope'; ip route | cut -d' ' -f1-3
sed /^#/d /etc/resolv.conf) name $(hostname) END`
	if s.qemu != "" {
		script = qemuOnTheLink + s.qemu
	}
	// The clients that become daemons end with their PID namespace.
	client, err := pc.startConfined("unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-ec", script)
	r.must(err)
	r.t.Cleanup(client.Kill)
	return client
}

// outcomeOf waits for the outcome of a client. Names are in lower case, because the DNS ignores the case.
func outcomeOf(r *rig, client *Background) string {
	defer client.Kill()
	found := r.awaitOutput(client, `OUTCOME .* END|Bytes transferred = \d+ |Nothing to boot|`+
		`failed to load Boot\w+ "UEFI (PXE|HTTP)`)
	return strings.ToLower(found)
}

// awaitOutput waits until the output of a program matches a pattern, and returns the match.
func (r *rig) awaitOutput(b *Background, pattern string) (found string) {
	r.t.Helper()
	r.must(Poll(r.t.Context(), pattern, 4*time.Minute, func(context.Context) error {
		if found = regexp.MustCompile(pattern).FindString(b.Output()); found == "" {
			return fmt.Errorf("the output is %q", b.Output())
		}
		return nil
	}))
	return found
}
