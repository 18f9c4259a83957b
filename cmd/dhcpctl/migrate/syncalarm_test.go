package migrate

import "testing"

func TestPublicReason(t *testing.T) {
	for message, want := range map[string]string{
		`dhcpctl: a.conf:3: the file is empty`:                 `a.conf:3: the file is empty`,
		`kea.conf:7:15: "hunter2" is not a string`:             `kea.conf:7:15: … is not a string`,
		`a.conf:1: "x\"hunter2" and "hunter2": close them`:     `a.conf:1: … and …: close them`,
		`a.conf:1: found "hunter2`:                             `a.conf:1: found …`,
		`url: changed from https://ada:hunter2@example.org/ !`: `url: changed from … !`,
		"caf\xe9.conf: no such file":                           `caf?.conf: no such file`,
	} {
		if got := publicReason(message); got != want {
			t.Errorf("%s: got %s, want %s", message, got, want)
		}
	}
}
