package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"port67/test/lab"
)

// startEmpty returns a testbed whose only server host runs nothing yet.
func startEmpty(ctx context.Context, _ options) (*testbed, error) {
	l, err := lab.New(ctx, lab.Options{Nodes: 1, Members: -1})
	if err != nil {
		return nil, err
	}
	return newBed(ctx, l, false, toOne)
}

// ofKea measures Kea through its control socket. Kea reads its lease file at each start and at each reload,
// so the start is also its import, and one reload stands for three.
func (s *site) ofKea(ctx context.Context) error {
	dir := keaFolder(s.node)
	if err := s.configureKea(firstDNS); err != nil {
		return err
	}
	if err := writeLeases(filepath.Join(dir, "leases.csv"), s.size); err != nil {
		return err
	}
	took, err := s.untilFirstACK(ctx, func() error { return runKea(s.node, "kea-dhcp4") })
	if err != nil {
		return err
	}
	s.add(rowImport, took.Seconds())
	s.add(rowStart, took.Seconds())
	pid, err := keaPID(s.node)
	if err != nil {
		return err
	}
	return errors.Join(
		s.addChanges(ctx, 1, s.reloadKea),
		s.addLookUps(rowAddress, siteAddress, func(a string) (string, error) {
			return s.askKea("lease4-get", map[string]string{"ip-address": a})
		}),
		s.addLookUps(rowName, siteName, func(name string) (string, error) {
			return s.askKea("lease4-get-by-hostname", map[string]string{"hostname": name})
		}),
		s.addPeak(rowPeak, pid))
}

func keaPID(n *lab.Node) (int, error) {
	files, _ := filepath.Glob(filepath.Join(keaFolder(n), "kea.kea-dhcp?.pid")) // The pattern is valid.
	if len(files) != 1 {
		return 0, fmt.Errorf("%s has %d files with Kea's process ID, want one", keaFolder(n), len(files))
	}
	text, err := os.ReadFile(files[0])
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

// configureKea writes the configuration of the site with a DNS server.
func (s *site) configureKea(dns string) error {
	hooks, err := hooksFolder()
	if err != nil {
		return err
	}
	var subnets strings.Builder
	for i := range s.subnets() {
		fmt.Fprintf(&subnets, `, {"id": %d, "subnet": "%[2]s.0/24", "pools": [{"pool": "%[2]s.2-%[2]s.254"}],
"option-data": [{"name": "routers", "data": "%[2]s.1"}]}`, 2+i, siteNetwork(i))
	}
	keys := fmt.Sprintf(`"hooks-libraries": [{"library": "%s/libdhcp_lease_cmds.so"}],
"option-data": [{"name": "domain-name-servers", "data": "%s"}],`, hooks, dns)
	return writeKeaConfig(s.node, serverOptions{}, keys, subnets.String())
}

func (s *site) reloadKea(dns string) error {
	if err := s.configureKea(dns); err != nil {
		return err
	}
	_, err := s.askKea("config-reload", map[string]string{})
	return err
}

// askKea sends a command, and returns the arguments of the answer.
func (s *site) askKea(command string, arguments map[string]string) (string, error) {
	conn, err := net.Dial("unix", filepath.Join(keaFolder(s.node), "ctl"))
	if err != nil {
		return "", err
	}
	defer conn.Close()
	var answer struct {
		Result    int
		Text      string
		Arguments json.RawMessage
	}
	err = errors.Join(
		conn.SetDeadline(time.Now().Add(arrivalsMax)),
		json.NewEncoder(conn).Encode(map[string]any{"command": command, "arguments": arguments}),
		json.NewDecoder(conn).Decode(&answer))
	if err == nil && answer.Result != 0 {
		err = fmt.Errorf("%s: %s", command, answer.Text)
	}
	return string(answer.Arguments), err
}
