//go:build linux

package main

import (
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/reservation/blocked"
)

// rack is a cluster in which card 21 has 10.72.0.21, which is reserved under the name db.
type rack struct{ *booter }

func newRack(t *testing.T, settings string) rack {
	r := rack{newBooter(t, true, "2001:db8:72::21")}
	configure(t, r.c, deviceSite+`  - {prefix: "2001:db8:72::/64", rapid-commit: on}
  - {prefix: 10.72.0.0/24, name: rack, `+settings+`pools: [10.72.0.100-10.72.0.199]}`)
	r.says(0, "reservation add --address 10.72.0.21 --hardware @21 --hostname db --label a=b --option routers=10.72.0.1", "added")
	r.binds(0x21, "10.72.0.21")
	return r
}

// withCards expands @ to the beginning of a hardware address.
func withCards(s string) string { return strings.ReplaceAll(s, "@", "02:67:00:00:00:") }

func (r rack) says(code int, command, pattern string) {
	r.t.Helper()
	wantMatch(r.t, command, r.ctl(code, strings.Fields(withCards(command))...), "(?s)"+withCards(pattern))
}

func (r rack) binds(card uint8, address string) {
	r.t.Helper()
	r.bindsAs(admintest.Client(card, ""), address)
}

func (r rack) revision() (number string) {
	r.c.Read(func(v storage.View) { number = strconv.FormatUint(v.Revision(), 10) })
	return number
}

func (r rack) table(rows string) string {
	file := filepath.Join(r.t.TempDir(), "table")
	os.WriteFile(file, []byte(withCards("address,mac,hostname\n"+rows)), 0o600)
	return "import csv " + file
}

func TestOldDevice_BlocksUntilTheStatement(t *testing.T) {
	r := newRack(t, "")
	r.says(0, "lease release 10.72.0.21", "released")
	const booked = `10.72.0.21 until 2.* booked for @21.*update 10.72.0.21 --old-device-gone`
	r.says(0, "reservation update db --hardware @22 --dry-run", booked)
	r.says(0, "reservation update db --hardware @22 --yes", booked)
	r.binds(0x22, "10.72.0.100")
	r.says(0, "reservation list", booked)
	r.says(0, "device @22", booked)
	r.says(0, "device list --search @22", "wrong address")
	r.says(0, "alarm list", "10.72.0.100 instead of 10.72.0.21.*10.72.0.21 is booked for @21: if that device")
	r.says(2, "reservation update db --note x --without-node n3", "requires --old-device-gone")
	r.says(1, "reservation update db --old-device-gone --without-node n2 --yes", "n2 is responding")
	r.says(0, "reservation update db --old-device-gone --dry-run", "of @21 to delete")
	r.says(0, "reservation update db --old-device-gone", "of @21 deleted.*has 10.72.0.100 until you restart")
	r.binds(0x22, "10.72.0.21")
	r.says(0, "reservation update db --hardware @22 --old-device-gone", "no lease deleted")

	r.says(0, "reservation add --address 10.72.0.100 --hardware @23", "booked for @22")
	r.says(1, "reservation add --address 10.72.0.100 --hardware @24 --old-device-gone", "reserved")
	r.says(0, "reservation add --address 10.72.0.100 --hardware @23 --old-device-gone", "of @22 deleted")
}

func TestOldDevice_NoWarningIfNothingIsToDo(t *testing.T) {
	r := newRack(t, "identity: {old-device-gone: on}, ")
	r.says(0, "reservation update db --hardware @22 --dry-run", "frees 10.72.0.21 .*has not released")
	r.says(0, "lease release 10.72.0.21", "released")
	r.says(0, "reservation update db --hardware @22", `\Areservation [^\n]* updated\n\z`)
	r = newRack(t, "")
	r.says(0, "reservation update db --hardware @22 --hardware @21", `\Areservation [^\n]* updated\n\z`)
	r.binds(0x22, "10.72.0.21")
}

