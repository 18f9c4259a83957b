//go:build linux

package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/server/admin/authz"
	"port67/server/dhcp/outcome"
	"port67/server/diag/coverage"
	"port67/server/diag/delivery"
	"port67/server/diag/waiting"
	"port67/server/listen/ports"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/lease"
	"port67/storage/membership"
	"port67/storage/receiver"
	"port67/storage/reservation"
	"port67/storage/shortage"
)

// troubled is the sample cluster at the newest feature level, in which a test causes a problem.
type troubled struct {
	*admintest.Cluster
	t       *testing.T
	options admin.Options
	answers admintest.Answers
	status  func(*membership.Status)
	ago     time.Duration // the age of every instant in the state
	token   string        // a program uses it as soon as the node runs
}

func newTroubled(t *testing.T) *troubled { return troubledFrom(t, admintest.Sample) }

func troubledFrom(t *testing.T, site func(testing.TB) *admintest.Cluster) *troubled {
	return &troubled{Cluster: site(t), t: t, status: func(*membership.Status) {}}
}

func (c *troubled) Status() membership.Status {
	st := c.Cluster.Status()
	c.status(&st)
	return st
}

func (c *troubled) Wall(lease.Instant) time.Time { return time.Now().Add(-c.ago) }

func (c *troubled) must(commands ...storage.Command) {
	c.t.Helper()
	for i, r := range c.Apply(commands...) {
		if r.Refusal != storage.Granted {
			c.t.Fatalf("%T: %v %s", commands[i], r.Refusal, r.Detail)
		}
	}
}

func (c *troubled) configure(source string) {
	c.t.Helper()
	conf, err := admintest.Parse(source)
	if err != nil {
		c.t.Fatal(err)
	}
	if r := c.Configure(conf, source); r.Refusal != storage.Granted {
		c.t.Fatal(r.Detail)
	}
}

// clones lets two machines with one identifier take turns on each of n addresses.
func (c *troubled) clones(n uint8) {
	for i := range n {
		for turn, mode := range []storage.Mode{storage.Selecting, storage.Selecting, storage.Renewing} {
			m := admintest.Client(100+2*i+uint8(turn%2), "")
			m.Key = lease.ClientIDKey([]byte{'v', 'm', i})
			c.Advance(time.Minute)
			c.must(storage.Bind{Client: m, Link: "10.67.0.0/16", Addr: netip.AddrFrom4([4]byte{10, 67, 1, 20 + i}), Mode: mode})
		}
	}
}

// A cause causes a problem.
type cause func(*troubled)

func seen(change func(*membership.Status)) cause { return func(c *troubled) { c.status = change } }

func partial(p membership.Cause) cause {
	p.Node, p.Text = "n2", "measured"
	return seen(func(st *membership.Status) { st.Causes = []membership.Cause{p} })
}

// refused makes two devices on the link of 10.68.0.0/24 ask in vain.
func refused(o outcome.Outcome, pools int, prefixes bool) cause {
	return func(c *troubled) {
		last := server.Attempt{Time: time.Now(), Client: "02:67:00:00:00:09", Interface: "eth0"}
		u := server.UnservedClients{Last: last, Confirming: last, Devices: 2, Shortage: &shortage.Shortage{Pools: pools}}
		u.UnservedCause = server.UnservedCause{Outcome: o, Link: "10.68.0.0/24", Prefixes: prefixes}
		c.Read(func(v storage.View) { u.Subnets = v.Config().Subnets()[1:] })
		if o == outcome.UnknownLink {
			u.Link, u.Subnets, u.Addr = "", nil, netip.MustParseAddr("10.71.0.1")
		}
		c.answers.UnservedClients = func() []server.UnservedClients { return []server.UnservedClients{u} }
		if o == outcome.NoIdentifier { // The severity follows from the devices that wait.
			d := waiting.Device{Cause: waiting.Cause(u.UnservedCause), Hardware: admintest.Client(9, "").CHAddr, Weight: waiting.Proof}
			c.answers.WaitingDevices = func() []waiting.Device { return []waiting.Device{d} }
		}
	}
}

