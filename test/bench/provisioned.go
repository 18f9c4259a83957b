package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// provisionedHosts is the number of hosts in the first file of a provisioning system.
const provisionedHosts = 2000

// provisioner is a provisioning system, and the command that makes a node serve its file.
type provisioner struct {
	file    func(hosts int) string
	command []string
}

func syncISC() provisioner { return provisioner{dhcpdConfig, []string{"sync", "isc"}} }
func syncKea() provisioner { return provisioner{keaConfigWithClasses, []string{"sync", "kea"}} }
func importISC() provisioner {
	return provisioner{dhcpdConfig, []string{"import", "isc", "--apply", "--yes"}}
}

// follow runs the command for the current hosts.
func (p provisioner) follow(c *centre, ctx context.Context) error {
	return p.followWith(ctx, c)
}

func (p provisioner) followWith(ctx context.Context, c *centre, syncFlags ...string) error {
	args := p.command
	if args[0] == "sync" {
		args = append(args, "--site", c.siteFile(), "--state", filepath.Join(c.lab.Dir(), "sync"))
		args = append(args, syncFlags...)
	}
	_, err := c.ctlWithFile(ctx, p.file(c.hosts), args...)
	return err
}

func (c *centre) siteFile() string { return filepath.Join(c.lab.Dir(), "site.yaml") }

// fill gives a node the first file. Then all hosts ask for their addresses.
func (p provisioner) fill(c *centre, ctx context.Context) error {
	const own = "subnets:\n  - {prefix: 10.67.0.0/16, name: servers}\n"
	if err := os.WriteFile(c.siteFile(), []byte(own), 0o600); err != nil {
		return err
	}
	c.hosts = provisionedHosts
	if err := p.followWith(ctx, c, "--accept"); err != nil {
		return err
	}
	var all []machine
	for i := range c.hosts {
		all = append(all, provisioned(i))
	}
	return c.ask(all...)
}

// addHost adds one host to the file. The host must get its address at once.
func (p provisioner) addHost(c *centre, ctx context.Context) error {
	c.hosts++
	if err := p.follow(c, ctx); err != nil {
		return err
	}
	return c.ask(provisioned(c.hosts - 1))
}

// provisionedRacks is the number of racks over which the hosts of the provisioning system are spread.
const provisionedRacks = provisionedHosts / reservedPerRack

// provisioned returns a host of the provisioning system.
func provisioned(i int) machine { return inRack(i%provisionedRacks, i/provisionedRacks) }

// dhcpdConfig returns a file for ISC dhcpd with that number of hosts.
func dhcpdConfig(hosts int) string {
	var text strings.Builder
	text.WriteString("authoritative;\ndefault-lease-time 86400;\nmax-lease-time 86400;\n" +
		"subnet 10.67.0.0 netmask 255.255.0.0 { range 10.67.16.0 10.67.255.250; }\n")
	for rack := range provisionedRacks {
		fmt.Fprintf(&text, "subnet %[1]s.0 netmask 255.255.255.0 { option routers %[1]s.1; }\n", siteNetwork(rack))
	}
	for i := range hosts {
		m := provisioned(i)
		fmt.Fprintf(&text, "host %s {\n  hardware ethernet %s;\n  fixed-address %s;\n  option host-name %[1]q;\n"+
			"  filename \"pxelinux.0\";\n  next-server 10.67.0.100;\n}\n", m.name, m.hardware, m.address)
	}
	return text.String()
}

// keaConfigWithClasses returns a file for Kea in the form that xCAT writes: each host has a reservation, and
// a class for each kind of firmware, which selects its boot script.
func keaConfigWithClasses(hosts int) string {
	const loader = "(option[77].exists and (option[77].text == 'xNBA' or option[77].hex == 0x784e4241 or " +
		"substring(option[77].hex,1,4) == 'xNBA'))"
	firmwares := []struct{ name, test string }{
		{"bios", "option[93].hex == 0x0000"},
		{"uefi", "(option[93].hex == 0x0007 or option[93].hex == 0x0009 or option[93].hex == 0x0010)"},
	}
	var classes []string
	reservations := make([][]string, provisionedRacks)
	for i := range hosts {
		m := provisioned(i)
		for _, f := range firmwares {
			classes = append(classes, fmt.Sprintf(`{"name": "%[1]s-%[2]s",
"test": "%[3]s and %[4]s and pkt4.mac == 0x%[5]s", "boot-file-name": "http://10.67.0.100/nodes/%[1]s.%[2]s"}`,
				m.name, f.name, loader, f.test, strings.ReplaceAll(m.hardware, ":", "")))
		}
		rack := &reservations[i%provisionedRacks]
		*rack = append(*rack, m.keaHost())
	}
	subnets := `{"id": 1, "subnet": "10.67.0.0/16", "pools": [{"pool": "10.67.16.0-10.67.255.250"}]}`
	for rack, own := range reservations {
		subnets += fmt.Sprintf(`, {"id": %d, "subnet": "%s.0/24", "reservations": [%s]}`,
			2+rack, siteNetwork(rack), strings.Join(own, ",\n"))
	}
	return fmt.Sprintf(`{"Dhcp4": {"valid-lifetime": 86400, "client-classes": [%s], "subnet4": [%s]}}`,
		strings.Join(classes, ",\n"), subnets)
}

// keaHost returns the reservation of m in the form of Kea.
func (m machine) keaHost() string {
	return fmt.Sprintf(`{"hw-address": %q, "ip-address": %q, "hostname": %q}`, m.hardware, m.address, m.name)
}