// A lease without a port or a card, as after an import, may belong to the reserved device.
func TestBlocked_ALeaseThatDoesNotShowItsDevice(t *testing.T) {
	const port = "\x01\x017"
	card := admintest.Client(0x30, "")
	for _, c := range []struct {
		link, reserved, other, identifier string
		holder, asker                     storage.Client
	}{
		{
			"10.72.0.0/24", "10.72.0.100", "10.72.0.101", "--circuit-id text:7", admintest.Client(0x50, ""),
			storage.Client{Key: card.Key, HType: 1, CHAddr: card.CHAddr, RelayInfo: port},
		},
		{
			"2001:db8:72::/64", "2001:db8:72::100", "2001:db8:72::101", "--hardware @30",
			storage.Client{Key: lease.AddressesKey(1, []byte("holder"))},
			storage.Client{Key: lease.AddressesKey(1, []byte("asker")), HType: 1, CHAddr: card.CHAddr},
		},
	} {
		r := newRack(t, "")
		configure(t, r.c, deviceSite+`  - {prefix: "2001:db8:72::/64", pools: ["2001:db8:72::100/120"]}
  - {prefix: 10.72.0.0/24, name: rack, pools: [10.72.0.100-10.72.0.199]}`)
		binds := func(client storage.Client, address string) {
			t.Helper()
			if got := r.c.Apply(admintest.Bind(client, c.link, address))[0]; got.Refusal != storage.Granted {
				t.Fatalf("%s: got %s, want a lease", address, got.Detail)
			}
		}
		binds(c.holder, c.reserved)
		r.says(0, "reservation add --address "+c.reserved+" "+c.identifier, "does not show whether its holder")
		if got := r.ctl(0, "reservation", "list"); strings.Contains(got, "booked") {
			t.Errorf("got\n%s\nwant no warning before another device has asked", got)
		}
		r.says(0, "reservation update "+c.reserved+" --old-device-gone --dry-run", "lease "+c.reserved+" .* to delete")
		binds(c.asker, c.other)
		r.says(0, "reservation list", "cannot get its reserved address "+c.reserved)
	}
}

// A device gets the address that it has declined after the quarantine, long before the end of its booking.
func TestBlocked_OwnDeclineEndsWithTheQuarantine(t *testing.T) {
	r := newRack(t, "")
	c := admintest.Client(0x21, "")
	l := r.c.Apply(storage.Decline{Addr: netip.MustParseAddr("10.72.0.21"), Key: c.Key, HType: c.HType, CHAddr: c.CHAddr})[0].Lease
	r.says(0, "reservation list -o json", "BLOCK_CAUSE_DECLINED.*clear-declined 10.72.0.21")
	r.c.Read(func(v storage.View) {
		if got := new(blocked.Finder).At(v, l.Addr).Until; got != l.Withheld || got >= l.Reusable {
			t.Errorf("got a block until %v, want %v, before %v", got, l.Withheld, l.Reusable)
		}
	})
}

func TestOldDevice_BothFamilies(t *testing.T) {
	for _, key := range []string{"db", "@21", "2001:db8:72::21"} {
		r := newRack(t, "")
		r.says(0, "reservation add --address 2001:db8:72::21 --hardware @21 --hostname db", "added")
		stages := stagesOf(true)
		system := stages[len(stages)-1]
		r.gets(system)
		system.id += "01" // A reinstallation, in a subnet without a pool.
		r.gets(system)
		r.says(5, "reservation update 10.72.0.21 --old-device-gone", "update 2001:db8:72::21 --old-device-gone")
		r.says(0, "reservation update "+key+" --old-device-gone", `\Alease 2001:db8:72::21 of \S+ deleted\n\z`)
		if got, has := r.gets(system); !has {
			t.Errorf("the new system lacks its address:\n%s", got)
		}
		r.says(0, "reservation update "+key+" --hardware @22 --old-device-gone", `(for @22 updated.*){2}(of @21 deleted.*){2}`)
		r.says(0, "reservation update db --address 10.71.0.5", "10.71.0.5 for @22 updated")
	}
}