func overheard(replies uint64) cause {
	return func(c *troubled) {
		c.answers.Foreign = func() []server.ForeignServer {
			return []server.ForeignServer{{Addr: netip.MustParseAddr("192.168.1.1"), Interface: "eth0", Heard: replies}}
		}
	}
}

func reported(r alarms.NodeReport) cause {
	return func(c *troubled) {
		c.answers.AskNode = func(context.Context, storage.NodeID) (alarms.NodeReport, error) { return r, nil }
	}
}

func missingInterface(c *troubled) {
	c.answers.Unserved = func() map[string]string { return map[string]string{"eth7": "it is gone"} }
}

// oneRelay is a relay agent that sends to all nodes. The function completes the source of a member.
type oneRelay func(s *coverage.Source, member int)

func measured(f oneRelay) cause { return func(c *troubled) { c.options.Sources = f } }

func (oneRelay) Forget(*membership.Status, netip.Addr) {}

func (f oneRelay) Reports(st *membership.Status, _ time.Duration) map[storage.NodeID]*coverage.Report {
	all, now := map[storage.NodeID]*coverage.Report{}, time.Now().UnixMilli()
	for i, m := range st.Members {
		s := coverage.Source{Link: "10.68.0.0/24", Relay: netip.MustParseAddr("10.68.0.1"), Evidence: coverage.Evidence{Last: now}}
		f(&s, i)
		all[m.Node.ID] = &coverage.Report{At: now, Sources: []coverage.Source{s}, Addresses: []netip.Addr{netip.MustParseAddr("10.67.0.67")}}
	}
	return all
}

// stuck makes three devices on the link of 10.68.0.0/24 ask again after their offers.
func stuck(w waiting.Weight) cause {
	return func(c *troubled) {
		measured(func(*coverage.Source, int) {})(c)
		c.answers.WaitingDevices = func() (all []waiting.Device) {
			for n := range uint8(3) {
				why := waiting.Cause{Outcome: outcome.Offered, Link: "10.68.0.0/24"}
				all = append(all, waiting.Device{Cause: why, Hardware: admintest.Client(20+n, "").CHAddr, Weight: w})
			}
			return all
		}
	}
}

func nearlyFull(c *troubled) {
	c.configure("subnets: [{prefix: 10.67.0.0/16, pools: [10.67.2.0-10.67.2.19]}]")
	for n := range uint8(19) {
		c.Apply(admintest.Bind(admintest.Client(20+n, ""), "10.67.0.0/16", fmt.Sprint("10.67.2.", n)))
	}
}

type noBootFiles struct{}

func (noBootFiles) Trouble() (trouble, remedy string) { return "ipxe.efi is missing", "copy it" }

func (noBootFiles) Serves() bool { return true }

func (noBootFiles) Folder() *adminv1.BootFolder { return nil }

func (noBootFiles) Fetches([]string) []*adminv1.BootFetch { return nil }

