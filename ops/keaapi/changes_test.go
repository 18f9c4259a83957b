package keaapi_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
	"port67/test/bulk"
)

// changingSite has four blocks of addresses for each protocol, which its subnets divide in changing ways. It
// is tested in this package, because only these tests can use all routes of a change.
type changingSite struct {
	*node
	t       *testing.T
	chance  *rand.Rand
	configs adminv1.ConfigServiceClient
	records adminv1.ReservationServiceClient

	file     keptFile
	revision uint64 // the one before the last change of the file
	table    string // the rows of the source
	devices  []device
	made     uint8
	counts   map[string]int
}

// keptFile is the content of the file that the site keeps.
type keptFile struct {
	subnets           [][2]int // the first block, and the binary logarithm of the number of blocks
	poolEnd, router   int
	minutes, resolver int
	hosts             []device
}

// device is a machine that should keep its address.
type device struct {
	n        uint8
	address  netip.Addr
	reserved bool
}

func (d device) card() string { return fmt.Sprintf("02:67:00:00:00:%02x", d.n) }

func blockAddress(v6 bool, block, host int) netip.Addr {
	if v6 {
		return netip.MustParseAddr(fmt.Sprintf("2001:db8:80:%d::%d", block, host))
	}
	return netip.MustParseAddr(fmt.Sprintf("10.80.%d.%d", block, host))
}

func (f keptFile) String() string {
	text := fmt.Sprintf("lease: {default: %dm}\noptions: {domain-name-servers: [10.9.9.%d]}\n"+
		"reservation-sources: [{name: inventory}]\nsubnets:\n", f.minutes, f.resolver)
	for _, bits := range []int{24, 64} {
		for _, s := range f.subnets {
			v6, first := bits == 64, s[0]
			prefix := netip.PrefixFrom(blockAddress(v6, first, 0), bits-s[1])
			var pools, hosts []string
			for b := first; b < first+1<<s[1]; b++ {
				pools = append(pools, fmt.Sprintf(`"%v-%v"`, blockAddress(v6, b, 100), blockAddress(v6, b, f.poolEnd)))
			}
			for _, d := range f.hosts {
				if prefix.Contains(d.address) {
					hosts = append(hosts, fmt.Sprintf("{hardware: %q, address: %q}", d.card(), d.address))
				}
			}
			text += fmt.Sprintf("  - prefix: %v\n    pools: [%s]\n    reservations: [%s]\n", prefix,
				strings.Join(pools, ", "), strings.Join(hosts, ", "))
			if !v6 {
				text += fmt.Sprintf("    options: {routers: [%v]}\n", blockAddress(false, first, f.router))
			}
		}
	}
	return text
}

// preview stops watching the devices that the preview names, and returns a function that undoes this.
func (s *changingSite) preview(req *adminv1.DiffConfigRequest) (undo func()) {
	before := slices.Clone(s.devices)
	diff, _ := s.configs.DiffConfig(s.t.Context(), req) // After an error, nobody is named.
	named := strings.FieldsFunc(strings.Join(diff.GetWarnings(), " "), func(r rune) bool {
		return strings.ContainsRune(" ,;", r)
	})
	for _, l := range diff.GetStranded() {
		named = append(named, l.GetLease().GetAddress())
	}
	s.devices = slices.DeleteFunc(s.devices, func(d device) bool { return slices.Contains(named, d.address.String()) })
	s.revision = max(s.revision, diff.GetRevision())
	return func() { s.devices = before }
}

// apply previews and applies a file, and reports whether the cluster has accepted it.
func (s *changingSite) apply(f keptFile) bool {
	undo := s.preview(&adminv1.DiffConfigRequest{Source: f.String()})
	if _, err := s.configs.ApplyConfig(s.t.Context(), &adminv1.ApplyConfigRequest{Source: f.String()}); err != nil {
		s.t.Log(err)
		undo()
		return false
	}
	s.file = f
	return true
}

// edit makes a random change of the file, or rolls the last one back.
func (s *changingSite) edit() (what string, accepted bool) {
	layouts := [][][2]int{
		{{0, 0}, {1, 0}, {2, 0}, {3, 0}}, {{0, 1}, {2, 1}}, {{0, 2}}, {{0, 0}, {1, 0}, {2, 1}}, {{1, 0}, {2, 1}},
	}
	f := s.file
	switch s.chance.IntN(7) {
	case 0:
		what, f.poolEnd = "pool", 103+s.chance.IntN(9)
	case 1:
		what, f.router = "router", 1+s.chance.IntN(4)
	case 2:
		what, f.minutes, f.resolver = "settings", 10+s.chance.IntN(50), 1+s.chance.IntN(9)
	case 3:
		to := s.revision
		undo := s.preview(&adminv1.DiffConfigRequest{RollbackRevision: to})
		_, err := s.configs.RollbackConfig(s.t.Context(), &adminv1.RollbackConfigRequest{Revision: to})
		if err != nil {
			undo()
		}
		return "rollback", err == nil
	default:
		what, f.subnets = "mask", layouts[s.chance.IntN(len(layouts))]
	}
	return what, s.apply(f)
}

// send imports a table, after a preview that names the reservations which its rows replace.
func (s *changingSite) send(rows, source string) error {
	req := &adminv1.ImportReservationsRequest{
		Table: []byte("address,hardware\n" + rows), Source: source, LeaveRefused: true, ValidateOnly: true,
	}
	plan, _ := s.records.ImportReservations(s.t.Context(), req)
	for _, row := range plan.GetRows() {
		s.devices = slices.DeleteFunc(s.devices, func(d device) bool {
			return slices.ContainsFunc(row.GetChanges(), func(c *adminv1.FieldChange) bool { return c.GetBefore() == d.card() })
		})
	}
	req.ValidateOnly = false
	_, err := s.records.ImportReservations(s.t.Context(), req)
	return err
}

