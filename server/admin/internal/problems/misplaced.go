package problems

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"port67/internal/prose"
	"port67/server/admin/internal/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

const (
	// searchPause is the pause after a long search of all reserved addresses, as a multiple of its duration.
	searchPause = 100
	// searchedAlways is the number of reserved addresses up to which every evaluation searches all of them.
	searchedAlways = 1000
)

// blockedCache keeps the blocked addresses of the last search. alarms.mu guards it.
type blockedCache struct {
	addresses []netip.Addr
	next      time.Time
}

// blocks returns the blocked addresses. A large site finds a new one later, but sees its end at once.
func (fi *Finder) blocks() []api.Block {
	began := time.Now()
	if began.Before(fi.blocked.next) {
		return fi.BlocksAt(fi.blocked.addresses)
	}
	var all []netip.Addr
	var book *reservation.Book
	fi.Cluster.Read(func(v storage.View) { all, book = v.ReservedAddresses(), v.Reservations().Copy() })
	for at := range book.Spots(reservation.Cursor{}) {
		all = append(all, at.Addr)
	}
	slices.SortFunc(all, netip.Addr.Compare)
	found := fi.BlocksAt(slices.Compact(all))
	fi.blocked = blockedCache{}
	for i := range found {
		fi.blocked.addresses = append(fi.blocked.addresses, found[i].Addr)
	}
	if len(all) > searchedAlways {
		fi.blocked.next = time.Now().Add(searchPause * time.Since(began))
	}
	return found
}

// addMisplaced adds an alarm for each subnet in which reserved devices have other addresses, because their
// own are blocked. A declined address has its own alarm. The field subnet stays empty, because the pages of
// all devices there would show the alarm.
func (fi *Finder) addMisplaced(alarms raised) {
	var conf *config.Compiled
	fi.Cluster.Read(func(v storage.View) { conf = v.Config() })
	if conf == nil {
		return
	}
	bySubnet := map[*config.CompiledSubnet][]api.Block{}
	for _, k := range fi.blocks() {
		sub, ok := conf.SubnetOf(k.Addr)
		soonFree := k.Cause == api.BeingFreed && fi.Blocked(&k).GetCause() == api.BeingFreed
		if ok && k.Asker.Addr.IsValid() && k.Cause != api.Declined && !soonFree {
			bySubnet[sub] = append(bySubnet[sub], k)
		}
	}
	for sub, blocks := range bySubnet {
		first := fi.Blocked(&blocks[0])
		instead := prose.Each(blocks, func(k api.Block) string {
			return fmt.Sprintf("%v instead of %v", k.Asker.Addr, k.Addr)
		})
		remedy := first.GetRemedy()
		if remedy != "" { // Lists of alarms show the remedy without the details.
			remedy = first.GetAddress() + " is booked for " + first.GetHolder() + ": " + remedy
		}
		alarms.add(reservationBooked.of(subnetName(sub), &Alarm{
			Subject: "reservations in " + sub.Prefix.String(),
			Text:    "reserved devices have other addresses: " + some(instead),
			Details: "a device has " + first.GetOtherAddress() + "; " + first.GetReason(),
			Remedy:  remedy, Address: first.GetAddress(), DeviceCount: counted(len(blocks)),
		}))
	}
}
