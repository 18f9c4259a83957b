package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
)

// The figures of a comparison.
const (
	costOurs = "processor time, ms"
	costPeer = "processor time of the peer, ms"
)

// smallChange is the name prefix of the comparisons, after inCentre.
const smallChange = "small change: "

// provisionedHosts is the number of hosts in the first file of a provisioning system.
const provisionedHosts = 2000

// comparison is a job whose limit is the cost of the same change in another server.
type comparison struct {
	job
	peer     string
	ratioMax float64

	fill      func(*centre, context.Context) error
	startPeer func(context.Context, options) (*peer, error)
	// missing names what the peer needs and this run lacks, or returns "".
	missing func(options) string
}

// peer is the running server of a comparison.
type peer struct {
	change func(context.Context) (time.Duration, error) // returns the processor time of one change
	stop   func() error
}

func comparisons() []comparison {
	return []comparison{
		{
			job: job{
				name:    smallChange + "config apply changes one subnet",
				prepare: (*centre).previewDNS,
				run:     (*centre).changeDNS,
				withCtl: true,
			},
			peer:      "config-reload of Kea",
			ratioMax:  0.5,
			fill:      (*centre).fill,
			startPeer: startKeaCentre,
			missing: func(options) string {
				if _, err := exec.LookPath("kea-dhcp4"); err != nil {
					return "kea-dhcp4"
				}
				return ""
			},
		},
		{
			job: job{
				name:    smallChange + "sync adds one of 2,000 hosts",
				run:     addHost(syncHosts),
				withCtl: true,
			},
			peer:      "import --apply of the last release",
			ratioMax:  1,
			fill:      provision(syncHosts),
			startPeer: startImporter,
			missing: func(opts options) string {
				if opts.beside == "" {
					return "-beside"
				}
				return ""
			},
		},
	}
}

// measureComparisons adds the rounds of the selected comparisons to found.
func measureComparisons(ctx context.Context, opts options, found map[string][]figures) error {
	for _, c := range comparisons() {
		name := inCentre + c.name
		if !opts.wants(subject{name: name}) {
			continue
		}
		if missing := c.missing(opts); missing != "" {
			fmt.Printf("%s: skipped, because it needs %s\n", name, missing)
			continue
		}
		rounds, err := c.compare(ctx, opts)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		found[name] = append(found[name], rounds...)
		if err := keep(found, opts.keep); err != nil {
			return err
		}
	}
	return nil
}

// compare alternates between the servers, so that a change in the speed of the machine affects both.
func (c comparison) compare(ctx context.Context, opts options) (rounds []figures, err error) {
	node, err := startCentre(ctx, opts, opts.racks, c.fill)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, node.stop()) }()
	other, err := c.startPeer(ctx, opts)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.peer, err)
	}
	defer func() { err = errors.Join(err, other.stop()) }()
	profiled := profileAll(ctx, node.nodes, opts)
	for range opts.rounds {
		theirs, err := other.change(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.peer, err)
		}
		ours, elapsed, err := c.alone(ctx, node)
		if err != nil {
			return nil, err
		}
		longest, err := c.longestWait(ctx, node)
		if err != nil {
			return nil, err
		}
		if opts.verbose {
			fmt.Printf("%s: %v of processor time, in %v; wait %v; peer %v\n", c.name, ours, elapsed, longest, theirs)
		}
		rounds = append(rounds, figures{Costs: []cost{
			{costOurs, 1000 * ours.Seconds()},
			{costPeer, 1000 * theirs.Seconds()},
			{rowWait, 1000 * longest.Seconds()},
		}})
	}
	return rounds, profiled()
}

