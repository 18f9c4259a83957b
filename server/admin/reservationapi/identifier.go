package reservationapi

import (
	"fmt"
	"strings"

	"port67/internal/textfile"
	"port67/storage/config"
	"port67/storage/configfile"
)

// AddIdentifier parses a value of the API for list, which is a field of e.
func (e *Entry) AddIdentifier(list *[][]byte, value string) (err error) {
	var b []byte
	switch duid, isDUID := strings.CutPrefix(textfile.Trim(value), DUIDMark); {
	case list == &e.Hardware:
		if b, err = configfile.ParseHardware(value); err != nil || len(b) != 6 {
			err = fmt.Errorf("%q is not a hardware address: use the form 02:67:00:00:00:01", value)
		}
	case list == &e.ClientID && isDUID:
		list = &e.DUID
		duid, _, _ = strings.Cut(duid, "/") // A client's key ends with its identity association.
		b, err = config.ParseDUID(duid)
	case list == &e.ClientID:
		b, err = config.ParseClientID(value)
	default:
		b, err = config.ParseRelayValue(value)
	}
	*list = append(*list, b)
	return err
}