// A script may change the two reservations of a card one after the other.
func TestReservationUpdate_ChangesOnlyWhatItsKeyMatches(t *testing.T) {
	r := newRack(t, "")
	r.says(0, "reservation add --address 2001:db8:72::21 --hardware @21 --hostname db6", "added")
	r.says(0, "reservation update db --hardware @22", "2001:db8:72::21 stays reserved for the old card")
	r.says(0, "reservation update @21 --hardware @22 --hostname db", "2001:db8:72::21 for @22 updated")
	r.says(0, "reservation update db --hardware @23", "(for @23 updated.*){2}")
	r.says(0, "reservation update @23 --hardware @24", "(for @24 updated.*){2}")
}

// A card finds a record before a line of the file, so a script may run the same command for each of them.
func TestReservationUpdate_OneRecordAndOneLineOfTheFile(t *testing.T) {
	r := newRack(t, "")
	configure(t, r.c, deviceSite+withCards(`  - {prefix: 10.72.0.0/24, name: rack, pools: [10.72.0.100-10.72.0.199]}
  - {prefix: "2001:db8:72::/64", reservations: [{address: "2001:db8:72::21", hardware: "@21", hostname: db}]}`))
	r.says(0, "reservation update @21 --hardware @22", "2001:db8:72::21 stays reserved for the old card")
	r.says(0, "reservation update @21 --hardware @22", "2001:db8:72::21 for @22 updated")
	r.says(0, "reservation update db --hardware @23", "(for @23 updated.*){2}")
	r.says(5, "reservation update @23 --hardware @24 --old-device-gone", "(for @24 updated.*){2}")
}

// The declaration is about the former device of a reservation, so the operator may not know of a pool client.
func TestOldDevice_SparesAPoolClientUnlessItsAddressIsNamed(t *testing.T) {
	r := newRack(t, "")
	r.binds(0x50, "10.72.0.100")
	r.says(0, "reservation update db --address 10.72.0.100", "booked for @50")
	for _, command := range []string{
		"reservation update db --dry-run", "reservation update db", "reservation update db --hardware @22",
		"reservation update 10.72.0.100 --hardware @23", r.table("10.72.0.100,@24,db\n") + " --apply",
	} {
		r.says(5, command+" --old-device-gone --yes", "booked for @50.*update 10.72.0.100 --old-device-gone")
		r.says(0, "lease show 10.72.0.100", "bound")
	}
	r.says(0, "reservation update 10.72.0.100 --old-device-gone", "of @50 deleted")

	r.binds(0x51, "10.72.0.101")
	r.says(0, "reservation update db --address 10.72.0.101 --old-device-gone", "of @51 deleted")
	r.binds(0x52, "10.72.0.102")
	r.says(0, "reservation add --address 10.72.0.102 --hardware @52 --hostname web", "added")
	r.says(0, "reservation update web --hardware @53 --old-device-gone", "of @52 deleted")
}

// codesOfTwoRuns returns the exit codes of a command that is repeated, and leaves an address booked. The
// second import of a table changes no row.
func codesOfTwoRuns(command string) []int {
	if strings.HasPrefix(command, "import") {
		return []int{5, 0}
	}
	return []int{5, 5}
}

// family has the addresses of a test in one IP version.
type family struct{ link, first, second string }

func bothFamilies() []family {
	return []family{
		{"10.72.0.0/24", "10.72.0.31", "10.72.0.32"},
		{"2001:db8:72::/64", "2001:db8:72::31", "2001:db8:72::32"},
	}
}

// takes is binds for either IP version.
func (r rack) takes(card uint8, f family, address string) {
	r.t.Helper()
	b := admintest.Bind(admintest.Client(card, ""), f.link, address).(storage.Bind)
	if b.Addr.Is6() {
		b.Client.Key = lease.AddressesKey(1, append([]byte{0, 3, 0, 1}, b.Client.CHAddr...))
	}
	if got := r.c.Apply(b)[0]; got.Refusal != storage.Granted {
		r.t.Fatalf("card %x does not get %s: %s", card, address, got.Detail)
	}
}

