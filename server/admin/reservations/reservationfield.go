package reservations

import (
	"context"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/reservationapi"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// parseReservation reads all fields of a reservation from the API, except its subnet.
func parseReservation(from *adminv1.Reservation) (e reservationapi.Entry, err error) {
	err = setFields(&e, from)
	return e, err
}

// setFields is parseReservation into an existing Entry, which it replaces.
func setFields(to *reservationapi.Entry, from *adminv1.Reservation) error {
	*to = reservationapi.Entry{}
	fields := reservationapi.Fields()
	for i := range fields {
		if err := setField(to, from, &fields[i]); err != nil {
			return err
		}
	}
	return nil
}

// setMasked copies the fields that the update mask of req names. isRecord is false for a reservation in the
// configuration file.
func setMasked(to *reservationapi.Entry, req *adminv1.UpdateReservationRequest, c *config.Config,
	subnet netip.Prefix, isRecord bool,
) error {
	var names []string
	for _, f := range reservationapi.Fields() {
		if isRecord || !f.RecordOnly {
			names = append(names, f.Name)
		}
	}
	for _, name := range req.GetUpdateMask().GetPaths() {
		if key, one := strings.CutPrefix(name, "labels."); one && isRecord {
			setLabel(to, req.GetReservation(), key)
			continue
		}
		if name == "options" {
			if err := setOptions(to, req.GetReservation(), c, subnet); err != nil {
				return err
			}
			continue
		}
		if f := reservationapi.Fields(); !isRecord && slices.ContainsFunc(f, func(f reservationapi.Field) bool {
			return f.RecordOnly && f.Name == name
		}) {
			return api.ErrField("update_mask", "%q cannot be changed here, because the reservation is in the "+
				"configuration file: write a comment there instead", name)
		} else if !slices.Contains(names, name) {
			return api.ErrField("update_mask", "%q cannot be changed here: use one of %s, options", name,
				strings.Join(names, ", "))
		}
		f := reservationapi.Named(name)
		if err := setField(to, req.GetReservation(), &f); err != nil {
			return err
		}
	}
	return nil
}

// setOptions replaces the options of a reservation in a subnet, which is zero for a global reservation.
func setOptions(to *reservationapi.Entry, from *adminv1.Reservation, c *config.Config, subnet netip.Prefix,
) error {
	if !subnet.IsValid() && (to.Address.Is6() || to.Prefix.IsValid() || len(from.GetOptions6()) > 0) {
		subnet = netip.PrefixFrom(netip.IPv6Unspecified(), 0)
	}
	own, err := configs.ParseOptions("options", c, subnet, slices.Concat(from.GetOptions(), from.GetOptions6()))
	if err == nil && subnet.Addr().Is6() {
		to.Options6 = own.Options6
	} else if err == nil {
		to.Options = own.Options
	}
	return err
}

// setLabel copies one label, or removes it if from lacks it.
func setLabel(to *reservationapi.Entry, from *adminv1.Reservation, key string) {
	isIt := func(l reservation.Label) bool { return l.Key == key }
	to.Labels = slices.DeleteFunc(slices.Clone(to.Labels), isIt)
	if value, ok := from.GetLabels()[key]; ok {
		to.Labels = append(to.Labels, reservation.Label{Key: key, Value: value})
		slices.SortFunc(to.Labels, byKey)
	}
}

func byKey(a, b reservation.Label) int { return strings.Compare(a.Key, b.Key) }

// setField copies one field of the API's reservation. An empty value unsets the field.
func setField(to *reservationapi.Entry, from *adminv1.Reservation, f *reservationapi.Field) (err error) {
	var values []string
	if f.Kind != reservationapi.Labels { // They need no text form, and a table has many rows.
		values = f.Values(from)
	}
	switch v := f.InEntry(to).(type) {
	case *string:
		*v = strings.Join(values, "")
	case *bool:
		*v = len(values) > 0
	case *[]string:
		*v = slices.Clone(values)
	case *netip.Addr:
		if *v = (netip.Addr{}); len(values) > 0 {
			*v, err = api.ParseAddr("reservation."+f.Name, values[0])
		}
	case *netip.Prefix:
		if *v = (netip.Prefix{}); len(values) > 0 {
			*v, err = api.ParsePrefix("reservation."+f.Name, values[0])
		}
	case *[]reservation.Label:
		*v = nil
		for key, value := range from.GetLabels() {
			*v = append(*v, reservation.Label{Key: key, Value: value})
		}
		slices.SortFunc(*v, byKey)
	case *[][]byte:
		if *v = nil; v == &to.ClientID {
			to.DUID = nil
		}
		for _, value := range values {
			if err := to.AddIdentifier(v, value); err != nil {
				return api.ErrField("reservation."+f.Name, "%v", err)
			}
		}
	}
	return err
}

// Search searches many reservations. Like a reservationapi.Converter, it finds the fields only
// once, and it is not safe for concurrent use.
type Search struct {
	words api.Search
	entry reservationapi.Entry
	texts []*string // points to the fields of entry that hold free text
	// identifies is true if an identifier can match. There may be very many records, so identifiers are
	// formatted only then.
	identifies bool
	fields     []string // working memory
}

// NewSearch returns a search for words in the text fields of reservations.
func NewSearch(words api.Search) *Search {
	s := &Search{words: words}
	s.identifies = words.HasSenders() || slices.ContainsFunc(words.Forms(), func(form string) bool {
		return !strings.ContainsFunc(form, func(c rune) bool { return c > 'f' && c != 'i' && c != 'u' })
	})
	for _, f := range reservationapi.Fields() {
		if f.Kind == reservationapi.Text {
			s.texts = append(s.texts, f.InEntry(&s.entry).(*string))
		}
	}
	return s
}

// searchFor returns the search for user input. It also finds reservations by the names that their devices
// have sent.
func (s *Service) searchFor(ctx context.Context, input string) *Search {
	words := api.SearchFor(input)
	api.AddSenders(ctx, s.Backend, &words)
	return NewSearch(words)
}

// InFile reports whether r, as the API shows it, matches the search.
func (s *Search) InFile(r *config.Reservation) bool {
	if s.words.IsEmpty() {
		return true
	}
	s.entry = reservationapi.Entry{Reservation: *r}
	return s.inEntry()
}

// InRecord is like inFile.
func (s *Search) InRecord(r *reservation.Record) bool {
	if s.words.IsEmpty() {
		return true
	}
	s.entry.Load(r)
	return s.inEntry()
}

// inEntry searches s.entry.
func (s *Search) inEntry() bool {
	r := &s.entry
	s.fields = append(s.fields[:0], r.Class...)
	for _, text := range s.texts {
		s.fields = append(s.fields, *text)
	}
	for _, l := range r.Labels {
		s.fields = append(s.fields, l.Key+"="+l.Value)
	}
	s.fields = AppendPlaces(s.fields, &r.Reservation)
	if s.identifies {
		var room [256]byte
		all := string(appendIdentifiers(room[:0], &r.Reservation))
		s.fields = slices.AppendSeq(s.fields, strings.SplitSeq(all, "\x00"))
	}
	return s.words.In(s.fields...)
}

// AppendPlaces appends the circuit IDs, remote IDs and relay IDs of r, in the form that leases show.
func AppendPlaces(to []string, r *config.Reservation) []string {
	for _, values := range [...][][]byte{r.CircuitID, r.RemoteID, r.RelayID} {
		for _, b := range values {
			to = append(to, lease.OctetsText(string(b)))
		}
	}
	return to
}

// appendIdentifiers appends the address, the prefix and the identifiers of s, separated by NUL. Their only
// letters are hex digits and those of the marks of client keys.
func appendIdentifiers(to []byte, s *config.Reservation) []byte {
	to = s.Prefix.AppendTo(append(s.Address.AppendTo(to), 0))
	for _, b := range s.Hardware {
		to = append(append(to, 0), config.FormatHardware(b)...)
	}
	for _, b := range s.DUID {
		to = hex.AppendEncode(append(append(to, 0), reservationapi.DUIDMark...), b)
	}
	for _, b := range s.ClientID {
		to = hex.AppendEncode(append(to, "\x00id:"...), b)
	}
	for _, values := range [...][][]byte{s.CircuitID, s.RemoteID, s.RelayID} {
		for _, b := range values {
			to = hex.AppendEncode(append(to, 0), b)
		}
	}
	return to
}
