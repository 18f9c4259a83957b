package alarms_test

import (
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/admintest"
)

// An option that is missing on several links is one finding.
func TestDoctor_NamesAnOmittedOption(t *testing.T) {
	opt := admintest.Answers{
		Omissions: func() []server.Omission {
			return []server.Omission{
				{Link: "10.70.0.0/24", Code: 17, Replies: 5, Client: "hw:1:02:67:00:00:00:01", Size: 576},
				{Link: "10.71.0.0/24", Code: 17, Replies: 2},
			}
		},
	}.For(admintest.NewRelaySite(t).Cluster)
	resp, err := adminv1.NewDoctorServiceClient(admintest.ConnectWith(t, opt)).ListFindings(admintest.Deadline(t), &adminv1.ListFindingsRequest{})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range resp.GetFindings() {
		if f.GetVerdict() == adminv1.Verdict_VERDICT_WARNING && strings.HasPrefix(f.GetText(), "option") {
			got = append(got, f.GetText())
		}
	}
	const want = "option 17 (root-path) did not fit into replies in 10.70.0.0/24 and 1 more (7 in all), " +
		"such as the 576 octets for hw:1:02:67:00:00:00:01"
	if len(got) != 1 || got[0] != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
