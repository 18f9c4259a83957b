package admin

import (
	"fmt"
	"slices"
	"strings"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/receiver"
	"port67/storage/zone"
)

const (
	// commitWaitMax is for how long nothing may be committed although somebody asks: elections take less.
	commitWaitMax = 5 * time.Second
	// untakenMin and untakenTime are how many offers, in how long, nobody may have taken before it means
	// something: one device that does not like its offers asks a few times a minute.
	untakenMin  = 20
	untakenTime = 2 * time.Minute
	// zoneTroubleMin is for how long nothing can be written into a zone before it means something: a DNS server
	// that is restarted has its names a moment later.
	zoneTroubleMin = 5 * time.Minute
)

// The kinds of an Impairment.
const (
	ImpairedCommits = "commits"
	ImpairedLog     = "log"
	ImpairedOffers  = "offers"
	ImpairedSubnet  = "subnet"
	ImpairedZone    = "zone"

	ImpairedReceiver = "receiver"
)

// unappliedText describes a node whose ClusterStatus.Unapplied is not 0.
const unappliedText = "this node has restarted, and cannot apply its log without a quorum"

// Impairment is something that clients notice while every node may call itself well.
type Impairment struct {
	Kind    string
	Subject string // what it is about
	Text    string
	Remedy  string
}

// Impairments returns what clients notice of the cluster and of the node that c is.
func Impairments(c Cluster, e Exchanges) []Impairment {
	st := c.Status()
	var out []Impairment
	if st.LossesBearable >= 0 && st.CommitWait > commitWaitMax { // Without a quorum that is said already.
		out = append(out, Impairment{
			ImpairedCommits, "commits",
			fmt.Sprintf("nothing has been committed for %v, although there are requests: new clients get no address",
				st.CommitWait.Round(time.Second)),
			"a leader that cannot commit stops by itself; if this one does not, restart it and read its log",
		})
	}
	if st.Unapplied > 0 && st.Leader == "" {
		out = append(out, Impairment{
			ImpairedLog, "log", unappliedText + ", so it serves no client, and shows old data or none",
			"start nodes until a majority runs; the leases and the configuration are still on the disk",
		})
	}
	if e.Untaken >= untakenMin && e.UntakenFor > untakenTime {
		out = append(out, Impairment{
			ImpairedOffers, "offers",
			fmt.Sprintf("%d offers of this node in %v, and no client has accepted one", e.Untaken,
				e.UntakenFor.Round(time.Second)),
			"check with dhcpctl capture whether its replies arrive, and with dhcpctl node foreign-servers " +
				"whether another server answers",
		})
	}
	var troubles []zone.Trouble
	var receivers []receiver.Receiver
	c.Read(func(v storage.View) {
		receivers = v.Receivers()
		if v.Config() != nil {
			out = append(out, deserted(v.Config().Subnets(), st.Members)...)
			troubles = slices.DeleteFunc(v.ZoneTroubles(), func(t zone.Trouble) bool {
				z, ok := v.Config().ZoneOf(t.Zone)
				return !ok || z.Name != t.Zone
			})
		}
	})
	for _, t := range troubles {
		if time.Since(c.Wall(t.Since)) > zoneTroubleMin {
			out = append(out, Impairment{
				ImpairedZone, "zone " + t.Zone, "no names are written into it: " + t.Why, "dhcpctl zone check " + t.Zone,
			})
		}
	}
	for i := range receivers {
		r, remedy := &receivers[i], "dhcpctl receiver test "
		if r.Stopped { // Nothing is sent to it until then.
			remedy = "if it wants them again: dhcpctl receiver resume "
		}
		if r.Why != "" && (r.Stopped || time.Since(c.Wall(r.Since)) > zoneTroubleMin) {
			out = append(out, Impairment{
				ImpairedReceiver, "receiver " + r.Name, "it gets no events: " + r.Why, remedy + r.Name,
			})
		}
	}
	return out
}

// CountImpairments counts them by kind; a kind of which there is none has a zero.
func CountImpairments(list []Impairment) map[string]int {
	count := map[string]int{
		ImpairedCommits: 0, ImpairedOffers: 0, ImpairedSubnet: 0, ImpairedZone: 0, ImpairedReceiver: 0,
		ImpairedLog: 0,
	}
	for i := range list {
		count[list[i].Kind]++
	}
	return count
}

// deserted returns the subnets that only nodes have an address in which do not serve. Clients there are heard
// by nobody, unless a relay agent is named that passes their messages on.
func deserted(subnets []*config.CompiledSubnet, members []MemberStatus) []Impairment {
	served := map[*config.Link]bool{}
	absent := map[*config.Link][]string{}
	for _, s := range subnets {
		served[s.Link] = served[s.Link] || len(s.Relays) > 0 || len(s.Interfaces) > 0
		for i := range members {
			m := &members[i]
			for _, a := range m.Node.Addresses {
				if m.Node.Removed || !s.Prefix.Contains(a) {
					continue
				}
				if m.Alive && m.Trouble == "" {
					served[s.Link] = true
				} else {
					absent[s.Link] = append(absent[s.Link], m.Node.Name)
				}
			}
		}
	}
	var out []Impairment
	for _, s := range subnets {
		if nodes := absent[s.Link]; len(nodes) > 0 && !served[s.Link] {
			out = append(out, Impairment{
				ImpairedSubnet, "subnet " + s.Prefix.String(),
				"no node serves its link: only " + strings.Join(nodes, ", ") + " had an address there",
				"start that node, or connect another one to the link",
			})
		}
	}
	return out
}

// impairmentsOf translates them for the API.
func impairmentsOf(list []Impairment) []*adminv1.Impairment {
	var out []*adminv1.Impairment
	for _, i := range list {
		out = append(out, &adminv1.Impairment{Kind: i.Kind, Subject: i.Subject, Text: i.Text, Remedy: i.Remedy})
	}
	return out
}
