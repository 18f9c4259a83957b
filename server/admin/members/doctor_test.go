package members_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/storage"
)

// Problems in the state are found without examining any machine, and name the affected subnet.
func TestListFindings_State(t *testing.T) {
	c := admintest.Sample(t)
	api := adminv1.NewDoctorServiceClient(admintest.Connect(t, c))
	const source = "subnets: [{prefix: 10.67.0.0/16, pools: [10.67.1.5-10.67.1.7]}]\n"
	for _, full := range []bool{false, true} {
		if full {
			conf, err := admintest.Parse(source)
			if err != nil {
				t.Fatal(err)
			}
			c.Configure(conf, source)
		}
		resp, err := api.ListFindings(admintest.Deadline(t), &adminv1.ListFindingsRequest{})
		if err != nil {
			t.Fatal(err)
		}
		f := admintest.FindingWith(resp, "none of the 3 addresses of 10.67.0.0/16 is free")
		if (f != nil) != full {
			t.Errorf("the pool is full: %t, found %v", full, f)
		}
		if full && (f.GetVerdict() != adminv1.Verdict_VERDICT_WARNING || f.GetRemedy() == "" ||
			!slices.Equal(f.GetSubnets(), []string{"10.67.0.0/16"})) {
			t.Errorf("got %v, want a warning about 10.67.0.0/16 with its remedy", f)
		}
		quick, err := api.ListFindings(admintest.Deadline(t), &adminv1.ListFindingsRequest{OnlyAlarms: true, AlarmSubnets: []string{"10.67.0.0/16"}})
		alarms := slices.DeleteFunc(resp.GetFindings(), func(f *adminv1.Finding) bool { return f.GetAlarm() == nil })
		if err != nil || !slices.EqualFunc(quick.GetFindings(), alarms, func(a, b *adminv1.Finding) bool {
			return a.GetText() == b.GetText() && a.GetVerdict() == b.GetVerdict() && slices.Equal(a.GetSubnets(), b.GetSubnets())
		}) {
			t.Errorf("only the alarms: got %v, %v; want %v", quick, err, alarms)
		}
		quick, err = api.ListFindings(admintest.Deadline(t), &adminv1.ListFindingsRequest{OnlyAlarms: true, AlarmSubnets: []string{"10.68.0.0/16"}})
		if f := admintest.FindingWith(quick, "10.67.0.0/16"); err != nil || f != nil {
			t.Errorf("the alarms for another subnet: got %v, %v; want none about 10.67.0.0/16", f, err)
		}
	}
}

// An operator with a token can examine the machines of other nodes. Nodes that cannot be asked are reported.
func TestListFindings_Nodes(t *testing.T) {
	c, a := admintest.Sample(t), admintest.NewAuthority(t)
	node := a.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	identity := func() (tls.Certificate, *x509.CertPool, error) { return node, a.Pool(), nil }
	far := admintest.Serve(t, admintest.Answers{
		Foreign: func() []server.ForeignServer {
			return []server.ForeignServer{{Addr: netip.MustParseAddr("10.67.0.9"), Interface: "eth0", Heard: 3}}
		},
	}.Fill(admin.Options{Cluster: c, Listen: "127.0.0.1:0", Identity: identity}))
	conn := admintest.ConnectWith(t, admintest.Answers{
		AskNode: func(context.Context, storage.NodeID) (alarms.NodeReport, error) { return far.NodeReport(), nil },
	}.Fill(admin.Options{Cluster: c, Identity: identity}))
	admintest.AtLoopback(t, c, map[string]string{"n2": far.Addr().String(), "n3": ""})
	root, api := adminv1.NewAccessServiceClient(conn), adminv1.NewDoctorServiceClient(conn)
	for role, want := range map[adminv1.Role]codes.Code{
		adminv1.Role_ROLE_VIEWER: codes.PermissionDenied, adminv1.Role_ROLE_OPERATOR: codes.OK,
	} {
		name := strings.ToLower(strings.TrimPrefix(role.String(), "ROLE_"))
		admintest.AddProgramAccount(t, root, name, role)
		made, err := root.CreateAPIToken(admintest.Deadline(t), &adminv1.CreateAPITokenRequest{
			Account: name, Name: "console", Role: role, ValidFor: durationpb.New(time.Hour),
		})
		if err != nil {
			t.Fatal(err)
		}
		resp, err := api.ListFindings(admintest.WithToken(t, made.GetToken()), &adminv1.ListFindingsRequest{Nodes: true})
		admintest.WantCode(t, err, want)
		if want != codes.OK {
			continue
		}
		for _, text := range []string{"sees replies from the DHCP server 10.67.0.9", "node n3: it has no admin.listen"} {
			if admintest.FindingWith(resp, text) == nil {
				t.Errorf("%s is not among %v", text, resp.GetFindings())
			}
		}
	}
}
