//go:build linux

package main

import (
	"testing"

	"port67/storage"
)

// applyWith returns the command that applies a file which reserves 10.72.0.40 for a card.
func (r rack) applyWith(card string) string {
	return "config apply " + fileWith(r.t, []byte(deviceSite+withCards(`  - {prefix: "2001:db8:72::/64"}
  - {prefix: 10.72.0.0/24, name: rack, reservations: [{hardware: "`+card+`", address: 10.72.0.40}]}`)))
}

// rackWithCopy returns a rack whose file repeats a record that was added with these flags.
func rackWithCopy(t *testing.T, flags string) rack {
	r := newRack(t, "")
	r.says(0, "reservation add --address 10.72.0.40 --hardware @40 "+flags, "added")
	r.says(0, r.applyWith("@40")+" --yes", "is active")
	return r
}

func TestCopiedRecord_OutlivesItsSubnet(t *testing.T) {
	r := rackWithCopy(t, "--label floor=3")
	r.says(0, "subnet delete rack --yes", "subnet rack deleted")
	r.says(0, "reservation list -o wide", `10.72.0.21 .*10.72.0.40 .*floor=3`)
	r.says(0, "subnet add 10.72.0.0/24 --yes", "is active")
	r.says(0, "reservation list --subnet 10.72.0.0/24 -o wide", `10.72.0.40 .*floor=3`)
}

func TestCopiedRecord_EndsWithItsSubnetOnRequest(t *testing.T) {
	r := rackWithCopy(t, "--name door")
	r.says(0, "subnet delete rack --with-reservations --yes",
		`10.72.0.21 "db".*this command also deletes 2 reservations.* instead of leaving`)
	r.says(0, "reservation list", "no reservations")
}

func TestSubnetDelete_ARefusedReservationKeepsTheSubnet(t *testing.T) {
	d := newDesk(t, storage.Level)
	d.runs(nil, 0, "subnet add 10.72.0.0/24", "is active")
	d.runs(nil, 0, "reservation add --address 10.72.0.40 --hardware @40", "added")
	person := &typist{[]string{"other"}, func() {
		d.runs(nil, 0, "reservation update 10.72.0.40 --note needed", "updated")
	}}
	d.runs(person, 1, "subnet delete 10.72.0.0/24 --with-reservations", "nothing was deleted")
	d.runs(nil, 0, "subnet list", "10.72.0.0/24")
}

func TestCopiedRecord_LosesNoDescriptionUnasked(t *testing.T) {
	for _, flags := range []string{"--name door", "--note left", "--label a=b"} {
		r := rackWithCopy(t, flags)
		r.says(2, r.applyWith("@41"), "deleted too.*needs confirmation")
		r.says(1, r.applyWith("@41")+" --protect", "would lose their effect")
		r.says(0, r.applyWith("@41")+" --yes", "deleted too")
	}
	r := rackWithCopy(t, "")
	r.says(0, r.applyWith("@41")+" --protect", "deleted too")
}

func TestCopiedRecord_DeletionWarnsOfTheFile(t *testing.T) {
	r := rackWithCopy(t, "")
	r.says(0, "reservation delete 10.72.0.40 --yes", "keeps working")
	r.says(0, "reservation delete 10.72.0.40 --yes", "deleted, revision")
}

func TestReservation_NamedInAnotherSubnet(t *testing.T) {
	r := newRack(t, "")
	r.says(1, "reservation update db --subnet office --address 10.71.0.5", "reserved in 10.72.0.0/24.*--address")
	r.says(1, "reservation delete db --subnet office --yes", "reserved in 10.72.0.0/24.*correct or omit")
}
