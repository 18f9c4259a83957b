package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"port67/client"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/storage"
)

// plugins is the folder in which make terraform has installed the provider for all tests.
var plugins string

func TestMain(m *testing.M) {
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "port67-terraform-")
		if err != nil {
			panic(err)
		}
		defer os.RemoveAll(dir)
		plugins = filepath.Join(dir, "plugins")
		build := exec.Command("make", "-s", "-C", "../..", "terraform", "PLUGINS="+plugins)
		if out, err := build.CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "make terraform: %v\n%s", err, out)
			return 1
		}
		return m.Run()
	}())
}

// network is a cluster, and a folder with a Terraform configuration for it.
type network struct {
	*testing.T
	cluster *admintest.Cluster
	api     adminv1.ReservationServiceClient
	access  adminv1.AccessServiceClient
	configs adminv1.ConfigServiceClient
	dir     string
	environ []string
	addr    string // the address of the node
	ca      string // the file with its CA certificate
}

// newNetwork starts the API of a cluster with a few subnets.
func newNetwork(t *testing.T) *network {
	t.Helper()
	return newNetworkAt(t, storage.Level)
}

// newNetworkAt is newNetwork for a cluster at a feature level.
func newNetworkAt(t *testing.T, level uint32) *network {
	t.Helper()
	cluster := admintest.SampleAt(t, level)
	if err := cluster.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	authority := admintest.NewAuthority(t)
	node := authority.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	own := authority.Named(t, "port67://"+admintest.ClusterID+"/admin/ada")
	socket := filepath.Join(t.TempDir(), "admin.sock")
	s, err := admintest.NewServer(admin.Options{
		Cluster: cluster, Listen: "127.0.0.1:0", Socket: socket,
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return node, authority.Pool(), nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- s.Run(ctx) }()
	conn, err := client.Dial(client.Options{Socket: socket})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = conn.Close()
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	cert, key, ca := authority.Files(t, own)
	n := &network{
		T: t, cluster: cluster, api: adminv1.NewReservationServiceClient(conn), access: adminv1.NewAccessServiceClient(conn),
		addr: s.Addr().String(), ca: ca, configs: adminv1.NewConfigServiceClient(conn),
	}
	n.environ = append(os.Environ(), "DHCPCTL_SERVER="+n.addr, "DHCPCTL_CA="+ca, "DHCPCTL_CERT="+cert, "DHCPCTL_KEY="+key)
	n.dir = n.folder()
	return n
}

// folder returns a new folder for a configuration, in which Terraform finds the provider without a registry.
func (n *network) folder() string {
	n.Helper()
	dir := n.TempDir()
	n.write(dir, "cli.tfrc", fmt.Sprintf("disable_checkpoint = true\nprovider_installation {\n  filesystem_mirror {\n"+
		"    path = %q\n  }\n}\n", plugins))
	return dir
}

func (n *network) write(dir, name, text string) {
	n.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		n.Fatal(err)
	}
}

// head is the first part of every configuration.
const head = `terraform {
  required_providers {
    port67 = {
      source = "terraform.local/port67/port67"
    }
  }
}
`

// run runs Terraform, or OpenTofu if there is no Terraform.
func (n *network) run(dir string, args ...string) (string, error) {
	n.Helper()
	return n.shell(dir, "", append([]string{program(n.T)}, args...)...)
}

func program(t *testing.T) string {
	t.Helper()
	for _, name := range []string{"terraform", "tofu"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Fatal("neither terraform nor tofu is in PATH: these tests run one of them; make test-terraform gets one")
	return ""
}

// shell runs a command with Terraform's environment, and confirms its prompts.
func (n *network) shell(dir, variable string, command ...string) (string, error) {
	c := exec.CommandContext(n.Context(), command[0], command[1:]...)
	c.Dir, c.Stdin = dir, strings.NewReader("yes\n")
	c.Env = append(slices.Clone(n.environ), "TF_CLI_CONFIG_FILE="+filepath.Join(dir, "cli.tfrc"), "CHECKPOINT_DISABLE=1",
		"TF_IN_AUTOMATION=1", "TF_CLI_ARGS=-no-color", variable)
	out, err := c.CombinedOutput()
	return string(out), err
}

func (n *network) must(args ...string) string {
	n.Helper()
	out, err := n.run(n.dir, args...)
	if err != nil {
		n.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// apply applies a configuration, and checks that the next plan is empty.
func (n *network) apply(resources string) string {
	n.Helper()
	n.write(n.dir, "main.tf", head+resources)
	if _, err := os.Stat(filepath.Join(n.dir, ".terraform")); err != nil {
		n.must("init", "-input=false")
	}
	out := n.must("apply", "-auto-approve", "-input=false")
	n.unchanged()
	return out
}

func (n *network) unchanged() {
	n.Helper()
	if out, err := n.run(n.dir, "plan", "-detailed-exitcode", "-input=false"); err != nil {
		n.Errorf("after an apply there is something left to do: %v\n%s", err, out)
	}
}

// refused applies a configuration, and checks that it fails with the given messages.
func (n *network) refused(resources string, want ...string) {
	n.Helper()
	n.write(n.dir, "main.tf", head+resources)
	out, err := n.run(n.dir, "apply", "-auto-approve", "-input=false")
	words := strings.Join(strings.Fields(strings.ReplaceAll(out, "│", "")), " ")
	for _, w := range want {
		if err == nil || !strings.Contains(words, w) {
			n.Errorf("%s\n%v, want it refused with %q:\n%s", resources, err, w, out)
		}
	}
}

// records returns the reservations that are stored outside the cluster's configuration.
func (n *network) records() (out []*adminv1.Reservation) {
	n.Helper()
	all, err := n.api.ListReservations(n.Context(), &adminv1.ListReservationsRequest{PageSize: pageSize})
	if err != nil {
		n.Fatal(err)
	}
	for _, r := range all.GetReservations() {
		if r.GetNumber() != 0 {
			out = append(out, r)
		}
	}
	return out
}

// outputs returns the outputs of the configuration.
func (n *network) outputs() map[string]string {
	n.Helper()
	var all map[string]struct{ Value any }
	if err := json.Unmarshal([]byte(n.must("output", "-json")), &all); err != nil {
		n.Fatal(err)
	}
	out := make(map[string]string)
	for name, o := range all {
		out[name] = fmt.Sprint(o.Value)
	}
	return out
}

// others changes a reservation without Terraform, as another user would.
func (n *network) others(c *adminv1.ReservationChange) {
	n.Helper()
	req := &adminv1.ChangeReservationsRequest{Changes: []*adminv1.ReservationChange{c}}
	if _, err := n.api.ChangeReservations(n.Context(), req); err != nil {
		n.Fatal(err)
	}
}

// token returns an API token of a new account.
func (n *network) token(role adminv1.Role) string {
	n.Helper()
	account := &adminv1.Account{Name: "terraform", Role: role}
	if _, err := n.access.CreateAccount(n.Context(), &adminv1.CreateAccountRequest{Account: account}); err != nil {
		n.Fatal(err)
	}
	made, err := n.access.CreateAPIToken(n.Context(), &adminv1.CreateAPITokenRequest{Account: account.GetName()})
	if err != nil {
		n.Fatal(err)
	}
	return made.GetToken()
}
