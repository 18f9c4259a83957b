package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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

// comparison is a job that is measured beside the same job in another server.
type comparison struct {
	job
	peer string
	// The limits of the processor time: as a share of that of the peer, and in milliseconds. 0 is none.
	ratioMax, costMaxMs float64
	halfSize            bool // the data centre has half of its racks

	fill      action
	startPeer func(context.Context, options) (*peer, error)
	needs     string // the program of the peer; empty: the last release
}

// action is something that is done to a data centre.
type action = func(*centre, context.Context) error

// peer is the running server of a comparison.
type peer struct {
	change func(context.Context) (time.Duration, error) // returns the processor time of one change
	stop   func() error
}

func comparisons() []comparison {
	besideLastRelease := func(name string, fill, run action, limits comparison) comparison {
		c := limits
		c.job = job{name: smallChange + name, run: run, withCtl: true}
		c.peer = "the last release"
		c.fill = fill
		c.startPeer = inLastRelease(fill, run)
		return c
	}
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
			needs:     "kea-dhcp4",
		},
		{
			job:       job{name: smallChange + "sync isc adds one of 2,000 hosts", run: syncISC().addHost, withCtl: true},
			peer:      "import --apply of the last release",
			ratioMax:  1,
			fill:      syncISC().fill,
			startPeer: inLastRelease(importISC().fill, importISC().addHost),
		},
		besideLastRelease("sync kea adds one of 2,000 hosts with classes", syncKea().fill, syncKea().addHost,
			comparison{ratioMax: 1.25}), // The margin is for the noise of a run.
		besideLastRelease("sync kea finds no change", syncKea().fill, syncKea().follow, comparison{costMaxMs: 300}),
		besideLastRelease("block add", (*centre).fill, (*centre).blockDevice,
			comparison{costMaxMs: 300, halfSize: true}),
		besideLastRelease("lease list --search finds one lease", (*centre).fill, (*centre).searchLease,
			comparison{halfSize: true}),
		{
			job:       job{name: smallChange + "10,000 DNS queries", run: (*centre).askForNames, runs: 1},
			peer:      "dnsmasq",
			ratioMax:  1.5,
			halfSize:  true,
			fill:      (*centre).serveNames,
			startPeer: startDnsmasq,
			needs:     "dnsmasq",
		},
	}
}

// againstLastRelease reports whether the peer is the last release instead of another server.
func (c comparison) againstLastRelease() bool { return c.needs == "" }

// missing names what the peer needs and this run lacks, or returns "".
func (c comparison) missing(opts options) string {
	if c.againstLastRelease() && opts.beside == "" {
		return "-beside"
	}
	if _, err := exec.LookPath(c.needs); c.needs != "" && err != nil {
		return c.needs
	}
	return ""
}

// describeLimit returns the limit for the table, which omits comparisons with the last release.
func (c comparison) describeLimit() string {
	switch {
	case c.ratioMax > 0 && !c.againstLastRelease():
		return fmt.Sprint(c.ratioMax)
	case c.costMaxMs > 0:
		return fmt.Sprint(c.costMaxMs, " ms")
	}
	return "-"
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
	if c.halfSize {
		opts.racks /= 2
	}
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
	t := newTable("job", "Port67, ms", "peer", "peer, ms", "ratio", "limit", "longest wait, ms")
	for _, c := range comparisons() {
		rounds := found[inCentre+c.name]
		if len(rounds) == 0 {
			continue
		}
		ofPeer := table.Row{"-", "-", "-"}
		if !c.againstLastRelease() {
			ratio := costSeries(rounds, costOurs).ratio(costSeries(rounds, costPeer))
			ofPeer = table.Row{c.peer, costText(rounds, costPeer), ratio}
		}
		ours := table.Row{strings.TrimPrefix(c.name, smallChange), costText(rounds, costOurs)}
		t.AppendRow(slices.Concat(ours, ofPeer, table.Row{c.describeLimit(), costText(rounds, rowWait)}))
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
			hosts = append(hosts, inRack(rack, i).keaHost())
		}
		options := ""
		if rack == s.racks-1 {
			options = fmt.Sprintf(`"option-data": [{"name": "domain-name-servers", "data": %q}],`, dns)
		}
		fmt.Fprintf(&subnets, `, {"id": %d, "subnet": "%[2]s.0/24", "pools": [{"pool": "%[2]s.%[3]d-%[2]s.250"}],
%[4]s "reservations": [%[5]s]}`,
			2+rack, siteNetwork(rack), 10+reservedPerRack, options, strings.Join(hosts, ","))
	}
	return writeKeaConfig(s.node, serverOptions{}, "", subnets.String())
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
	used, err := processorTimeFor(ctx, pid, func() error {
		_, err := s.askKea("config-reload", map[string]string{})
		return err
	})
	if err != nil {
		return 0, err
	}
	leases, err := s.askKea("statistic-get",
		map[string]string{"name": fmt.Sprintf("subnet[%d].assigned-addresses", 1+s.racks)})
	return used, errors.Join(err, expect(leases, fmt.Sprintf("[ [ %d,", leasesPerRack)))
}

// processorTimeFor returns the processor time that a server needs for an action, until it is quiet again.
func processorTimeFor(ctx context.Context, pid int, act func() error) (time.Duration, error) {
	before, err := awaitQuiet(ctx, pid)
	if err != nil {
		return 0, err
	}
	if err := act(); err != nil {
		return 0, err
	}
	after, err := awaitQuiet(ctx, pid)
	return after - before, err
}

// inLastRelease returns a function that starts a node of the last release, which does a job.
func inLastRelease(fill, run action) func(context.Context, options) (*peer, error) {
	return func(ctx context.Context, opts options) (*peer, error) {
		opts.bin = opts.beside
		c, err := startCentre(ctx, opts, opts.racks, fill)
		if err != nil {
			return nil, err
		}
		change := func(ctx context.Context) (time.Duration, error) {
			used, _, err := job{run: run, withCtl: true}.alone(ctx, c)
			return used, err
		}
		return &peer{change, c.stop}, nil
	}
}

// blockDevice blocks a machine that has a lease, and no reservation.
func (c *centre) blockDevice(ctx context.Context) error {
	m := inRack(c.rack(), leasesPerRack-2)
	result, err := c.ctl(ctx, "block", "add", m.hardware, "--yes")
	return errors.Join(err, expect(result, "blocked, revision"))
}

func (c *centre) searchLease(ctx context.Context) error {
	m := inRack(c.rack(), leasesPerRack-1)
	list, err := c.ctl(ctx, "lease", "list", "--search", m.name)
	return errors.Join(err, expect(list, m.hardware, m.address))
}
