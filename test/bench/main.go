// Command bench measures the DHCP exchanges per second of Port67, of other servers, and of a stateless
// responder, and their behaviour in storms. All run on this machine, one after the other. perfdhcp generates
// the load: distinct relayed clients, each with one complete DISCOVER-OFFER-REQUEST-ACK. The DHCPv6 clients
// are routers that request an address and a prefix.
//
// The command needs root, and Debian's kea-admin (perfdhcp). Servers that are not installed are skipped.
// Every run has a time limit, and no packet leaves the command's network namespaces.
//
// This package is test machinery.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"port67/test/lab"
)

func main() {
	opts := options{}
	flag.DurationVar(&opts.period, "period", 2*time.Second, "how long one rate is held")
	flag.IntVar(&opts.first, "first", 2000, "the first rate, in exchanges per second")
	flag.IntVar(&opts.last, "last", 60000, "the maximum rate")
	flag.IntVar(&opts.rounds, "rounds", 1, "number of measurements per server; the median is reported")
	flag.StringVar(&opts.only, "only", "",
		"measure only servers and jobs whose name matches one of these regular expressions, as in "+
			"^one node$,Kea single")
	flag.StringVar(&opts.page, "page", "", "write the table into this page, between its marks")
	flag.StringVar(&opts.keep, "keep", "", "add the results to this file, and report all results in it")
	flag.IntVar(&opts.hold, "hold", 0, "only hold this rate, and write profiles of the nodes to the folder of "+
		"-profiles")
	flag.StringVar(&opts.profiles, "profiles", "", "folder for the profiles NODE.cpu and NODE.allocs, of "+
		"-hold, of -idle, of a storm, of the changes of the large site, or of a job of the data centre")
	flag.IntVar(&opts.leases, "leases", 0, "number of leases to import into Port67 before the measurement")
	flag.IntVar(&opts.size, "size", 1_000_000, "number of leases of the large site, with 250 in each subnet")
	flag.IntVar(&opts.memory, "memory", 0, "memory that the node of the large site sees, in MiB; 0: as the "+
		"manual advises")
	flag.IntVar(&opts.racks, "racks", 2000, "number of subnets of the large data centre")
	flag.StringVar(&opts.bin, "bin", "", "measure port67d and dhcpctl of this folder; empty: build them")
	flag.StringVar(&opts.beside, "beside", "", "folder with the programs of the last release, whose failovers "+
		"and imports are measured too")
	flag.BoolVar(&opts.rates, "rates", false, "look for the clean rate only")
	flag.BoolVar(&opts.delays, "delays", false, "measure only how long clients wait, at equal rates")
	flag.DurationVar(&opts.idle, "idle", 0, "measure only the processor time of our nodes without clients, "+
		"for this duration")
	flag.BoolVar(&opts.verbose, "v", false, "print every run")
	flag.Parse()
	if err := run(context.Background(), opts); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

type options struct {
	period  time.Duration
	first   int
	last    int
	rounds  int
	only    string
	page    string
	keep    string
	verbose bool
	rates   bool
	delays  bool

	leases   int
	size     int
	memory   int
	racks    int
	bin      string
	beside   string
	hold     int
	idle     time.Duration
	profiles string
}

// wants reports whether a subject is selected.
func (o *options) wants(s subject) bool {
	if o.beside == "" && strings.HasSuffix(s.name, besideFailovers) {
		return false
	}
	if o.only == "" {
		return !s.extra
	}
	for part := range strings.SplitSeq(o.only, ",") {
		if matches, _ := regexp.MatchString(part, s.name); matches {
			return true
		}
	}
	return false
}

// subject is one server, or one group of servers, that is measured alone.
type subject struct {
	name   string
	commit string // how a lease is stored when its ACK is sent
	start  starterFunc
	needs  string // a program that may be missing
	extra  bool   // it is measured only if -only names it
	waits  bool   // only its delays at equal rates are measured

	site func(*site, context.Context) error // the steps for a large site, which replace all other measurements
}

// starterFunc starts a subject.
type starterFunc = func(ctx context.Context, opts options) (*testbed, error)

// testbed is a running subject, with a second host on which perfdhcp runs.
type testbed struct {
	load   *lab.Host
	six    bool       // whether DHCPv6 is measured
	addr   netip.Addr // the address of the load host
	target []string   // the arguments that set perfdhcp's destination
	lab    *lab.Lab
	nodes  []*lab.Node // the Port67 nodes
	stop   func() error
}

// servers returns the addresses to which a relay agent sends each message.
func (b *testbed) servers() (all []netip.Addr) {
	if one, err := netip.ParseAddr(b.target[0]); err == nil && !one.IsMulticast() {
		return []netip.Addr{one}
	}
	for _, n := range b.nodes {
		if all = append(all, netip.MustParseAddr(n.Addr)); b.six {
			all[len(all)-1] = addr6(n)
		}
	}
	return all
}

// The subjects that others are compared with.
const (
	blind     = "blind responder"
	syncing   = "blind responder that syncs"
	keaSingle = "Kea single, memfile"
	keaPair   = "Kea hot-standby pair"
	dhcpd     = "ISC dhcpd"
)

// six is the name prefix of DHCPv6 subjects.
const six = "DHCPv6: "

// subjects returns all subjects. Those of the page come first, with the usual deployment at their head.
func subjects() []subject {
	pair := starter(serverOptions{pair: true}, startKea)
	pair6 := starter(serverOptions{pair: true, six: true}, startKea)
	single := starter(serverOptions{}, startKea)
	single6 := starter(serverOptions{six: true}, startKea)
	isc := starter(serverOptions{}, startDhcpd)
	isc6 := starter(serverOptions{six: true}, startDhcpd)
	return []subject{
		{name: "three nodes", commit: "majority, synced", start: startCluster(3, broadcast)},
		{name: keaPair, commit: "partner's memory", start: pair, needs: "kea-dhcp4"},
		{name: keaSingle, commit: "written, not synced", start: single, needs: "kea-dhcp4"},
		{name: six + "three nodes", commit: "majority, synced", start: startCluster6(3, multicast)},
		{name: six + keaPair, commit: "partner's memory", start: pair6, needs: "kea-dhcp6"},
		{name: "three nodes" + inFailovers, start: startCluster(3, broadcast)},
		{name: "three nodes" + besideFailovers, start: withBeside(startCluster(3, broadcast))},
		{name: six + "three nodes" + inFailovers, start: startCluster6(3, multicast)},
		{name: six + "three nodes" + besideFailovers, start: withBeside(startCluster6(3, multicast))},
		{name: "three nodes" + inStorm, start: startCluster(3, broadcast)},
		{name: "one node" + inStorm, start: startCluster(1, broadcast)},
		{name: six + "three nodes" + inStorm, start: startCluster6(3, multicast)},
		{name: six + "one node" + inStorm, start: startCluster6(1, multicast)},
		{name: costsSubject, start: startCluster(3, broadcast)},
		{name: secsSubject, start: startCluster(3, broadcast)},
		{name: siteOfNode, start: startCluster(1, toOne), site: (*site).ofNode},
		{name: siteOfKea, start: startEmpty, site: (*site).ofKea, needs: "kea-dhcp4"},

		{extra: true, name: "three nodes, load to one", commit: "majority, synced", start: startCluster(3, toOne)},
		{extra: true, name: "three nodes, load spread", commit: "majority, synced", start: startCluster(3, spread)},
		{extra: true, name: "one node", commit: "synced", start: startCluster(1, toOne)},
		{extra: true, name: "one node, " + limited, start: withQuota(startCluster(1, broadcast))},
		{extra: true, name: "three nodes, " + limited + " each", start: withQuota(startCluster(3, broadcast))},
		{extra: true, name: "five nodes, " + limited + " each", start: withQuota(startCluster(5, broadcast))},
		{extra: true, name: blind, commit: "forgotten", start: startBlind},
		{extra: true, name: syncing, start: startSyncing, waits: true},
		{extra: true, name: dhcpd, commit: "synced", start: isc, needs: "dhcpd"},
		{extra: true, name: six + "one node", commit: "synced", start: startCluster6(1, toOne6)},
		{extra: true, name: six + keaSingle, commit: "written, not synced", start: single6, needs: "kea-dhcp6"},
		{extra: true, name: six + dhcpd, commit: "synced", start: isc6, needs: "dhcpd"},
	}
}

func run(ctx context.Context, opts options) (err error) {
	if opts.racks < racksMin {
		return fmt.Errorf("-racks is %d, but the jobs need at least %d", opts.racks, racksMin)
	}
	restore, err := widenSockets(opts)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, restore()) }()
	found, err := kept(opts.keep)
	if err != nil {
		return err
	}
	for round := range opts.rounds {
		var together []subject
		for _, s := range subjects() {
			isLimited := strings.Contains(s.name, limited)
			if !opts.wants(s) || s.waits && opts.rates || isLimited && opts.delays {
				continue
			}
			if isLimited && opts.hold == 0 && opts.idle == 0 {
				together = append(together, s)
				continue
			}
			if _, err := exec.LookPath(s.needs); s.needs != "" && err != nil {
				fmt.Printf("%s: skipped, because %s is not installed\n", s.name, s.needs)
				continue
			}
			f, err := measure(ctx, s, opts)
			if err != nil {
				return fmt.Errorf("round %d, %s: %w", round+1, s.name, err)
			}
			found[s.name] = append(found[s.name], f)
			if err := keep(found, opts.keep); err != nil {
				return err
			}
		}
		if err := errors.Join(compareLimited(ctx, together, opts, found), keep(found, opts.keep)); err != nil {
			return fmt.Errorf("round %d: %w", round+1, err)
		}
	}
	if opts.hold > 0 || opts.idle > 0 {
		return nil
	}
	// After an error, the earlier results are still reported.
	err = errors.Join(measureCentres(ctx, opts, found), measureComparisons(ctx, opts, found),
		measurePeaks(ctx, opts, found), measureAckDelays(ctx, opts, found), measurePairs(ctx, opts, found))
	return errors.Join(err, tell(found, opts),
		checkFailover(found), checkSecs(found), checkLookUps(found), checkCentre(found))
}