// reserve reserves the address of d by a random route.
func (s *changingSite) reserve(d device, subnetID uint32) (route string, accepted bool) {
	ctx, row := s.t.Context(), fmt.Sprintf("%v,%s\n", d.address, d.card())
	r := &adminv1.Reservation{Address: d.address.String(), Hardware: []string{d.card()}}
	var err error
	switch route = []string{"add", "comment", "batch", "table", "source", "kea", "file"}[s.chance.IntN(7)]; route {
	case "add":
		_, err = s.records.CreateReservation(ctx, &adminv1.CreateReservationRequest{Reservation: r})
	case "comment":
		_, err = s.records.CreateReservation(ctx, &adminv1.CreateReservationRequest{Reservation: r, Comment: "why"})
	case "batch":
		changes := []*adminv1.ReservationChange{{Reservation: r}}
		_, err = s.records.ChangeReservations(ctx, &adminv1.ChangeReservationsRequest{Changes: changes})
	case "table":
		err = s.send(row, "")
	case "source":
		s.table += row
		err = s.send(s.table, "inventory")
	case "kea":
		service, fields := "dhcp4", fmt.Sprintf(`"ip-address": %q, "boot-file-name": "a.efi"`, d.address)
		if d.address.Is6() {
			service, fields = "dhcp6", fmt.Sprintf(`"ip-addresses": [%q]`, d.address)
		}
		s.ask(s.t, service, "reservation-add",
			fmt.Sprintf(`{"reservation": {"subnet-id": %d, "hw-address": %q, %s}}`, subnetID, d.card(), fields))
	case "file":
		f := s.file
		f.hosts = append(slices.Clone(f.hosts), d)
		s.apply(f)
	}
	return route, err == nil && s.isListed(d)
}

func (s *changingSite) isListed(d device) bool {
	all, err := s.records.ListReservations(s.t.Context(), &adminv1.ListReservationsRequest{Search: d.card()})
	return err == nil && slices.ContainsFunc(all.GetReservations(), func(r *adminv1.Reservation) bool {
		return r.GetAddress() == d.address.String()
	})
}

// look returns the request of d for its address, what the log would answer, and facts about the subnet.
func (s *changingSite) look(d device) (b storage.Bind, granted, router bool, subnetID uint32) {
	b = storage.Bind{Client: admintest.Client(d.n, ""), Addr: d.address, Mode: storage.Selecting}
	if d.address.Is6() {
		b.Client.Key = lease.AddressesKey(1, admintest.DUID(d.n))
	}
	s.cluster.Read(func(v storage.View) {
		if sub, ok := v.Config().SubnetOf(d.address); ok {
			b.Link = sub.Link.Name
			r := v.Outlook(b)
			granted = r.Refusal == storage.Granted && r.Lease.Addr == d.address
			router = slices.Contains(sub.Neighbours(), d.address) && v.Reservations().Has(d.address)
			subnetID = sub.KeaNumber()
		}
	})
	return b, granted, router, subnetID
}

// connect adds a device. Half of the devices with a record stay switched off, so no lease speaks for them.
func (s *changingSite) connect() (route string, accepted bool) {
	s.made++
	d := device{n: 20 + s.made, reserved: s.chance.IntN(4) > 0}
	host := 1 + s.chance.IntN(9)
	if !d.reserved {
		host += 99
	}
	d.address = blockAddress(s.chance.IntN(2) == 0, s.chance.IntN(4), host)
	route, accepted = "lease", true
	if _, _, _, subnetID := s.look(d); d.reserved {
		route, accepted = s.reserve(d, subnetID)
	}
	b, granted, _, _ := s.look(d)
	if !accepted || !granted { // The lease of a former device may block the address.
		return route, false
	}
	if !d.reserved || route == "file" || s.chance.IntN(2) == 0 {
		s.cluster.Apply(b)
	}
	s.devices = append(s.devices, d)
	return route, true
}

func (s *changingSite) play() {
	for step := range 40 {
		change := s.edit
		if step < 6 || s.chance.IntN(2) == 0 {
			change = s.connect
		}
		what, accepted := change()
		s.t.Log(step, what, accepted)
		if accepted {
			s.counts[what]++
		}
		for _, d := range s.devices {
			if _, granted, router, _ := s.look(d); !granted || router || d.reserved && !s.isListed(d) {
				s.t.Fatalf("%s at %v: granted %t, listed %t, a router's address %t; no preview has named it\n%v",
					d.card(), d.address, granted, s.isListed(d), router, s.file)
			}
		}
	}
	s.counts["kept"] += len(s.devices)
}

func TestChanges_LoseNothingUnannounced(t *testing.T) {
	counts, seeds := map[string]int{}, bulk.Size(60, 4)
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := &changingSite{node: serve(t), t: t, chance: rand.New(rand.NewPCG(uint64(seed), 67)), counts: counts}
			s.configs = adminv1.NewConfigServiceClient(s.root)
			s.records = adminv1.NewReservationServiceClient(s.root)
			s.apply(keptFile{subnets: [][2]int{{0, 1}, {2, 1}}, poolEnd: 109, router: 1, minutes: 60, resolver: 1})
			s.revision++ // No rollback returns to the sample configuration.
			s.play()
		})
	}
	t.Log(counts)
	const kinds = 14 // eight routes, five edits, and "kept"
	if len(counts) < kinds || counts["kept"] < 8*seeds {
		t.Errorf("got %v, want %d kinds, and 8 devices per seed that no preview has named", counts, kinds)
	}
}
