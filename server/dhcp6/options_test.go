package dhcp6

import (
	"testing"

	"port67/storage/config"
	"port67/storage/option/opt6"
)

func TestOptions_V6_037_Preference(t *testing.T) {
	always := &config.EffectiveOptions6{AlwaysSend: []uint16{opt6.Preference}}
	for name, c := range map[string]struct {
		reply    MessageType
		settings config.Effective
		want     string
	}{
		"ADVERTISE":              {Advertise, config.Effective{Preference: 40}, "\x28"},
		"REPLY":                  {Reply, config.Effective{Preference: 40}, ""},
		"ADVERTISE, 0":           {Advertise, config.Effective{}, ""},
		"ADVERTISE, always sent": {Advertise, config.Effective{Preference: 40, Options6: always}, "\x28"},
		"REPLY, always sent":     {Reply, config.Effective{Preference: 40, Options6: always}, "\x28"},
		"REPLY, 0, always sent":  {Reply, config.Effective{Options6: always}, "\x00"},
	} {
		d := Decision{Sender: Sender{query: &Query{Options: []Option{{opt6.ORO, []byte{0, opt6.Preference}}}}}}
		got := ""
		for _, o := range d.options(&ReplyResult{Message: Message{Type: c.reply}}, &c.settings) {
			if o.Code == opt6.Preference {
				got += string(o.Data)
			}
		}
		if got != c.want {
			t.Errorf("%s: the preference is %q, want %q", name, got, c.want)
		}
	}
}