// causes has a cause for each kind of alarm.
func causes() map[string]cause {
	all := causesInState()
	for kind, f := range map[string]cause{
		"both_took_over":  seen(func(st *membership.Status) { st.Members[1].Trouble, st.Members[1].Split = "split", true }),
		"old_cluster":     seen(func(st *membership.Status) { st.Predecessor = "n9 runs" }),
		"new_cluster":     seen(func(st *membership.Status) { st.Successor = "a node at 10.67.0.9 runs" }),
		"no_leader":       seen(func(st *membership.Status) { st.Leader = "" }),
		"disks_full":      seen(func(st *membership.Status) { st.DisksFull = true }),
		"commits_stalled": seen(func(st *membership.Status) { st.CommitWait = time.Minute }),
		"log_unapplied":   seen(func(st *membership.Status) { st.Leader, st.FailureTolerance, st.Unapplied = "", -1, 9 }),
		"disk_full":       seen(func(st *membership.Status) { st.Disk.Free, st.Disk.Total = 90<<20, 1000<<20 }),
		"disk_low":        seen(func(st *membership.Status) { st.Disk.Free, st.Disk.Total = 120<<20, 1000<<20 }),
		"no_margin":       seen(func(st *membership.Status) { st.Members, st.FailureTolerance = st.Members[:1], 0 }),
		"level_too_low":   seen(func(st *membership.Status) { st.Unplaced = true }),
		"node_trouble":    seen(func(st *membership.Status) { st.Members[1].Trouble = "its state differs" }),
		"node_not_responding": seen(func(st *membership.Status) {
			st.Members[2].Alive, st.Members[2].LastSeen, st.FailureTolerance = false, time.Minute, 0
		}),
		"changes_set_aside":  seen(func(st *membership.Status) { st.SetAside = "the folder set-aside-1 has changes" }),
		"data_folder_lost":   seen(func(st *membership.Status) { st.LostFolder = "/var/lib/port67" }),
		"node_drained":       seen(func(st *membership.Status) { st.Members, st.Members[1].Node.Drained = st.Members[:2], true }),
		"room_at_risk":       seen(func(st *membership.Status) { st.Members[0].Node.Room, st.Members[1].Node.Room = "east", "east" }),
		"upgrade_unfinished": seen(func(st *membership.Status) { st.Members[1].Node.Version = "v0.0.9" }),
		"calls_fail":         partial(membership.Cause{}),
		"disk_slow":          partial(membership.Cause{Disk: true}),
		"node_far":           partial(membership.Cause{Far: true}),
		"offers_lost":        stuck(waiting.Resident),
		"link_unserved":      refused(outcome.NoIdentifier, 1, false),
		"unknown_link":       refused(outcome.UnknownLink, 0, false),
		"relay_refused":      refused(outcome.UnknownRelay, 1, false),
		"no_open_pool":       refused(outcome.NoOpenPool, 1, false),
		"no_prefix_pool":     refused(outcome.NoOpenPool, 0, true),
		"foreign_server":     overheard(9),
		"stray_reply":        overheard(1),
		"unknown": reported(alarms.NodeReport{Alarms: map[string]string{"alarms": "they are old"}, Details: []*adminv1.Alarm{{
			Subject: "alarms", Text: "they are old", Kind: "unknown", Title: "The alarms are out of date", Severity: warning,
			Area: "cluster", Page: "alarms.md", Details: "the alarms are old", Remedy: "report this bug",
		}}}),
		"interface_unserved": missingInterface,
		"link_at_risk": measured(func(s *coverage.Source, member int) {
			if member > 0 {
				s.Fault = "it has no route"
			}
		}),
		"boot_files_missing": func(c *troubled) { c.options.Boot = noBootFiles{} },
		"link_deserted": func(c *troubled) {
			missingInterface(c)
			c.status = func(st *membership.Status) { st.Members, st.FailureTolerance = st.Members[:1], 0 }
		},
		"offers_untaken": measured(func(s *coverage.Source, member int) {
			if s.Results.Finished = s.Last - 1000; member == 0 {
				s.To, s.Results.Stuck = netip.MustParseAddr("10.67.0.67"), delivery.Stuck{Since: s.Last - 2000, Ends: s.Last + 1000}
			}
		}),
		"arbiter_failing": readOnlyArbiter,
		"devices_stuck":   stuck(waiting.Stranger),
		"port_closed": func(c *troubled) {
			c.options.ClosedPorts = ports.New(slog.New(slog.DiscardHandler), nil)
			c.options.ClosedPorts.Note("kea.listen", errors.New("in use"))
		},
		"output_failing": func(c *troubled) {
			c.answers.Outputs = func() map[string]error {
				return map[string]error{"lease log": errors.New("read-only file system"), "traces": nil}
			}
		},
		"option_omitted": func(c *troubled) {
			c.answers.Omissions = func() []server.Omission { return []server.Omission{{Code: 43, Replies: 1, Size: 576}} }
		},
		"certificate_expires": func(c *troubled) {
			c.options.Identity = func() (tls.Certificate, *x509.CertPool, error) {
				return tls.Certificate{Leaf: &x509.Certificate{NotAfter: time.Now().Add(time.Hour)}}, nil, nil
			}
		},
		"site_certificate": func(c *troubled) {
			c.options.Site = func() (*tls.Certificate, error) { return nil, errors.New("permission denied") }
		},
		"site_certificates_differ": func(c *troubled) {
			c.answers.AskNode = func(_ context.Context, id storage.NodeID) (alarms.NodeReport, error) {
				return alarms.NodeReport{Site: new("dhcp.example.org\n" + string(id))}, nil
			}
		},
	} {
		all[kind] = f
	}
	return all
}

