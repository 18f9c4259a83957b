package reservationapi

import (
	"encoding/hex"
	"net/netip"
	"slices"
	"sync"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/reservation"
)

// Message converts r for the API. It omits the timestamps, because they are in cluster time.
func Message(r *reservation.Record) *adminv1.Reservation {
	c := converters.Get().(*Converter)
	defer converters.Put(c)
	return c.Message(r)
}

// Message converts e for the API, without a subnet.
func (e *Entry) Message() *adminv1.Reservation {
	c := converters.Get().(*Converter)
	defer converters.Put(c)
	c.entry = *e
	return c.fill(new(adminv1.Reservation))
}

var converters = sync.Pool{New: func() any { return NewConverter() }}

// Converter converts many records. Reflection is slow, so a Converter finds the fields only once, in its own
// Entry, and loads each record there. It is not safe for concurrent use.
type Converter struct {
	entry  Entry
	values []any // points to the fields of entry, in the order of Fields
	subnet netip.Prefix
	words  string // subnet as text
}

// NewConverter returns a Converter.
func NewConverter() *Converter {
	c := &Converter{values: make([]any, len(fields))}
	for i := range fields {
		c.values[i] = fields[i].InEntry(&c.entry)
	}
	return c
}

// Message is like the function Message.
func (c *Converter) Message(r *reservation.Record) *adminv1.Reservation {
	if r.Subnet != c.subnet {
		if c.subnet, c.words = r.Subnet, ""; r.Subnet.IsValid() {
			c.words = r.Subnet.String()
		}
	}
	c.entry.Load(r)
	return c.fill(&adminv1.Reservation{
		Subnet: c.words, Number: r.Number, CreatedBy: r.Created.By, ChangedBy: r.Changed.By,
		RecordRevision: r.Revision, Source: r.Source,
	})
}

// fill copies the fields of c.entry to m, and returns m.
func (c *Converter) fill(m *adminv1.Reservation) *adminv1.Reservation {
	for i, v := range c.values {
		fields[i].show(m, v)
	}
	for _, duid := range c.entry.DUID {
		m.ClientId = append(m.ClientId, DUIDMark+hex.EncodeToString(duid))
	}
	return m
}

// show copies the field to m if it is set. value is the result of InEntry.
func (f *Field) show(m *adminv1.Reservation, value any) {
	switch v := value.(type) {
	case *string:
		if *v != "" {
			f.in(m).SetString(*v)
		}
	case *bool:
		if *v {
			f.in(m).SetBool(true)
		}
	case *[]string:
		if len(*v) > 0 {
			f.Set(m, slices.Clone(*v)...)
		}
	case *[][]byte:
		if len(*v) > 0 {
			*f.In(m).(*[]string) = f.formatAll(*v)
		}
	case *[]reservation.Label:
		if len(*v) > 0 {
			m.Labels = make(map[string]string)
		}
		for _, l := range *v {
			m.Labels[l.Key] = l.Value
		}
	case *netip.Addr:
		if v.IsValid() {
			f.in(m).SetString(v.String())
		}
	case *netip.Prefix:
		if v.IsValid() {
			f.in(m).SetString(v.String())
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
