package reservationapi

import (
	"bytes"
	"fmt"
	"strings"

	"port67/internal/textfile"
	"port67/storage/config"
	"port67/storage/reservation"
)

// AddIdentifier parses a value of the API for list, which is a field of e.
func (e *Entry) AddIdentifier(list *[][]byte, value string) (err error) {
	var b []byte
	switch duid, isDUID := strings.CutPrefix(textfile.Trim(value), DUIDMark); {
	case list == &e.Hardware:
		b, err = config.ParseCard(textfile.Trim(value))
		if err == nil && bytes.Count(b, []byte{0xff}) == len(b) {
			err = fmt.Errorf("%s is the broadcast address: use the address of one device", config.FormatHardware(b))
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

// IdentifiersOf returns the values of hardware and client_id by which a reservation can name the client of a
// lease. client and address are the fields client and hardware_address of the lease. Either result may be
// empty.
func IdentifiersOf(client, address string) (hardware, clientID string) {
	if id, ok := strings.CutPrefix(client, "id:"); ok {
		clientID = id
	} else if strings.HasPrefix(client, DUIDMark) { // A reservation applies to a machine, regardless of its IAs.
		clientID, _, _ = strings.Cut(client, "/")
	}
	card, err := config.ParseCard(address)
	otherType := strings.HasPrefix(client, "hw:") && !strings.HasPrefix(client, "hw:1:")
	switch {
	case err != nil:
	case reservation.IsGUID(card) && clientID == "", !reservation.IsGUID(card) && !otherType:
		hardware = address
	}
	return hardware, clientID
}
