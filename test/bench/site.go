package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"port67/internal/wallclock"
	"port67/test/lab"
)

// The subjects that hold the leases of a large site.
const (
	siteOfNode = "large site: one node"
	siteOfKea  = "large site: Kea"
)

// The rows that both subjects have.
const (
	rowImport  = "import the leases, s"
	rowStart   = "start until the first ACK, s"
	rowChange  = "change the DNS server, s"
	rowWait    = "longest wait of a new client meanwhile, ms"
	rowAddress = "find a device by its address, ms"
	rowName    = "find a device by its exact name, ms"
	rowPeak    = "peak memory after the changes and look-ups, MiB"
)

const (
	leasesPerSubnet = 250
	siteRate        = 50 // new clients per second, during an import, a start or a change
	lookUps         = 25
	firstDNS        = "10.67.0.53"
)

// site measures one server with many leases and subnets.
type site struct {
	*testbed
	options
	node  *lab.Node
	costs []cost
}

// measureSite runs steps, which add the rows of the table.
func measureSite(ctx context.Context, b *testbed, opts options, steps func(*site, context.Context) error,
) (figures, error) {
	s := &site{testbed: b, options: opts, node: b.lab.Node(1)}
	err := steps(s, ctx)
	return figures{Costs: s.costs}, err
}

func (s *site) add(row string, value float64) {
	s.costs = append(s.costs, cost{row, value})
	if s.verbose {
		fmt.Printf("%-50s %8.1f\n", row, value)
	}
}

func (s *site) addPeak(row string, pid int) error {
	peak, err := peakMiB(pid)
	s.add(row, peak)
	return err
}

func (s *site) subnets() int { return (s.size + leasesPerSubnet - 1) / leasesPerSubnet }

// siteNetwork returns the first three octets of a subnet.
func siteNetwork(subnet int) string { return fmt.Sprintf("16.%d.%d", subnet>>8, subnet&255) }

func siteAddress(lease int) string {
	return fmt.Sprintf("%s.%d", siteNetwork(lease/leasesPerSubnet), 2+lease%leasesPerSubnet)
}

func siteName(lease int) string { return fmt.Sprintf("host-%d.example.org", lease) }

// leaseColumns is the first line of a lease file of Kea.
const leaseColumns = "address,hwaddr,client_id,valid_lifetime,expire,subnet_id," +
	"fqdn_fwd,fqdn_rev,hostname,state,user_context"

// writeLeases writes a lease file of Kea. Each client has a client identifier and a name.
func writeLeases(name string, leases int) error {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(file)
	fmt.Fprintln(w, leaseColumns)
	end := time.Now().Add(24 * time.Hour).Unix()
	for i := range leases {
		hardware := fmt.Sprintf("06:00:%02x:%02x:%02x:%02x", i>>24, i>>16&255, i>>8&255, i&255)
		fmt.Fprintf(w, "%s,%s,01:%s,86400,%d,%d,0,0,%s,0,\n",
			siteAddress(i), hardware, hardware, end, 2+i/leasesPerSubnet, siteName(i))
	}
	return errors.Join(w.Flush(), file.Close())
}

// untilFirstACK calls start, and returns the time until a new client has an address.
func (s *site) untilFirstACK(ctx context.Context, start func() error) (time.Duration, error) {
	took, _, err := amongClients(ctx, s.testbed, siteRate, 0, func(c *crowd) error {
		if err := start(); err != nil {
			return err
		}
		within, stop := context.WithTimeout(ctx, arrivalsMax)
		defer stop()
		for !c.anyBound() {
			if !wallclock.Sleep(within, 10*time.Millisecond) {
				return fmt.Errorf("no ACK within %v of the start", arrivalsMax)
			}
		}
		return nil
	})
	return took, err
}

// addChanges adds the median time of count changes, and the longest wait of a client during any change.
func (s *site) addChanges(ctx context.Context, count int, change func(dns string) error) error {
	var times, waits []time.Duration
	for i := range count {
		took, longest, err := amongClients(ctx, s.testbed, siteRate, time.Second, func(*crowd) error {
			return change(fmt.Sprint("10.67.0.", 54+i))
		})
		if err != nil {
			return err
		}
		times = append(times, took)
		waits = append(waits, longest)
	}
	s.add(rowChange, delaysOf(times).P50.Seconds())
	s.add(rowWait, 1000*slices.Max(waits).Seconds())
	return nil
}

// addLookUps adds the median time of find, for leases from all parts of the table. find gets the key of a
// lease, and its answer must contain the lease's address and name.
func (s *site) addLookUps(row string, key func(lease int) string, find func(key string) (string, error)) error {
	var times []time.Duration
	for i := range lookUps {
		lease := s.size * (2*i + 1) / (2 * lookUps)
		began := time.Now()
		answer, err := find(key(lease))
		if err != nil {
			return err
		}
		times = append(times, time.Since(began))
		if !strings.Contains(answer, siteAddress(lease)) || !strings.Contains(answer, siteName(lease)) {
			return fmt.Errorf("the answer for %s lacks the lease: %s", key(lease), answer)
		}
	}
	s.add(row, 1000*delaysOf(times).P50.Seconds())
	return nil
}