// The old card of web has never had its address, because a third machine still runs with it.
func TestOldDevice_P5_ANewCardSparesAThirdMachine(t *testing.T) {
	for _, f := range bothFamilies() {
		for _, ending := range []string{"delete " + f.first + " --yes", "update " + f.first + " --address " + f.second} {
			r := newRack(t, "")
			r.says(0, "reservation add --hardware @50 --address "+f.first, "added")
			r.takes(0x50, f, f.first)
			r.says(0, "reservation "+ending, "deleted|updated")
			spares := func(command string) {
				t.Helper()
				for _, code := range codesOfTwoRuns(command) { // A script may repeat its command.
					r.says(code, command+" --old-device-gone --yes", "booked for @50.*update "+f.first+" --old-device-gone")
					r.says(0, "lease show "+f.first, "@50")
				}
			}
			r.says(0, "reservation add --circuit-id text:6 --hostname web --address "+f.first, "booked for @50")
			spares("reservation update web --circuit-id text:7")
			r.says(0, "reservation delete web --yes", "deleted")
			r.says(0, "reservation add --hardware @30 --hostname web --address "+f.first, "booked for @50")
			spares("reservation update web --hardware @31")
			spares(r.table(f.first+",@32,web\n") + " --apply")
			if strings.HasPrefix(ending, "update") { // Its own reservation shows that it is another device.
				spares("reservation update web")
			}
			r.says(0, "lease release "+f.first, "released") // That does not stop the machine.
			spares("reservation update web --hardware @33")
			r.says(0, "reservation update "+f.first+" --old-device-gone", "of @50 deleted")
		}
	}
}

// A running server takes new addresses in both IP versions, and its former addresses pass to web.
func TestOldDevice_P1_AMovedServerKeepsItsOldIPv6Address(t *testing.T) {
	four, six := bothFamilies()[0], bothFamilies()[1]
	for _, statement := range []string{"reservation update " + four.first, "reservation update web", "a table", "an early table"} {
		r := newRack(t, "")
		for _, f := range bothFamilies() {
			r.says(0, "reservation add --hardware @50 --address "+f.first, "added")
			r.takes(0x50, f, f.first)
			r.says(0, "reservation update "+f.first+" --address "+f.second, "updated")
			if f == four || statement != "an early table" { // That table comes before the next DHCPv6 renewal.
				r.takes(0x50, f, f.second)
			}
		}
		if strings.HasSuffix(statement, "table") {
			statement = r.table(four.first+",@30,web\n"+six.first+",@30,web\n") + " --apply"
		} else {
			r.says(0, "reservation add --hardware @30 --hostname web --address "+four.first, "booked for @50")
			r.says(0, "reservation add --hardware @30 --hostname web --address "+six.first, "if that device is off, run")
		}
		for _, code := range codesOfTwoRuns(statement) {
			r.says(code, statement+" --old-device-gone --yes", "update "+six.first+" --old-device-gone")
		}
		r.takes(0x30, four, four.first)
		r.says(0, "lease show "+six.first, "@50")
		r.says(0, "reservation update "+six.first+" --old-device-gone", "of @50 deleted")
	}
}

// The old card runs on, and has only taken an IPv4 address from the pool.
func TestOldDevice_P1_ANewIPv4AddressSaysNothingAboutIPv6(t *testing.T) {
	four, six := bothFamilies()[0], bothFamilies()[1]
	for _, key := range []string{four.first, "web"} {
		r := newRack(t, "")
		r.says(0, "reservation update db --hardware @22", "is off or has taken its new address, run")
		for _, f := range bothFamilies() {
			r.says(0, "reservation add --hardware @50 --hostname web --address "+f.first, "added")
			r.takes(0x50, f, f.first)
		}
		r.says(0, "reservation update web --hardware @30", "(if that device is off, run.*){2}")
		r.takes(0x50, four, "10.72.0.100")
		r.says(0, "lease release "+four.first, "released")
		for range 2 {
			r.says(5, "reservation update "+key+" --old-device-gone", "update "+six.first+" --old-device-gone")
		}
		r.takes(0x30, four, four.first)
		r.says(0, "lease show "+six.first, "@50")
	}
}

// Two stopped servers swap their addresses, one of which a third machine still has.
func TestOldDevice_P5_ASwapSparesAThirdMachine(t *testing.T) {
	r := newRack(t, "")
	r.binds(0x50, "10.72.0.100")
	r.says(0, "reservation add --address 10.72.0.100 --hardware @30 --hostname web", "booked for @50")
	swap := r.table("10.72.0.100,@21,db\n10.72.0.21,@30,web\n") + " --apply --old-device-gone"
	r.says(5, swap, "booked for @50.*of @21 deleted")
	r.says(0, "lease show 10.72.0.100", "@50")
}

