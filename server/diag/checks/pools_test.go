package checks

import (
	"slices"
	"testing"

	adminv1 "port67/proto/admin/v1"
)

// If the subnets of a link report the same shortage, there is one finding, which lists all of them.
func TestOfPools_SharedNetwork(t *testing.T) {
	why := []*adminv1.Shortage{{Text: "none of the 9 addresses of hall is free", Remedy: "add a pool"}}
	got := OfPools([]*adminv1.Subnet{
		{Prefix: "10.3.0.0/24", SharedNetwork: "hall", Shortages: why},
		{Prefix: "10.4.0.0/24", SharedNetwork: "hall", Shortages: why},
	})
	if len(got) != 1 || !slices.Equal(got[0].Subnets, []string{"10.3.0.0/24", "10.4.0.0/24"}) {
		t.Errorf("got %+v, want one finding about both subnets", got)
	}
}

func TestCheckLeaseTimes(t *testing.T) {
	var r Report
	checkLeaseTimes(&Facts{Subnets: []*adminv1.Subnet{
		{Prefix: "a", LeaseAdvice: "write this"}, {Prefix: "b"}, {Prefix: "c", LeaseAdvice: "write this"},
	}}, &r)
	if want := "in a and c, write this"; len(r.Findings) != 1 || r.Findings[0].Text != want || Worst(r.Findings) != OK {
		t.Errorf("got %+v, want only the hint %q", r.Findings, want)
	}
}
