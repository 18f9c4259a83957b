package placeholder_test

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"port67/internal/storage/placeholder"
	"port67/storage/config"
	"port67/storage/reservation"
)

// fill returns a script in which each @ is a label with that value.
func fill(text, value string) (string, error) {
	s := config.BootScript{Text: strings.ReplaceAll(text, "@", "{{label.v}}")}
	return s.For(&config.Machine{Reservation: &config.CompiledReservation{
		Reservation: &config.Reservation{}, Labels: []reservation.Label{{Key: "v", Value: value}},
	}})
}

func TestScript_ValuesStayText(t *testing.T) {
	const (
		ipxe, grub, sh = "#!ipxe\nkernel ${base}/linux @\n", "menuentry x {\n linux /linux @\n}\n", "#!/bin/sh\n"
		arguments      = "console=ttyS0,115200n8 ip=dhcp url=http://a/b?x=1 ip=[fd00::1]:: a=50% b=~*+!ä"
		seed           = "ds=nocloud;s=http://a/b?x=1&y=2#z"
	)
	for _, text := range []string{ipxe, grub, sh + "echo '@'", sh + `echo "@"`, "network --hostname=@"} {
		for _, c := range "|&;#\\'\"`$(){}<>\n\r\t\x1a\u0085\u2028\u2029" {
			_, err := fill(text, "a "+string(c)+" b")
			if !errors.Is(err, placeholder.ErrNoText) || !strings.Contains(err.Error(), `label "v"`) {
				t.Errorf("%q in %q: got %v, want a refusal that names the label", c, text, err)
			}
		}
		if got, err := fill(text, arguments); got != strings.ReplaceAll(text, "@", arguments) {
			t.Errorf("ordinary arguments in %q: got %q, %v", text, got, err)
		}
	}
	for _, test := range []struct{ text, value, refusal string }{
		{ipxe, seed, ""},
		{ipxe, "quiet ", ""},
		{"rootpw --iscrypted @", "$6$rounds=5000$salt$a./B", ""},
		{"rootpw --iscrypted @", "$6$salt$(reboot)", "contains `$`"},
		{grub, "a ]] b", "keywords"},
		{"echo @@", "[", "keywords"},
		{grub, seed, "contains `;`"},
		{"linux /linux 'ds=nocloud;s=@'", "http://a/b", ""},
		{ipxe, "; shell", "contains `;`"},
		{ipxe, "a && shell", "contains `&`"},
		{"#!ipxe\necho @@ shell", "&", "contains `&`"},
		{"#!ipxe\necho @; shell", "a ", "that space"},
		{"#!ipxe\necho ;@", " shell", "that space"},
		{"#!ipxe\nchain http://a/@", "a || b", ""},
		{"#!ipxe\nchain ${scheme}a/@", "a || b", "contains `|`"},
		{"#!ipxe\r\nkernel a \\\r\n  @\r\n", "a b", ""},
		{sh + "A=@", "a", ""},
		{sh + "A=@", "a reboot", "put quotes"},
		{sh + `if true; then A="b c" B='c'@; fi`, "a reboot", "put quotes"},
		{"%post\nA=@\n%end", "a reboot", "put quotes"},
		{sh + "A=$(uname -s)-@", "a reboot", "put quotes"},
		{sh + "N=$((1<<20))\nenv A+=@ true", "a reboot", "put quotes"},
		{sh + "sh -c 'A=@ true'", "a reboot", "put quotes"},
		{sh + "chroot /target sh <<EOF\nA=@\nEOF\n", "a reboot", "put quotes"},
		{sh + `sh -c "echo @"`, "$6$IFS$9reboot", "contains `$`"},
		{sh + `A="@"; B='x @'; echo @`, "a reboot", ""},
		{sh + "cat <<EOF\n@\nEOF\n", "ssh-ed25519 AAAA", ""},
		{"bootargs=@", "console=ttyS0 quiet", ""},
		{sh + "cat <<-'EOF'\n\t@\nreboot\nEOF\n", "EOF", "here-document"},
		{sh + "cat <<XX\n@@\nreboot\nXX\n", "X", "here-document"},
		{"@ {{{{ @", "a b", ""},
	} {
		_, err := fill(test.text, test.value)
		if (err == nil) != (test.refusal == "") || err != nil && !strings.Contains(err.Error(), test.refusal) {
			t.Errorf("%q in %q: got %v, want %q", test.value, test.text, err, test.refusal)
		}
	}
}

func TestScript_AValueCanBeTheHostOfAURL(t *testing.T) {
	for value, want := range map[string]string{
		"[2001:db8::1]:80": "http://[2001:db8::1]:80/%5B2001%3Adb8%3A%3A1%5D%3A80", "a/b": "http://a%2Fb/a%2Fb",
	} {
		if got, err := fill("http://@/@", value); got != want {
			t.Errorf("%q: got %q, %v; want %q", value, got, err, want)
		}
	}
}

// A real shell prints each accepted value, and runs the rest of the script.
func TestScript_RealShell(t *testing.T) {
	const text = "#!/bin/sh\nset -f\nA='@'; B=\"@\"\nprintf '%s\\n' \"$A\" \"$B\" \"$(printf '%s ' @)\"\ncat <<EOF\n@\nEOF\n"
	for c := '!'; c <= '~'; c++ {
		value := strings.ReplaceAll("_ a_b __ c_", "_", string(c))
		script, err := fill(text, value)
		if err != nil || c == '~' { // The shell replaces a tilde by a folder.
			continue
		}
		got, err := exec.CommandContext(t.Context(), "sh", "-c", script).CombinedOutput()
		if want := value + "\n" + value + "\n" + value + " \n" + value + "\n"; string(got) != want || err != nil {
			t.Errorf("%q: the shell prints %q, %v; want %q", value, got, err, want)
		}
	}
}
