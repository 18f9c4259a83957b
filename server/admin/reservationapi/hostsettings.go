package reservationapi

import (
	"encoding/json"
	"slices"
	"strings"

	"port67/storage/config"
)

// This file converts the field settings of the admin API, in which Kea's API passes the settings
// and the user context of a host without loss (design/configuration.md#record-or-file).

// NoSettings is the encoding for a host without settings and without a user context.
const NoSettings = "{}"

type form struct {
	config.Settings
	UserContext string `json:"user_context,omitempty"`
}

// EncodeSettings returns the settings and the user context of r.
func EncodeSettings(r *config.Reservation) string {
	text, _ := json.Marshal(&form{r.Settings, r.UserContext}) // Every field has a JSON form.
	return string(text)
}

// DecodeSettings replaces the settings and the user context of r. It does not validate them.
func DecodeSettings(r *config.Reservation, text string) error {
	var f form
	from := json.NewDecoder(strings.NewReader(text))
	from.DisallowUnknownFields()
	if err := from.Decode(&f); err != nil {
		return err
	}
	slices.Sort(f.AlwaysSend) // The parser of the file sorts these lists, too.
	slices.Sort(f.NeverSend)
	slices.Sort(f.AlwaysSend6)
	slices.Sort(f.NeverSend6)
	r.Settings, r.UserContext = f.Settings, f.UserContext
	return nil
}
