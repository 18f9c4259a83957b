package leaselog

import (
	"encoding/json"
	"fmt"
	"time"

	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
)

// line is the content of one line, with the field names of the admin API. All times are UTC.
//
// TimeReckoned is set if the node learned of the event later, and estimated the time. StartTime and
// BookedTime are the start and the end of the booking, and LeaseTime is the lease time that the client
// received. VendorClass has the first 64 octets, as text or as hex:…. Hostname has the form that is valid in
// the DNS. Author is the operator who caused the event.
type line struct {
	Time         time.Time  `json:"time"`
	TimeReckoned bool       `json:"time_reckoned,omitempty"`
	Kind         string     `json:"kind"`
	Address      string     `json:"address,omitempty"`
	Hardware     string     `json:"hardware_address,omitempty"`
	Client       string     `json:"client,omitempty"`
	Hostname     string     `json:"hostname,omitempty"`
	StartTime    *time.Time `json:"start_time,omitempty"`
	LeaseTime    string     `json:"lease_time,omitempty"`
	BookedTime   *time.Time `json:"booked_time,omitempty"`
	Permanent    bool       `json:"permanent,omitempty"`
	CircuitID    string     `json:"circuit_id,omitempty"`
	RemoteID     string     `json:"remote_id,omitempty"`
	RelayInfo    string     `json:"relay_agent_info,omitempty"` // hexadecimal
	VendorClass  string     `json:"vendor_class,omitempty"`
	Author       string     `json:"author,omitempty"`
	Reason       string     `json:"reason,omitempty"`     // of a gap
	BeginTime    *time.Time `json:"begin_time,omitempty"` // of a gap; it ends at Time
	Node         string     `json:"node"`
	Cluster      string     `json:"cluster"`
	LogIndex     uint64     `json:"log_index"`
	Ordinal      uint32     `json:"ordinal,omitempty"` // within the events of one entry
}

// kindOf returns the name under which an event is written. Offers are not written, because an offered address
// is not assigned yet.
func kindOf(w history.EventKind) string {
	switch w {
	case history.Bound:
		return "bound"
	case history.Renewed:
		return "renewed"
	case history.Imported:
		return "imported"
	case history.Released:
		return "released"
	case history.Declined:
		return "declined"
	case history.Cleared:
		return "cleared"
	case history.Deleted:
		return "deleted"
	case history.Offered:
	}
	return ""
}

func utc(seconds int64) time.Time { return time.Unix(seconds, 0).UTC() }

// linesOf converts the records that are written.
func linesOf(records []history.Record) (lines []line) {
	for i := range records {
		if l, ok := lineOf(&records[i]); ok {
			lines = append(lines, l)
		}
	}
	return lines
}

// lineOf converts a record to a line. ok is false for records that are not written.
func lineOf(r *history.Record) (l line, ok bool) {
	l = line{Time: utc(r.Wall), TimeReckoned: r.Reckoned, LogIndex: r.Index, Ordinal: r.Ordinal}
	if r.Gap != nil {
		l.Kind, l.Reason = "gap", "snapshot"
		if r.Gap.Reason == history.Disk {
			l.Reason = "disk"
		}
		if r.Gap.Begin != 0 {
			l.BeginTime = new(utc(r.Gap.Begin))
		}
		return l, true
	}
	if l.Kind = kindOf(r.What); l.Kind == "" {
		return l, false
	}
	l.Address, l.Hardware = lease.FormatUnit(r.Addr, r.Bits), config.FormatHardware([]byte(r.CHAddr))
	l.Client, l.Hostname, l.Author = r.Client.Field(), r.Hostname, r.Author
	l.StartTime, l.BookedTime, l.Permanent = wallOf(r, r.Start), wallOf(r, r.Booked), r.Booked == lease.Never
	if r.AckedTime != 0 && r.AckedTime != lease.Infinite {
		l.LeaseTime = fmt.Sprintf("%ds", r.AckedTime)
	}
	l.CircuitID, l.RemoteID = lease.RelayIDs(r.RelayInfo)
	l.RelayInfo = fmt.Sprintf("%x", r.RelayInfo)
	l.VendorClass = lease.OctetsText(r.VendorClass)
	return l, true
}

// wallOf converts a cluster time to wall time, relative to an event. It returns nil if there is no such time.
func wallOf(r *history.Record, i lease.Instant) *time.Time {
	if i == 0 || i == lease.Never {
		return nil
	}
	return new(utc(r.Wall + int64(i-r.Clock)))
}

// parseLine reads a line back.
func parseLine(b []byte) (line, error) {
	var l line
	err := json.Unmarshal(b, &l)
	if err == nil && l.LogIndex == 0 && l.Kind != boundWithoutQuorum && l.Kind != "gap" {
		err = fmt.Errorf("no log_index in %.80q", b)
	}
	return l, err
}