// The flag is meant for the card of db, and the operator does not know of the client at the printer's address.
func TestOldDevice_P5_ATableWithANewCardSparesTheHolderOfANewRow(t *testing.T) {
	r := newRack(t, "")
	r.binds(0x50, "10.72.0.100")
	table := r.table("10.72.0.21,@22,db\n10.72.0.100,@30,printer\n")
	r.says(5, table+" --apply --old-device-gone", "booked for @50.*of @21 deleted")
	r.says(0, "lease show 10.72.0.100", "@50")
}

// The operator has changed the card without the declaration, and makes it afterwards.
func TestOldDevice_TheNameFreesTheAddressOfTheFormerCard(t *testing.T) {
	for _, f := range bothFamilies() {
		r := newRack(t, "")
		r.says(0, "reservation add --hardware @30 --hostname web --address "+f.first, "added")
		r.takes(0x30, f, f.first)
		r.says(0, "reservation update web --hardware @31", "booked for @30")
		r.says(0, "reservation update web --old-device-gone", "of @30 deleted")
	}
	for _, key := range []string{"web", bothFamilies()[0].first, bothFamilies()[1].first} {
		r := newRack(t, "")
		for _, f := range bothFamilies() {
			r.says(0, "reservation add --hardware @30 --hostname web --address "+f.first, "added")
			r.takes(0x30, f, f.first)
		}
		r.says(0, "reservation update web --hardware @31", "(booked for @30.*){2}")
		r.says(0, "reservation update "+key+" --old-device-gone", "(of @30 deleted.*){2}")
	}
}

func TestOldDevice_SparesAPoolClientInTheOtherFamily(t *testing.T) {
	r := newRack(t, "")
	r.binds(0x50, "10.72.0.100")
	r.says(0, "reservation add --address 10.72.0.100 --hardware @30", "booked for @50")
	r.says(0, "reservation add --address 2001:db8:72::30 --hardware @30 --hostname web", "added")
	r.says(5, "reservation update web --old-device-gone", "booked for @50")
	r.says(0, "lease release 10.72.0.100", "released")
	r.says(0, "reservation update web --old-device-gone", "of @50 deleted")
}

func TestOldDevice_Swap(t *testing.T) {
	r := newRack(t, "")
	r.says(0, "reservation add --address 10.72.0.22 --hardware @22", "added")
	r.binds(0x22, "10.72.0.22")
	swap := r.table("10.72.0.22,@21,db\n10.72.0.21,@22,web\n")
	r.says(0, swap+" --old-device-gone", "of @22 to delete.*of @21 to delete")
	r.says(0, swap+" --apply --yes", "booked for @22.*booked for @21")
	const spared = "booked for @21.*booked for @22.*no lease deleted"
	r.says(5, r.table("10.72.0.22,@21,db\n10.72.0.21,@22,renamed\n")+" --apply --old-device-gone", spared)
	r.says(0, "reservation update 10.72.0.22 --old-device-gone", "of @22 deleted")
	r.says(0, "reservation update 10.72.0.21 --old-device-gone", "of @21 deleted")
	r.binds(0x21, "10.72.0.22")
	r.binds(0x22, "10.72.0.21")
	r.says(0, r.table("10.72.0.21,@21,db\n10.72.0.22,@22,web\n")+" --apply --old-device-gone", "(deleted.*){2}2 changed")
	r.binds(0x21, "10.72.0.21")
	r.says(0, r.table("10.72.0.21,@23,db\n")+" --apply --old-device-gone", "of @21 deleted")
	r.binds(0x24, "10.72.0.100")
	r.says(0, r.table("10.72.0.100,@25,new\n")+" --apply --old-device-gone", "of @24 deleted")
}

