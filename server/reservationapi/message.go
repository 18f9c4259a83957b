package reservationapi

import (
	"encoding/hex"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/reservation"
)

// Message converts r for the API. It omits the timestamps, because they are in cluster time.
func Message(r *reservation.Record) *adminv1.Reservation {
	m := &adminv1.Reservation{
		Number: r.Number, CreatedBy: r.Created.By, ChangedBy: r.Changed.By, RecordRevision: r.Revision,
	}
	if r.Subnet.IsValid() {
		m.Subnet = r.Subnet.String()
	}
	for i := range fields {
		fields[i].show(m, r)
	}
	for _, duid := range r.DUID {
		m.ClientId = append(m.ClientId, DUIDMark+hex.EncodeToString(duid))
	}
	return m
}

// address is a netip.Addr or a netip.Prefix.
type address interface {
	IsValid() bool
	String() string
}

// show copies the field from r to m.
func (f *Field) show(m *adminv1.Reservation, r *reservation.Record) {
	switch v := f.InRecord(r).(type) {
	case *string:
		*f.In(m).(*string) = *v
	case *bool:
		*f.In(m).(*bool) = *v
	case *[]string:
		f.Set(m, slices.Clone(*v)...)
	case address:
		if v.IsValid() {
			*f.In(m).(*string) = v.String()
		}
	case *[][]byte:
		f.Set(m, f.formatAll(*v)...)
	case *[]reservation.Label:
		if len(*v) > 0 {
			m.Labels = make(map[string]string)
		}
		for _, l := range *v {
			m.Labels[l.Key] = l.Value
		}
	}
}

// formatAll formats the values of an identifier.
func (f *Field) formatAll(values [][]byte) (out []string) {
	format := hex.EncodeToString
	if f.Kind == Hardware {
		format = config.FormatHardware
	}
	for _, v := range values {
		out = append(out, format(v))
	}
	return out
}
