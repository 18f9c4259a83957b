package problems

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"

	adminv1 "port67/proto/admin/v1"
	"port67/server/findings"
)

func TestFitToCaller(t *testing.T) {
	const all, of4 = "subnet offers address room boot drained witness", "subnet offers address drained"
	for agent, want := range map[string]string{
		"dhcpctl/v0.3.0 grpc-go/1.70.0":                         "subnet offers drained",
		"dhcpctl/v0.4.0 grpc-go/1.70.0":                         of4,
		"dhcpctl/devel-e91bb98fde66 grpc-go/1.70.0":             of4,
		"dhcpctl/v0.0.0-20261201000000-e91bb98fde66 grpc-go/1.": of4,
		"dhcpctl/v0.5.0 grpc-go/1.70.0":                         all,
		"dhcpctl/v0.10.0":                                       all,
		"dhcpctl/v1.2.0":                                        all,
		"inventory/v0.1.0":                                      all,
		"":                                                      all,
	} {
		st := &adminv1.GetStatusResponse{Nodes: []*adminv1.Node{
			{Name: "drained", Drained: true}, {Name: "witness", Drained: true, Witness: true},
		}}
		for _, kind := range strings.Fields("subnet offers address room boot") {
			st.Impairments = append(st.Impairments, &adminv1.Impairment{Kind: kind})
		}
		FitToCaller(metadata.NewIncomingContext(t.Context(), metadata.Pairs("user-agent", agent)), st)
		var got []string
		for _, i := range st.GetImpairments() {
			got = append(got, i.GetKind())
		}
		for _, n := range st.GetNodes() {
			if n.GetDrained() {
				got = append(got, n.GetName())
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q gets %q, want %q", agent, got, want)
		}
	}
}

// A kind that this release does not call critical must not reach a dhcpctl that would.
func TestWarningSince_AllKinds(t *testing.T) {
	for _, kind := range append(slices.Collect(maps.Keys(CountImpairments(nil))), ImpairedAddress, impairedBoot) {
		st := &adminv1.GetStatusResponse{
			HasQuorum: true, LossesBearable: 1, Revision: 1, Impairments: []*adminv1.Impairment{{Kind: kind}},
		}
		critical := findings.Worst(findings.Examine(&findings.Facts{Status: st})) == findings.Problem
		if since := warningSince(kind); critical != (since == 0) {
			t.Errorf("%s: critical is %t, but warningSince returns %d", kind, critical, since)
		}
	}
}