// causesInState has the causes that change the replicated state.
func causesInState() map[string]cause {
	configured := func(source string) cause { return func(c *troubled) { c.configure(source) } }
	return map[string]cause{
		"quorum_lost":      func(c *troubled) { c.Lose(storage.ErrNoLeader) },
		"no_configuration": func(c *troubled) { c.Cluster = admintest.New(c.t) },
		"recovering":       func(c *troubled) { c.Restore() },
		"recovery_running": func(c *troubled) { c.Restore(); c.must(storage.EndRecovery{Probe: true}) },
		"address_shared":   func(c *troubled) { c.clones(1) },
		"addresses_shared": func(c *troubled) { c.clones(4) },
		"backup_missing":   func(c *troubled) { c.Advance(25 * time.Hour) },
		"scripts_withheld": func(c *troubled) {
			c.configure("subnets: [{prefix: 10.67.0.0/16}]\nnext-server: node\nboot-scripts: {a: '{{label.image}}'}")
			r := reservation.Record{Hardware: [][]byte{{2, 0, 0, 0, 0, 1}}, Labels: []reservation.Label{{Key: "image", Value: "alma"}}}
			r.Subnet, r.Address = netip.MustParsePrefix("10.67.0.0/16"), netip.MustParseAddr("10.67.9.9")
			c.must(storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r}}})
			c.Restore()
		},
		"script_refused": func(c *troubled) {
			c.configure("subnets: [{prefix: 10.67.0.0/16}]\nnext-server: node\nboot-scripts: {a.sh: 'echo {{name}}'}")
			r := reservation.Record{Hardware: [][]byte{{2, 0, 0, 0, 0, 1}}, Name: "a; b"}
			r.Subnet, r.Address = netip.MustParsePrefix("10.67.0.0/16"), netip.MustParseAddr("10.67.9.9")
			c.must(storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r}}})
		},
		"reservation_without_subnet": func(c *troubled) {
			r := reservation.Record{Hardware: [][]byte{{2, 0, 0, 0, 0, 1}}}
			r.Subnet, r.Address = netip.MustParsePrefix("10.67.0.0/16"), netip.MustParseAddr("10.67.200.9")
			c.must(storage.ChangeReservations{Changes: []storage.ReservationChange{{Record: r}}})
			c.configure("subnets: [{prefix: 10.67.0.0/17}]")
		},
		"pool_low":    nearlyFull,
		"subnet_full": configured("subnets: [{prefix: 10.67.0.0/16, pools: [10.67.1.5-10.67.1.7]}]"),
		"pool_full": configured("classes: [{name: a, test: 'true'}, {name: b, test: 'false'}]\nsubnets: [{prefix: 10.67.0.0/16, " +
			"pools: [{range: 10.67.1.5-10.67.1.7, classes: [a]}, {range: 10.67.2.0/24, classes: [b]}]}]"),
		"service_address_taken": func(c *troubled) {
			c.configure("subnets: [{prefix: 10.67.0.0/16, service-address: 10.67.0.67}]")
			c.status = func(st *membership.Status) {
				st.Members[1].Node.Addresses = []netip.Addr{netip.MustParseAddr("10.67.0.67")}
			}
		},
		"interface_mismatch": func(c *troubled) {
			c.configure("subnets: [{prefix: 10.67.0.0/20}]")
			c.answers.Explainer = c.Explainer()
		},
		"addresses_wait": func(c *troubled) {
			const subnet = "subnets: [{prefix: 10.67.0.0/16, without-quorum: {reservations: on}"
			c.configure(subnet + `, reservations: [{hardware: "02:67:00:00:00:77", address: 10.67.0.77}]}]`)
			c.configure(subnet + "}]")
			c.status = func(st *membership.Status) {
				st.Members[2].Alive, st.Members[2].LastSeen, st.FailureTolerance = false, time.Minute, 0
			}
		},
		"reservation_blocked": func(c *troubled) {
			printer := admintest.Client(1, "")
			c.must(admintest.Bind(printer, "10.67.0.0/16", "10.67.0.100"), storage.Decline{Addr: netip.MustParseAddr("10.67.0.100"), Key: printer.Key})
		},
		"reservation_booked": func(c *troubled) {
			c.must(admintest.Bind(admintest.Client(0x76, ""), "10.67.0.0/16", "10.67.1.76"))
			c.configure(`subnets: [{prefix: 10.67.0.0/16, pools: [10.67.1.0-10.67.1.99], reservations: [{hardware: "02:67:00:00:00:77", address: 10.67.1.76}]}]`)
			c.must(admintest.Bind(admintest.Client(0x77, ""), "10.67.0.0/16", "10.67.1.77"))
		},
		"pool_declined": func(c *troubled) {
			for n := range uint8(10) {
				client, a := admintest.Client(50+n, ""), fmt.Sprint("10.67.1.", 50+n)
				c.must(admintest.Bind(client, "10.67.0.0/16", a), storage.Decline{Addr: netip.MustParseAddr(a), Key: client.Key})
			}
		},
		"zone_failing": func(c *troubled) {
			c.Cluster = admintest.Sample(c.t) // AddZones does not support a cluster with removed nodes.
			if c.ago = time.Hour; c.AddZones() != nil {
				c.t.Fatal("the zones were refused")
			}
		},
		"source_stale": func(c *troubled) {
			c.configure(admintest.Source + "reservation-sources: [{name: netbox}]")
			c.must(storage.NoteSource{Name: "netbox", Status: storage.SourceStatus{Records: 9, Losses: 9, Digest: "d"}})
		},
		"sync_stale": func(c *troubled) {
			c.must(storage.NoteSync{Run: storage.SyncRun{Host: "head", Trouble: "dhcpd.conf:1: the file is empty"}})
		},
		"receiver_failing": func(c *troubled) {
			c.configure(admintest.Source + `event-receivers: [{name: ipam, url: "https://ipam.example.org/"}]`)
			var r receiver.Receiver
			c.Read(func(v storage.View) { r = v.Receivers()[0] })
			r.Why, r.Stopped = "it answers 410", true
			c.must(storage.NoteReceivers{Receivers: []receiver.Receiver{r}})
		},
		"authority_unfinished": func(c *troubled) {
			c.must(storage.ChangeAuthority{Step: storage.AuthorityAdded, Cert: []byte("next"), Key: []byte("key")})
		},
		"credential_expires": func(c *troubled) {
			t := access.Token{Account: "robot", Role: access.Viewer}
			c.token, t.Hash = authz.NewToken()
			c.Read(func(v storage.View) { t.Expires = v.Clock() + 30*86400 })
			c.must(storage.PutAccount{Account: access.Account{Name: "robot", Role: access.Viewer}}, storage.AddAPIToken{Token: t})
			c.Advance(25 * 24 * time.Hour)
		},
		"backup_overdue": func(c *troubled) {
			c.Advance(25 * time.Hour)
			for _, daysAgo := range []int{5, 4, 3} {
				c.must(storage.Audited{Command: storage.Tick{}, Origin: access.Origin{
					Method: "BackupService/CreateBackup", Wall: time.Now().AddDate(0, 0, -daysAgo).Unix(),
				}})
			}
		},
	}
}