func TestOldDevice_SparesAnotherHolderInTheOtherFamily(t *testing.T) {
	for _, key := range []string{"web", "10.72.0.30"} {
		r := newRack(t, "")
		r.says(0, "reservation add --address 2001:db8:72::21 --hardware @21", "added")
		stages := stagesOf(true)
		r.gets(stages[len(stages)-1])
		r.says(0, "reservation update 2001:db8:72::21 --hardware @30 --hostname web", "booked for")
		r.says(0, "reservation add --address 10.72.0.30 --hardware @30 --hostname web", "added")
		r.binds(0x30, "10.72.0.30")
		for _, more := range []string{" --dry-run", "", ""} {
			r.says(5, "reservation update "+key+" --hardware @31 --old-device-gone"+more, "update 2001:db8:72::21 --old-device-gone")
		}
		r.binds(0x31, "10.72.0.30")
		r.says(0, "reservation update 2001:db8:72::21 --old-device-gone", "of @21 deleted")
	}
}

func TestReservation_WarnsOfTheOtherFamily(t *testing.T) {
	r := newRack(t, "")
	r.says(0, "reservation add --address 10.72.0.30 --hardware @30 --expect-revision "+r.revision(), "revision")
	r.says(0, "reservation add --address 2001:db8:72::30 --hardware @30 --expect-revision "+r.revision(), "revision")
	r.says(0, "reservation update 10.72.0.30 --hardware @31", "update 2001:db8:72::30 --hardware @31")
	r.says(0, "reservation update @30 --subnet 2001:db8:72::/64 --hardware @31", "updated")
	r.says(0, "reservation update @31 --hardware @32", "two revisions")
	r.says(0, "reservation update 10.72.0.30 --address 10.71.0.6", "update 2001:db8:72::30 --address NEW")
	r.says(0, "reservation add --address 2001:db8:72::21 --client-id duid:00030001026700000021 --hostname db", "added")
	r.says(0, "reservation update 10.72.0.21 --hardware @22", "update 2001:db8:72::21 --client-id duid:NEW")
	r.says(0, "reservation update 2001:db8:72::21 --client-id duid:00030001026700000022", "for duid:\\S+22 updated")
}

func TestReservation_FollowsItsServer(t *testing.T) {
	r := newRack(t, withCards(`reservations: [{hardware: "@30", address: 10.72.0.30, hostname: filed}], `))
	const stays = "in another subnet stays reserved"
	r.says(0, "reservation add --address 10.71.0.5 --hardware @21 --hostname db --dry-run", "10.72.0.21 "+stays)
	r.says(0, r.table("10.71.0.5,@21,db\n10.71.0.6,@30,filed\n"), "10.72.0.21 "+stays+".*10.72.0.30 "+stays)
	r.says(0, "reservation update db --address 10.71.0.5", "router 10.72.0.1 lies outside")
	r.says(0, "reservation update filed --address 10.71.0.6", "updated, revision")
	r.says(0, "reservation list --subnet office -o wide", `10.71.0.6 .*10.71.0.5 .*a=b +routers=`)
	r.says(0, "reservation list --subnet rack", "no reservations")

	r.says(0, "subnet delete office --with-reservations --dry-run", "also deletes 1 reservation")
	r.says(2, "subnet delete office --with-reservations", "needs confirmation")
	r.says(0, "subnet delete office --with-reservations --yes", "subnet office deleted")
	r.says(0, "reservation list", "no reservations")
}

// A working point-to-point link needs no advice, and fails no check. A quarantine of its address does.
func TestPools_OfOneAddress(t *testing.T) {
	r := newRack(t, "")
	configure(t, r.c, deviceSite+"  - {prefix: 10.72.0.0/31, pools: [10.72.0.1]}")
	if got := r.c.Apply(admintest.Bind(admintest.Client(0x50, ""), "10.72.0.0/31", "10.72.0.1"))[0]; got.Refusal != storage.Granted {
		t.Fatalf("got %s, want a lease", got.Detail)
	}
	r.ctl(0, "check", "pools", "--subnet", "10.72.0.0/31")
	if got := r.ctl(0, "subnet", "list"); strings.Contains(got, "address of 10.72.0.0/31") {
		t.Errorf("got\n%s\nwant no advice for the link", got)
	}
	r.ctl(0, "lease", "delete", "10.72.0.1", "--force", "--yes")
	r.ctl(0, "lease", "quarantine", "10.72.0.1")
	r.says(0, "subnet list", "address of 10.72.0.0/31 is not free: 1 declined")
}

