package checks

import (
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
)

const day = 24 * time.Hour

func TestNodeCertificate(t *testing.T) {
	wantFault(t, "valid", NodeCertificate("n1", 14*day), "", false)
	wantFault(t, "expires", NodeCertificate("n1", 49*time.Hour), "n1 expires in 2 days", false)
	wantFault(t, "expired", NodeCertificate("n1", 0), "n1 has expired", true)
}

func TestSiteCertificate(t *testing.T) {
	type node = adminv1.ExamineNodeResponse
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	expiring := func(left time.Duration) *node {
		return &node{SiteCertificateExpireTime: timestamppb.New(now.Add(left))}
	}
	for name, c := range map[string]struct {
		node   *node
		text   string
		broken bool
	}{
		"none":       {&node{}, "", false},
		"valid":      {expiring(21 * day), "", false},
		"expires":    {expiring(20 * day), "the site's certificate on node n1 expires on 2026-03-21", false},
		"expired":    {expiring(0), "n1 has expired", true},
		"incomplete": {&node{SiteCertificateMissingIssuer: "CN=R3"}, "n1 lacks its intermediate certificate CN=R3", false},
		"unreadable": {&node{SiteCertificateTrouble: "no such file"}, "n1 cannot load the site's certificate: no such file", false},
	} {
		c.node.NodeName = "n1"
		wantFault(t, name, SiteCertificate(c.node, now), c.text, c.broken)
	}
}
