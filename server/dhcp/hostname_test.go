package dhcp

import "testing"

// Real device names that have caused problems in other DHCP servers.
func TestClean(t *testing.T) {
	for sent, want := range map[string]string{
		"Ada's iPhone":             "Adas-iPhone",
		"Ada’s iPad":               "Adas-iPad",
		"DESKTOP_7":                "DESKTOP-7",
		"ESP_839FAC":               "ESP-839FAC",
		"phone 📱":                  "phone",
		"📱":                        "x",
		"MiPhone:)":                "MiPhone",
		"Lite-...":                 "Lite",
		"myhost.":                  "myhost",
		"BUSY Bar":                 "BUSY-Bar",
		"Front  Porch - Lights":    "Front-Porch-Lights",
		" ":                        "",
		"...":                      "",
		"'":                        "x",
		"HDHR__Cisco/Linksys":      "HDHR-Cisco-Linksys",
		"xn--bro-hoa":              "xn--bro-hoa",
		"Nokia7.1":                 "Nokia7.1",
		"-lead.trail-":             "lead.trail",
		"MFP M428/fdw (2nd floor)": "MFP-M428-fdw-2nd-floor",
	} {
		if got := CleanHostname(sent); got != want {
			t.Errorf("%q becomes %q, want %q", sent, got, want)
		}
		if got := CleanHostname(want); got != want {
			t.Errorf("%q, which is clean, becomes %q", want, got)
		}
	}
}