// comparisonTable returns the table of the small changes.
func comparisonTable(found map[string][]figures) table.Writer {
	t := newTable("change", "Port67, ms", "peer", "peer, ms", "ratio", "limit", "longest wait, ms")
	for _, c := range comparisons() {
		if rounds := found[inCentre+c.name]; len(rounds) > 0 {
			t.AppendRow(table.Row{
				strings.TrimPrefix(c.name, smallChange), costText(rounds, costOurs), c.peer, costText(rounds, costPeer),
				costSeries(rounds, costOurs).ratio(costSeries(rounds, costPeer)), fmt.Sprint(c.ratioMax),
				costText(rounds, rowWait),
			})
		}
	}
	return t
}

// dnsServer returns another address in each turn.
func dnsServer(turn int) string { return fmt.Sprintf("10.68.%d.%d", turn/250, 1+turn%250) }

// withOtherDNS returns the configuration with another DNS server for the last rack.
func (c *centre) withOtherDNS() string {
	return c.config(settings{last: ", options: {domain-name-servers: [" + dnsServer(c.turn) + "]}"})
}

// previewDNS shows that the preview of changeDNS plays the machines of the rack that have asked.
func (c *centre) previewDNS(ctx context.Context) error {
	preview, err := c.ctlWithFile(ctx, c.withOtherDNS(), "config", "diff") // A difference is an error too.
	if wrong := expect(preview, fmt.Sprint(leasesPerRack/2, " clients get ")); wrong != nil {
		return errors.Join(wrong, err)
	}
	return nil
}

func (c *centre) changeDNS(ctx context.Context) error {
	result, err := c.ctlWithFile(ctx, c.withOtherDNS(), "config", "apply", "--yes")
	return errors.Join(err, expect(result, "is active"))
}

// startKeaCentre starts Kea with the subnets, reservations and leases of the large data centre.
func startKeaCentre(ctx context.Context, opts options) (*peer, error) {
	b, err := startEmpty(ctx, opts)
	if err != nil {
		return nil, err
	}
	s := &site{testbed: b, options: opts, node: b.lab.Node(1)}
	_, leases := centreTables(opts.racks)
	_, err = s.untilFirstACK(ctx, func() error {
		if err := s.configureRacks(dnsServer(0)); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(keaFolder(s.node), "leases.csv"), []byte(leases), 0o600); err != nil {
			return err
		}
		return runKea(s.node, "kea-dhcp4")
	})
	if err != nil {
		return nil, errors.Join(err, b.stop())
	}
	turn := 0
	change := func(ctx context.Context) (time.Duration, error) {
		turn++
		return s.reloadRacks(ctx, dnsServer(turn))
	}
	return &peer{change, b.stop}, nil
}

// configureRacks writes Kea's configuration of the data centre, with a DNS server for the last rack.
func (s *site) configureRacks(dns string) error {
	var subnets strings.Builder
	for rack := range s.racks {
		var hosts []string
		for i := range reservedPerRack {
			m := inRack(rack, i)
			hosts = append(hosts,
				fmt.Sprintf(`{"hw-address": %q, "ip-address": %q, "hostname": %q}`, m.hardware, m.address, m.name))
		}
		options := ""
		if rack == s.racks-1 {
			options = fmt.Sprintf(`"option-data": [{"name": "domain-name-servers", "data": %q}],`, dns)
		}
		fmt.Fprintf(&subnets, `, {"id": %d, "subnet": "%[2]s.0/24", "pools": [{"pool": "%[2]s.%[3]d-%[2]s.250"}],
%[4]s "reservations": [%[5]s]}`,
			2+rack, siteNetwork(rack), 10+reservedPerRack, options, strings.Join(hosts, ","))
	}
	return writeKeaConfig(s.node, false, "", subnets.String())
}