// keep saves the results, if a file is given.
func keep(found map[string][]figures, file string) error {
	if file == "" {
		return nil
	}
	text, err := json.Marshal(found)
	if err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}

// kept reads the results of earlier runs, if a file is given.
func kept(file string) (map[string][]figures, error) {
	found := map[string][]figures{}
	if file == "" {
		return found, nil
	}
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return found, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &found)
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", file, err)
	}
	return found, err
}

// widenSockets sets the default socket buffer to 4 MiB. perfdhcp does not set a buffer size, and sends and
// receives in one thread. So it would drop the answers that arrive while it waits for a processor, and these
// losses would be blamed on the server. The large site and the data centre do not need this setting of the
// whole machine.
func widenSockets(opts options) (restore func() error, err error) {
	hasRate := slices.ContainsFunc(subjects(), func(s subject) bool { return opts.wants(s) && s.site == nil })
	hasPeak := slices.ContainsFunc(peaks(), func(p peak) bool { return opts.wants(p.subject) })
	if !hasRate && !hasPeak {
		return func() error { return nil }, nil
	}
	const file = "/proc/sys/net/core/rmem_default"
	before, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return func() error { return os.WriteFile(file, before, 0) }, os.WriteFile(file, []byte("4194304"), 0)
}

// measure starts a subject, finds its rates, and stops it.
func measure(ctx context.Context, s subject, opts options) (figures, error) {
	ctx, cancel := context.WithTimeout(ctx, 40*time.Minute)
	defer cancel()
	b, err := s.start(ctx, opts)
	if err != nil {
		return figures{}, err
	}
	if strings.HasSuffix(s.name, inStorm) {
		f, err := storms(ctx, s.name, b, opts)
		return f, errors.Join(err, b.stop())
	}
	if strings.Contains(s.name, inFailovers) {
		f, err := failovers(ctx, s.name, b, opts)
		return f, errors.Join(err, b.stop())
	}
	if s.name == costsSubject {
		f, err := costs(ctx, b, opts)
		return f, errors.Join(err, b.stop())
	}
	if s.name == secsSubject {
		f, err := compareSecs(ctx, b, opts)
		return f, errors.Join(err, b.stop())
	}
	if s.site != nil {
		f, err := measureSite(ctx, b, opts, s.site)
		return f, errors.Join(err, b.stop())
	}
	if opts.idle > 0 {
		return figures{}, errors.Join(idle(ctx, s.name, b, opts), b.stop())
	}
	if opts.hold > 0 {
		return figures{}, errors.Join(hold(ctx, s.name, b, opts), b.stop())
	}
	waited := figures{}
	if !opts.rates {
		waited, err = waiting(ctx, s, b, opts)
	}
	if err != nil || opts.delays || s.waits {
		return waited, errors.Join(err, b.stop())
	}
	f, err := ramp(s.name, opts.first, opts, func(rate int) (runResult, error) { return sustain(ctx, b, rate, opts) })
	f.Equal, f.Hall = waited.Equal, waited.Hall
	return f, errors.Join(err, b.stop())
}

// waiting measures the delays in normal operation, and when a whole site is powered on.
func waiting(ctx context.Context, s subject, b *testbed, opts options) (f figures, err error) {
	f.Equal, err = atEqualRates(ctx, s.name, b, opts)
	if err != nil || opts.delays || b.six || strings.HasPrefix(s.name, blind) {
		return f, err
	}
	f.Hall, err = switchedOn(ctx, b)
	if opts.verbose && err == nil {
		fmt.Printf("%-26s power-on: %v\n", s.name, f.Hall)
	}
	return f, err
}
