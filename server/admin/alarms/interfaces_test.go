package alarms_test

import (
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// Both GetStatus and ExamineNode report an interface on which clients are not served.
func TestStatus_UnservedInterfaces(t *testing.T) {
	conn := admintest.ConnectWith(t, admintest.Answers{
		Unserved: func() map[string]string {
			return map[string]string{"eth7": "it is not there"}
		},
	}.For(admintest.Sample(t)))
	client := adminv1.NewClusterServiceClient(conn)
	status, err := client.GetStatus(t.Context(), &adminv1.GetStatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	node, err := client.ExamineNode(t.Context(), &adminv1.ExamineNodeRequest{})
	if err != nil {
		t.Fatal(err)
	}
	served := node.GetInterfaces()
	if len(served) != 2 || served[1].GetName() != "eth0" || served[1].GetTrouble() != "" {
		t.Fatalf("node: %v, want eth7 and the working eth0", served)
	}
	for of, list := range map[string][]*adminv1.ServedInterface{"status": status.GetUnserved(), "node": served[:1]} {
		if len(list) != 1 || list[0].GetName() != "eth7" || list[0].GetTrouble() != "it is not there" {
			t.Errorf("%s: %v, want eth7, which is not there", of, list)
		}
	}
}
