package reservations

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
	"port67/storage/reservation/blocked"
	"port67/storage/reservation/olddevice"
)

// waitingDevices names the first devices of a source whose reserved address is blocked.
func (s *Service) waitingDevices(source string) []string {
	_, book := s.inForce()
	var addresses []netip.Addr
	for r := range book.From(reservation.Cursor{}) {
		if r.Source == source {
			addresses = append(addresses, r.Address)
		}
	}
	return s.blockLines(s.BlocksAt(addresses), true)
}

// blockLines describes the first blocks. named adds the names of the stored records, which in a preview
// are still those of the old devices.
func (s *Service) blockLines(blocks []blocked.Block, named bool) (lines []string) {
	_, book := s.inForce()
	for _, k := range blocks[:min(len(blocks), problemsNoted)] {
		line := api.DescribeBlocked(s.Blocked(&k))
		if r, _ := book.At(k.Addr); named && r.Name+r.Hostname != "" {
			line = cmp.Or(oneLine(r.Name, problemLen), r.Hostname) + ": " + line
		}
		lines = append(lines, line)
	}
	if more := len(blocks) - len(lines); more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more devices wait for their addresses", more))
	}
	return lines
}

// applies reports whether the reservation of a row is in force after the import.
func (r *sheetRow) applies() bool { return !r.waits && r.result != refused && !r.removes() }

// declarationOf returns the declaration about the old device of a row.
func (p *sheetPlan) declarationOf(r *sheetRow) olddevice.Declaration {
	return olddevice.Declaration{
		Form: olddevice.ByRow,
		Was:  config.FromRecord(p.oldOf(r)),
		Now:  config.FromRecord(r.planned()),
	}
}

// replacesDevices reports whether some row takes an identifier out of a reservation.
func (p *sheetPlan) replacesDevices() bool {
	return slices.ContainsFunc(p.rows, func(r *sheetRow) bool {
		return r.applies() && r.result != unchanged && p.declarationOf(r).Replaces()
	})
}

// blocks returns what keeps the devices of the rows from their addresses after the import. stated are the
// blocks that the declaration covers, if gone is set. The others then begin with those of the changed rows,
// because a response may list only the first.
func (p *sheetPlan) blocks(gone bool) (stated, others []blocked.Block) {
	type found struct {
		blocks  []blocked.Block
		covered bool
	}
	var own config.Reservation
	replaces := gone && p.replacesDevices()
	all := api.FindBlocks(p.backend, p.rows, func(v storage.View, in *blocked.Finder, r *sheetRow) (f found) {
		switch {
		case !r.applies():
		case r.record == "": // The reservation is in the configuration file.
			f.blocks = in.AllAt(v, api.StartOf(r.said().GetAddress()))
		default:
			own.Load(r.planned())
			f.blocks = in.All(v, &own)
		}
		if gone && r.result != unchanged && !r.inFile && len(f.blocks) == 1 { // Only the file has prefixes.
			s := p.declarationOf(r)
			s.AmongReplacements = replaces
			f.covered = f.blocks[0].CoveredBy(v, s)
		}
		return f
	})
	var ofChanges []blocked.Block
	for i, r := range p.rows {
		for _, k := range all[i].blocks {
			switch {
			case all[i].covered:
				stated = append(stated, k)
			case gone && r.result != unchanged:
				ofChanges = append(ofChanges, k)
			case k.Unproven && r.result == unchanged && !gone: // As in a list of the reservations.
			default:
				others = append(others, k)
			}
		}
	}
	return stated, append(ofChanges, others...)
}

func addressesOf(blocks []blocked.Block) (addresses []netip.Addr) {
	for i := range blocks {
		addresses = append(addresses, blocks[i].Addr)
	}
	return addresses
}

// listBlocks adds the blocks to resp.
func (s *Service) listBlocks(req stating, resp *adminv1.ImportReservationsResponse, blocks []blocked.Block) {
	for _, k := range blocks[:min(len(blocks), problemsMax)] {
		resp.Blocked = append(resp.Blocked, s.Blocked(&k))
	}
	resp.Remarks = slices.Concat(resp.GetRemarks(), s.blockLines(blocks, !req.GetValidateOnly()))
}

// leftBehind warns of the first reservations without a row that have the card and host name of a new row.
func (p *sheetPlan) leftBehind() (warnings []string) {
	inFile := map[string][]*config.Reservation{}
	for _, l := range (configs.Scope{}).Lists(p.conf.Config) {
		for i := range *l.List {
			for _, card := range (*l.List)[i].Hardware {
				inFile[string(card)] = append(inFile[string(card)], &(*l.List)[i])
			}
		}
	}
	for _, r := range p.rows {
		if !r.applies() || r.result == unchanged || len(warnings) >= problemsNoted {
			continue
		}
		made := r.planned()
		var others []*config.Reservation
		for _, card := range lacking(made.Hardware, p.oldOf(r).Hardware) {
			others = append(others, inFile[string(card)]...)
			for _, o := range p.book.Having(reservation.CardIdentity(card)) {
				if !p.claimed[o.Number] && (p.source == nil || o.Source != p.source.Name) {
					others = append(others, config.FromRecord(&o))
				}
			}
		}
		if len(others) > 0 {
			warnings = append(warnings, leftBehind(config.FromRecord(made), made.Subnet, others)...)
		}
	}
	return slices.Compact(warnings)
}
