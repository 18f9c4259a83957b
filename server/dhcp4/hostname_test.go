package dhcp4

import (
	"fmt"
	"strings"
	"testing"

	"port67/internal/feature"
	"port67/server/dhcp"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/option/opt4"
)

// People name their devices as they like.
func TestQuery_Hostname(t *testing.T) {
	for _, c := range []struct{ sent, want string }{
		{"laptop", "laptop"},
		{"Anna's iPhone", "Annas-iPhone"},
		{"Küche Süd", "K-che-S-d"},
		{"K\xfcche", "K-che"}, // Latin-1
		{"MFP M428/fdw (2nd floor)", "MFP-M428-fdw-2nd-floor"},
		{"under_score.example.org.", "under-score.example.org"},
		{"DESKTOP\x00\x00garbage", "DESKTOP"},
		{"-dash-", "dash"},
		{"a\r\n10.67.0.9 bound", "a-10.67.0.9-bound"},
		{"\x1b]0;title\x07", "0-title"},
		{"=cmd|' /C calc'!A0", "cmd-C-calc-A0"},
		{"客厅电视", "xxxx"},
		{" ", ""},
		{"\x00", ""},
		{"tv-.-local..lan", "tv.local.lan"},
		{strings.Repeat("a", 300), strings.Repeat("a", 63)},
		{strings.Repeat("abcdefg.", 40), strings.TrimSuffix(strings.Repeat("abcdefg.", 32)[:253], ".")},
	} {
		if got := query(Discover, 1, with(opt4.Hostname, c.sent)).Hostname(); got != c.want {
			t.Errorf("%q is called %q, want %q", c.sent, got, c.want)
		}
	}
}

// A message without a host name keeps the name of the lease, if it comes from the same device.
func TestExchange_HostnameStays(t *testing.T) {
	for _, c := range []struct {
		name string
		next func(held string) (*Query, *dhcp.Ingress)
		want string
	}{
		{"the client starts again", func(a string) (*Query, *dhcp.Ingress) {
			return query(Request, 1, with(opt4.RequestedAddress, a)), heard("", "")
		}, "tv"},
		{"with another name", func(a string) (*Query, *dhcp.Ingress) {
			return query(Request, 1, with(opt4.RequestedAddress, a), with(opt4.Hostname, "tv-2")), heard("", "")
		}, "tv-2"},
		{"it rebinds", func(a string) (*Query, *dhcp.Ingress) { return query(Request, 1).from("", a), heard(a, "") }, "tv"},
		{"its firmware, which shows no identifier", func(a string) (*Query, *dhcp.Ingress) {
			q := query(Request, 1, with(opt4.RequestedAddress, a), with(opt4.VendorClass, "PXEClient"))
			q.Options.Remove(opt4.ClientID)
			return q, heard("", "")
		}, "tv"},
	} {
		// Below feature.Names, the node that answers looks the name up.
		for _, level := range []uint32{feature.Names - 1, feature.Names, storage.Level} {
			t.Run(fmt.Sprintf("%s, level %d", c.name, level), func(t *testing.T) {
				w := newWorldAt(t, level, testConfig())
				w.reconfigure(func(c *config.Config) {
					c.Renewals = config.RenewalsCommitted
					c.Identity.Match = config.MatchHardware
				})
				m, _ := dora(t, w, query(Discover, 1, with(opt4.Hostname, "tv"), with(opt4.ClientID, "tv's own")), heard("", ""))
				q, in := c.next(m.YIAddr.String())
				if a := w.exchange(q, in); a.verdict() != ack {
					t.Fatalf("got %v, want an ACK", a)
				}
				if got := w.lease(m.YIAddr.String()).Hostname; got != c.want {
					t.Errorf("the lease has the name %q, want %q", got, c.want)
				}
			})
		}
	}
}
