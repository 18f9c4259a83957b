package findings

import (
	"strings"
	"testing"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
)

// The checks judge a problem only if no node raises an alarm for it.
func TestExamine_JudgesOnlyEarlierNodes(t *testing.T) {
	for name, tt := range map[string]struct {
		alarms *adminv1.ListAlarmsResponse
		level  uint32 // of the examined node
		want   string
	}{
		"current nodes":               {&adminv1.ListAlarmsResponse{}, feature.Memory, ""},
		"an earlier node is examined": {&adminv1.ListAlarmsResponse{}, feature.Memory - 1, "interfaces, disk, certificates"},
		"an earlier node answers": {nil, feature.Memory,
			"cluster, versions, interfaces, other servers, disk, certificates, certificates, pools, clients, addresses"},
	} {
		f := &Facts{
			Status: &adminv1.GetStatusResponse{
				Problems: tt.alarms, HasQuorum: true, Revision: 1, LevelCommon: 1,
				Nodes:           []*adminv1.Node{{Name: "n2", Alive: true, Level: tt.level}},
				UnservedClients: []*adminv1.UnservedClients{{Outcome: exhausted}, {Outcome: "unknown_link"}},
				SharedAddresses: []*adminv1.SharedAddress{{}},
			},
			Nodes: []Node{{Foreign: []*adminv1.ForeignServer{{Heard: 9}}, ExamineNodeResponse: &adminv1.ExamineNodeResponse{
				NodeName: "n2", TotalBytes: 1 << 30, SiteCertificateTrouble: "no such file", ReplacingAuthority: true,
			}}},
		}
		var failed []string
		for _, x := range Examine(f) {
			if x.Verdict != OK {
				failed = append(failed, x.Check)
			}
		}
		if got := strings.Join(failed, ", "); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
