//go:build linux

package main

import (
	"testing"

	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

// bindsAs gives a client an address in the rack.
func (r rack) bindsAs(who storage.Client, address string) {
	r.t.Helper()
	if got := r.c.Apply(admintest.Bind(who, "10.72.0.0/24", address))[0]; got.Refusal != storage.Granted {
		r.t.Fatalf("%v does not get %s: %s", who.Key, address, got.Detail)
	}
}

func TestReserve_DevicesThatShareACard(t *testing.T) {
	r := newRack(t, "")
	behind := admintest.Client(0x30, "doorbell")
	behind.Key = lease.ClientIDKey([]byte{0, 0xaa})
	r.binds(0x30, "10.72.0.100")
	r.bindsAs(behind, "10.72.0.101")

	r.says(1, "device reserve doorbell", "shares its hardware address with another running device")
	r.says(1, "lease reserve 10.72.0.100", "also has a lease for 10.72.0.101.*lease release 10.72.0.101")
	r.says(1, "lease reserve 10.72.0.101 --by both", "both devices one address: leave out --by")
	r.says(0, "reservation add --address 10.72.0.101 --hardware @30 --dry-run", "also has a lease for 10.72.0.100")
	r.says(0, "lease reserve 10.72.0.101 --hostname bell", "10.72.0.101 for id:00aa")
	r.says(1, "reservation update doorbell --note x", "several devices show the hardware address")
	r.says(1, "device reserve 10.72.0.100 --label a=b", "shares its hardware address")
	r.says(0, "reservation delete bell --yes", "deleted")

	r.says(0, "lease release 10.72.0.101", "released")
	r.says(0, "lease reserve 10.72.0.100", "10.72.0.100 for @30")
}

func TestReservationUpdate_FindsWhatDeviceFinds(t *testing.T) {
	r := newRack(t, "")
	r.says(0, "reservation add --address 10.72.0.31 --hardware @31 --hostname web.a.example", "added")
	r.says(0, "reservation add --address 10.72.0.32 --hardware @32 --name Till", "added")
	r.bindsAs(admintest.Client(0x32, "pos-7"), "10.72.0.32")
	for name, address := range map[string]string{
		"web": "10.72.0.31", "DB.example.org": "10.72.0.21", "pos-7": "10.72.0.32", "pos-7.example": "10.72.0.32",
	} {
		r.says(0, "device "+name, address)
		r.says(0, "reservation update "+name+" --note x", "reservation "+address+" .*updated")
	}
	r.says(1, "reservation update we --note x", `"we" is not a whole name: did you mean @31 \(web.a.example\)`)
	r.says(1, "reservation update pos --note x", `did you mean @32 \(Till\)`)
	r.says(0, "reservation update @32 --note z", "reservation 10.72.0.32 .*updated")
	r.says(1, "reservation update nobody --note x", "no device has this name")
	r.says(1, "reservation delete pos-7 --yes", `is reserved as "Till"`)

	r.says(0, "reservation add --address 10.72.0.33 --hardware @33 --hostname web.b.example", "added")
	r.says(1, "reservation update web --note y", "use one of web.a.example.* web.b.example")
}
