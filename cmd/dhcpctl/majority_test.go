//go:build linux

package main

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/authz"
	"port67/storage"
	"port67/storage/access"
	"port67/test/doctest"
)

// Each command is either about one node, or listed here. The list has the verbs of each noun.
func TestCommands_AboutOneNode(t *testing.T) {
	others := map[string]string{
		"": "completion console device doctor events load login logout man probe rehearse status version",

		"alarm":             "history list mute unmute",
		"audit":             "export list show verify",
		"backup":            "create restore schedule verify",
		"block":             "add delete list",
		"check":             "cluster pools",
		"cluster":           "advance-time forget-old remove status take-over token transfer",
		"cluster authority": "add retire show",
		"cluster recovery":  "confirm end",
		"cluster upgrade":   "finalize run status wait",
		"config":            "apply delete diff edit history list rollback schema show validate",
		"context":           "add delete list use",
		"device":            "list reserve",
		"export":            "csv",
		"export dnsmasq":    "leases",
		"export isc":        "leases",
		"export kea":        "leases",
		"export microsoft":  "leases",
		"import":            "csv dnsmasq isc kea microsoft",
		"lease":             "clear-declined delete history list quarantine release renew reserve show watch",
		"name":              "list retry",
		"node":              "drain list renew-certificate restart undrain",
		"receiver":          "list resume test",
		"receiver key":      "delete set",
		"relay":             "forget list",
		"reservation":       "add delete list update",
		"source":            "accept list pause resume show sync",
		"source key":        "delete set",
		"subnet":            "add delete list show update",
		"sync":              "dnsmasq forget isc kea",
		"sync schedule":     "dnsmasq isc kea",
		"user":              "add certificate delete list password update",
		"user token":        "add list revoke",
		"zone":              "check list",
		"zone key":          "add delete list",
	}
	doctest.Every(commandTree(), func(c *cobra.Command) {
		if c.HasSubCommands() {
			return
		}
		noun := strings.TrimSpace(strings.TrimPrefix(c.Parent().CommandPath(), "dhcpctl"))
		if listed := slices.Contains(strings.Fields(others[noun]), c.Name()); listed == (c.Annotations["one-node"] != "") {
			t.Errorf("%s: either mark it with invocation.AboutOneNode, or list it here", c.CommandPath())
		}
	})
}

// The first node is cut off, and only its copy has a drained n1 and lacks the token.
func TestServer_PrefersAQuorum(t *testing.T) {
	authority := admintest.NewAuthority(t)
	node := authority.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	cert, key, ca := authority.Files(t, authority.Named(t, "port67://"+admintest.ClusterID+"/admin/ada"))
	minority := admintest.Sample(t)
	minority.Apply(storage.DrainNode{ID: admintest.Self, Drained: true})
	minority.Lose(storage.ErrNoLeader)
	var denials atomic.Int32
	cutOff := admintest.Serve(t, admintest.Answers{Denied: func() { denials.Add(1) }}.Fill(admin.Options{
		Cluster:  minority,
		Listen:   "127.0.0.1:0",
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return node, authority.Pool(), nil },
	})).Addr().String()
	healthy := serveTLS(t, authority, node)
	dhcpctl := func(second, line string) (int, string) {
		var out bytes.Buffer
		args := append(strings.Fields(line), "--server", cutOff+","+second, "--cert", cert, "--key", key, "--ca", ca)
		exit := run(args, invocation.Terminal{
			In: strings.NewReader(""), Out: &out, Err: &out, Getenv: func(string) string { return "" },
		})
		return exit, out.String()
	}
	for _, c := range []struct {
		line, text string
		shown      bool
	}{
		{"user add robot --no-password", "robot", true},
		{"user list", "robot", true},
		{"audit list", "robot", true},
		{"audit list --stale", "robot", false},
		{"node show", "drained", true},
		{"node show n1", "drained", false},
	} {
		if exit, out := dhcpctl(healthy, c.line); exit != invocation.ExitDone || strings.Contains(out, c.text) != c.shown {
			t.Errorf("%s: exit %d, want 0, and %q shown: %t:\n%s", c.line, exit, c.text, c.shown, out)
		}
	}
	if exit, out := dhcpctl("127.0.0.1:1", "user list"); exit != invocation.ExitUnreachable ||
		!strings.Contains(out, storage.ErrNoLeader.Error()) {
		t.Errorf("without a majority: exit %d, want %d with the node's refusal:\n%s", exit, invocation.ExitUnreachable, out)
	}

	_, token := dhcpctl(healthy, "user token add robot")
	pipe, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	fmt.Fprintln(to, strings.Fields(token[strings.Index(token, "p67_"):])[0])
	to.Close()
	if exit, out := dhcpctl(healthy, fmt.Sprintf("subnet list --token-file /dev/fd/%d", pipe.Fd())); exit != invocation.ExitDone {
		t.Errorf("with a token from a pipe: exit %d:\n%s", exit, out)
	}
	if n := denials.Load(); n != 1 {
		t.Errorf("the first node has denied %d calls, want only one with the token that it lacks", n)
	}
}

func TestLogin_PassesACutOffNode(t *testing.T) {
	hash, err := authz.NewPasswords().Hash(t.Context(), "correct horse")
	if err != nil {
		t.Fatal(err)
	}
	minority, majority := admintest.Sample(t), admintest.Sample(t)
	shown := chainOf(t, majority)
	var servers []string
	for _, cluster := range []*admintest.Cluster{minority, majority} {
		cluster.Apply(storage.PutAccount{Account: access.Account{Name: "ada", Role: access.Viewer, Password: hash}})
		servers = append(servers, admintest.Serve(t, admin.Options{
			Cluster: cluster, Listen: "127.0.0.1:0",
			Identity: func() (tls.Certificate, *x509.CertPool, error) { return *shown, x509.NewCertPool(), nil },
		}).Addr().String())
	}
	minority.Lose(storage.ErrNoLeader)
	types := laptop(t)
	types("", fmt.Sprintf("login %s --user ada --password-file %s --fingerprint %X", strings.Join(servers, ","),
		fileWith(t, []byte("correct horse")), sha256.Sum256(shown.Certificate[1])), invocation.ExitDone, "logged in as ada")
	types("", "logout", invocation.ExitDone, "logged out")
}
