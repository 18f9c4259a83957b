package access

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
)

func TestKeepWithdrawn_AddsNoRight(t *testing.T) {
	in := func(texts ...string) (out []netip.Prefix) {
		for _, text := range texts {
			out = append(out, netip.MustParsePrefix(text))
		}
		return out
	}
	for _, c := range []struct {
		name               string
		saved, later, want Account
	}{
		{"unchanged", Account{Role: Editor, Password: "a"}, Account{Role: Editor, Password: "a"}, Account{Role: Editor, Password: "a"}},
		{"disabled", Account{}, Account{Disabled: true}, Account{Disabled: true}},
		{"enabled", Account{Disabled: true}, Account{}, Account{Disabled: true}},
		{"demoted", Account{Role: Editor}, Account{Role: Viewer}, Account{Role: Viewer}},
		{"promoted", Account{Role: Viewer}, Account{Role: Editor}, Account{Role: Viewer}},
		{"another password", Account{Password: "a"}, Account{Password: "b"}, Account{}},
		{"restricted", Account{}, Account{Subnets: in("10.1.0.0/16")}, Account{Subnets: in("10.1.0.0/16")}},
		{"freed", Account{Subnets: in("10.1.0.0/16")}, Account{}, Account{Subnets: in("10.1.0.0/16")}},
		{
			"overlapping", Account{Subnets: in("10.1.0.0/16", "10.3.0.0/16", "2001:db8:1::/64")},
			Account{Subnets: in("10.1.2.0/24", "2001:db8::/32")}, Account{Subnets: in("10.1.2.0/24", "2001:db8:1::/64")},
		},
		{
			"moved", Account{Subnets: in("10.1.0.0/16")}, Account{Subnets: in("10.2.0.0/16")},
			Account{Subnets: in("10.1.0.0/16"), Disabled: true},
		},
		{"deleted", Account{Role: Editor}, Account{Name: "another"}, Account{Role: Editor, Disabled: true}},
	} {
		b := NewBook([]Account{c.saved}, nil)
		b.KeepWithdrawn(new(NewBook([]Account{c.later}, nil)))
		if got := b.Accounts(); fmt.Sprint(got) != fmt.Sprint([]Account{c.want}) {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestVerify_AcrossARestore(t *testing.T) {
	var old Trail
	for range 4 {
		old.Add(Record{Outcome: "granted"})
	}
	all := old.Records()
	restored := NewTrail(slices.Clone(all[:2]))
	restored.AddRestore(900, Record{})
	restored.Add(Record{})
	after := restored.Records()[2:]
	for _, c := range []struct {
		name    string
		records []Record
		want    uint64
	}{
		{"the trail of the cluster", restored.Records(), 0},
		{"with the lost records", slices.Concat(all, after), 0},
		{"without the last record of the backup", slices.Concat(all[:1], after), 900},
		{"without the restore", slices.Concat(all[:2], after[1:]), 901},
	} {
		if got := Verify(c.records); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}
