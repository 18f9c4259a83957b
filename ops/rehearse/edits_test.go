package rehearse

import (
	"strings"
	"testing"

	"port67/storage/configfile"
)

func TestMove_EditsThatTheCaptureDoesNotShow(t *testing.T) {
	const off = `address: 10.67.0.99}`
	yaml := strings.Replace(siteYAML, off, `address: 10.67.0.99, boot-file-name: own.efi}
      - {hardware: "02:67:00:00:00:64", options: {root-path: /a}}`, 1)
	renews := func(s *site) { s.renew(1, "10.67.1.1") }
	camera := func(s *site) { s.camera(1, "10.67.2.1") }
	for _, c := range []struct {
		name    string
		edits   []string
		traffic func(*site)
		want    string
	}{
		{"nothing", nil, renews, ""},
		{"a value of a class", []string{"cam.bin", "kam.bin"}, renews,
			"boot-file-name: class cameras in subnet 10.67.0.0/16;"},
		{"a value that the capture shows", []string{"cam.bin", "kam.bin"}, camera, ""},
		{"a correction", []string{"cam.bin", "right.bin"}, func(s *site) {
			s.sent, s.told = opt(60, "cam"), opt(67, "right.bin")
			s.boot(1, "10.67.2.1")
		}, ""},
		{"a test", []string{`b"cam"`, `b"kam"`}, renews, "class: class cameras;"},
		{"a renamed class of the capture", []string{"cameras", "video"}, camera, ""},
		{"a host that is off", []string{"own.efi", "x"}, renews, "boot-file-name: reservation 10.67.0.99;"},
		{"a host without an address", []string{"/a", "/b"}, renews, "root-path: reservation hw:1:02:67:00:00:00:64;"},
		{"a pool", []string{"pools: [{range: 10.68.1.0-10.68.250.255}]", ""}, renews, "pool: subnet 10.68.0.0/16;"},
		{"a new value", []string{"/a}", "/a, ntp-servers: [10.67.0.1]}"}, renews, ""},
	} {
		s := siteOf(t, yaml, func(o *Options) {
			o.Config, _ = configfile.Decode("new", []byte(strings.NewReplacer(c.edits...).Replace(yaml)))
		})
		c.traffic(s)
		s.causes()
		got := ""
		for _, st := range s.result.Statements {
			got += st.What + ": " + st.Example + ";"
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