// A larger pool is not full by design, even if reservations or exclusions have used it up.
func TestPools_ThatExclusionsHaveEmptied(t *testing.T) {
	r := newRack(t, "")
	configure(t, r.c, deviceSite+`  - {prefix: 10.72.0.0/24, pools: [10.72.0.8/29], exclude: [10.72.0.8/29]}
  - prefix: "2001:db8:72::/64"
    pools: [{range: "2001:db8:7200::/53", length: 56}]
    exclude: ["2001:db8:7200::/53"]`)
	r.says(2, "check pools --subnet 10.72.0.0/24", "CRITICAL")
	r.says(2, "check pools --subnet 2001:db8:72::/64", "CRITICAL")
	r.says(0, "subnet list", "10.72.0.0/24[^\n]*\n  → ")
}

// routerSite is a site in which card 21 has an address and a prefix.
func routerSite(settings, card string) string {
	return deviceSite + withCards(`  - {prefix: 10.72.0.0/24, name: rack, pools: [10.72.0.100-10.72.0.199]}
  - prefix: "2001:db8:72::/64"
    identity: {`+settings+`}
    pools: [{range: "2001:db8:7200::/40", length: 56}]
    reservations: [{hardware: "`+card+`", hostname: gw, address: "2001:db8:72::21", prefix: "2001:db8:7200:2100::/56"}]`)
}

func newRouterRack(t *testing.T) rack {
	r := newRack(t, "")
	configure(t, r.c, routerSite("", "@41"))
	r.takes(0x41, bothFamilies()[1], "2001:db8:72::21")
	r.delegates(0x41, "2001:db8:7200:2100::/56")
	return r
}

func (r rack) delegates(card uint8, prefix string) {
	r.t.Helper()
	p := netip.MustParsePrefix(prefix)
	b := admintest.Bind(admintest.Client(card, ""), "2001:db8:72::/64", p.Addr().String()).(storage.Bind)
	b.Client.Key = lease.PrefixesKey(1, append([]byte{0, 3, 0, 1}, b.Client.CHAddr...))
	b.Bits = uint8(p.Bits())
	if got := r.c.Apply(b)[0]; got.Refusal != storage.Granted {
		r.t.Fatalf("card %x does not get %s: %s", card, prefix, got.Detail)
	}
}

func TestOldDevice_FreesAPrefixLikeAnAddress(t *testing.T) {
	const prefix = "2001:db8:7200:2100::/56"
	const both = "lease 2001:db8:72::21 of @41 deleted.*lease " + prefix + " of @41 deleted"
	r := newRouterRack(t)
	r.says(0, "reservation update gw --hardware @42 --old-device-gone --yes", both)
	r.delegates(0x42, prefix)

	for _, key := range []string{"gw", "2001:db8:72::21", prefix} {
		r = newRouterRack(t)
		const booked = "reserved prefix " + prefix + " .*booked for @41.*update " + prefix + " --old-device-gone"
		r.says(0, "reservation update gw --hardware @42 --yes", booked)
		r.delegates(0x42, "2001:db8:7200:9900::/56")
		for _, command := range []string{"reservation list", "reservation list -o json", "device @42"} {
			r.says(0, command, booked)
		}
		r.says(0, "device list --search @42", prefix+" is blocked")
		r.says(0, "lease list -o json", `"blocked_address": +"`+prefix)
		r.says(0, "reservation update "+key+" --old-device-gone", both+"; .* has 2001:db8:7200:9900::/56 until")
		r.delegates(0x42, prefix)
	}
}

func TestOldDevice_TheSettingCoversAPrefix(t *testing.T) {
	r := newRouterRack(t)
	file := filepath.Join(t.TempDir(), "site.yaml")
	os.WriteFile(file, []byte(routerSite("old-device-gone: on", "@42")), 0o600)
	r.says(0, "config apply "+file+" --yes", "the cluster frees 2001:db8:7200:2100::/56 from the lease of @41")
	r.c.Read(func(v storage.View) {
		if l, _ := v.Lease(netip.MustParseAddr("2001:db8:7200:2100::")); !v.Replaced(&l) {
			t.Errorf("got that the leader keeps %+v, want it deleted", l)
		}
	})
}