// reloadRacks returns Kea's processor time for the change of one DNS server. Kea must have kept its leases.
func (s *site) reloadRacks(ctx context.Context, dns string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, jobMax)
	defer cancel()
	pid, err := keaPID(s.node)
	if err != nil {
		return 0, err
	}
	if err := s.configureRacks(dns); err != nil {
		return 0, err
	}
	before, err := awaitQuiet(ctx, pid)
	if err != nil {
		return 0, err
	}
	if _, err := s.askKea("config-reload", map[string]string{}); err != nil {
		return 0, err
	}
	after, err := awaitQuiet(ctx, pid)
	if err != nil {
		return 0, err
	}
	leases, err := s.askKea("statistic-get",
		map[string]string{"name": fmt.Sprintf("subnet[%d].assigned-addresses", 1+s.racks)})
	return after - before, errors.Join(err, expect(leases, fmt.Sprintf("[ [ %d,", leasesPerRack)))
}

// follower makes a node serve the file of a provisioning system.
type follower func(ctx context.Context, c *centre, file string) error

func syncHosts(ctx context.Context, c *centre, file string) error {
	site := filepath.Join(c.lab.Dir(), "site.yaml")
	args := []string{"sync", "isc", "--site", site, "--state", filepath.Join(c.lab.Dir(), "sync")}
	if c.hosts == provisionedHosts {
		args = append(args, "--accept")
		const own = "subnets:\n  - {prefix: 10.67.0.0/16, name: servers}\n"
		if err := os.WriteFile(site, []byte(own), 0o600); err != nil {
			return err
		}
	}
	_, err := c.ctlWithFile(ctx, file, args...)
	return err
}

func importHosts(ctx context.Context, c *centre, file string) error {
	_, err := c.ctlWithFile(ctx, file, "import", "isc", "--apply", "--yes")
	return err
}

// startImporter starts a node of the last release, which follows the file with import --apply.
func startImporter(ctx context.Context, opts options) (*peer, error) {
	opts.bin = opts.beside
	c, err := startCentre(ctx, opts, opts.racks, provision(importHosts))
	if err != nil {
		return nil, err
	}
	change := func(ctx context.Context) (time.Duration, error) {
		used, _, err := job{run: addHost(importHosts), withCtl: true}.alone(ctx, c)
		return used, err
	}
	return &peer{change, c.stop}, nil
}

// provisioned returns a host of the provisioning system. Further hosts are spread over the same racks.
func provisioned(i int) machine {
	const racks = provisionedHosts / reservedPerRack
	return inRack(i%racks, i/racks)
}

// dhcpdConfig returns a file for ISC dhcpd with that number of hosts.
func dhcpdConfig(hosts int) string {
	var text strings.Builder
	text.WriteString("authoritative;\ndefault-lease-time 86400;\nmax-lease-time 86400;\n" +
		"subnet 10.67.0.0 netmask 255.255.0.0 { range 10.67.16.0 10.67.255.250; }\n")
	for rack := range provisionedHosts / reservedPerRack {
		fmt.Fprintf(&text, "subnet %[1]s.0 netmask 255.255.255.0 { option routers %[1]s.1; }\n", siteNetwork(rack))
	}
	for i := range hosts {
		m := provisioned(i)
		fmt.Fprintf(&text, "host %s {\n  hardware ethernet %s;\n  fixed-address %s;\n  option host-name %[1]q;\n"+
			"  filename \"pxelinux.0\";\n  next-server 10.67.0.100;\n}\n", m.name, m.hardware, m.address)
	}
	return text.String()
}

// provision returns the step that gives a node the first file. Then all hosts ask for their addresses.
func provision(follow follower) func(*centre, context.Context) error {
	return func(c *centre, ctx context.Context) error {
		c.hosts = provisionedHosts
		if err := follow(ctx, c, dhcpdConfig(c.hosts)); err != nil {
			return err
		}
		var all []machine
		for i := range c.hosts {
			all = append(all, provisioned(i))
		}
		return c.ask(all...)
	}
}

// addHost returns a job that adds one host to the file. The host must get its address at once.
func addHost(follow follower) func(*centre, context.Context) error {
	return func(c *centre, ctx context.Context) error {
		c.hosts++
		if err := follow(ctx, c, dhcpdConfig(c.hosts)); err != nil {
			return err
		}
		return c.ask(provisioned(c.hosts - 1))
	}
}
