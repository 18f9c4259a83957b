package main

import (
	"bytes"
	"strings"
	"testing"

	"port67/cmd/dhcpctl/invocation"
)

// On macOS and Windows, commands do not advise what is possible only on Linux.
func TestSystem_NotLinux(t *testing.T) {
	for _, c := range []struct {
		args, want string
		code       int
	}{
		{"probe", "dhcpctl: probe needs Linux", invocation.ExitRefused},
		{"load", "dhcpctl: load needs Linux", invocation.ExitRefused},
		{"backup schedule --dry-run", "dhcpctl: backup schedule needs Linux", invocation.ExitRefused},
		{"sync schedule kea", "dhcpctl: sync schedule kea needs Linux", invocation.ExitRefused},
		{"backup restore", "dhcpctl: backup restore needs Linux", invocation.ExitRefused},
		{"probe --help", "This command needs Linux.", invocation.ExitDone},
		{"cluster status", "no cluster is chosen", invocation.ExitUnreachable},
		{"doctor", "not checked: no node is expected on this machine", invocation.ExitRefused},
	} {
		var out bytes.Buffer
		code := run(strings.Fields(c.args),
			invocation.Terminal{Out: &out, Err: &out, Getenv: func(string) string { return "" }, NotLinux: true})
		if code != c.code || !strings.Contains(out.String(), c.want) {
			t.Errorf("dhcpctl %s: exit code %d and %q, want %d and %q", c.args, code, &out, c.code, c.want)
		}
	}
}