// The operator may not know of the running routers whose prefixes lie in the reserved one.
func TestOldDevice_P5_APrefixOfAnotherRouterIsSpared(t *testing.T) {
	r := newRouterRack(t)
	r.delegates(0x50, "2001:db8:7200:3100::/56")
	r.delegates(0x51, "2001:db8:7200:3200::/56")
	r.says(5, "reservation update gw --prefix 2001:db8:7200:3000::/52 --hardware @42 --old-device-gone --yes",
		"2001:db8:7200:3100::/56 is booked for @50.*lease delete 2001:db8:7200:3100::/56 --force")
	r.says(5, "reservation update 2001:db8:7200:3000::/52 --old-device-gone", "no lease deleted")
	r.says(0, "lease delete 2001:db8:7200:3100::/56 --force --yes", "deleted")
	r.says(5, "reservation update 2001:db8:72::21 --old-device-gone", "no lease deleted.*booked for @51")
	r.says(0, "reservation update 2001:db8:7200:3000::/52 --old-device-gone", "3200::/56 of @51 deleted")
}

func TestBlocked_AListFindsTheAskerOnALargeLink(t *testing.T) {
	r := newRack(t, "")
	configure(t, r.c, deviceSite+`  - {prefix: 10.72.0.0/24, name: rack, pools: [10.72.0.100-10.72.0.199]}
  - {prefix: 10.80.0.0/16, pools: [10.80.0.1-10.80.99.250]}`)
	var binds []storage.Command
	a := netip.MustParseAddr("10.80.0.1")
	for n := range 9000 {
		card := string([]byte{2, 1, 0, 0, byte(n >> 8), byte(n)})
		client := storage.Client{Key: lease.HardwareKey(1, []byte(card)), HType: 1, CHAddr: card}
		if n == 8999 {
			client.RelayInfo = "\x01\x017"
		}
		binds = append(binds, admintest.Bind(client, "10.80.0.0/16", a.String()))
		a = a.Next()
	}
	r.c.Apply(binds...)
	r.says(0, "reservation add --address 10.80.0.1 --circuit-id text:7", "cannot get its reserved address")
	r.says(0, "reservation list", "cannot get its reserved address 10.80.0.1")
}

func TestOldDevice_ANewCardAlsoGetsThePrefixInTheOtherFamily(t *testing.T) {
	const prefix = "2001:db8:7200:2100::/56"
	for _, key := range []string{"10.72.0.21", prefix} {
		r := newRack(t, "")
		configure(t, r.c, strings.Replace(routerSite("", "@21"), `address: "2001:db8:72::21", `, "", 1))
		r.delegates(0x21, prefix)
		r.says(0, "reservation update "+key+" --hardware @22 --old-device-gone", "(of @21 deleted.*){2}")
		r.binds(0x22, "10.72.0.21")
		r.delegates(0x22, prefix)
	}
}

func TestOldDevice_ExitCodeOfAnAddressThatStaysBooked(t *testing.T) {
	r := newRack(t, "")
	r.says(0, "reservation update db --hardware @22", "booked for @21")
	const again = "reservation update db --hardware @22 --old-device-gone"
	r.says(5, again+" --dry-run", "would be stored, but 10.72.0.21 would stay booked for @21")
	r.says(5, again+" --note new -o json", `"blocked": +\{.*is stored, but 10.72.0.21 stays booked for @21`)
	r.says(0, "reservation list -o wide", "new")

	r.says(0, r.table("10.72.0.21,@22,db\n10.72.0.30,@30,web\n")+" --apply --old-device-gone", "booked for @21")
	table := r.table("10.72.0.21,@23,db\n") + " --old-device-gone"
	r.says(0, table, "1 to change")
	r.says(5, table+" --apply --dry-run", "would stay booked")
	r.says(5, table+" --apply", "1 changed.*stays booked")
}
