package placeholder_test

import (
	"errors"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"

	"port67/storage/config"
	"port67/storage/config/placeholder"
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
	for text, syntax := range map[string]string{
		ipxe: ";", grub: `|&;'"${}<>`, sh + "echo '@'": "'", sh + `echo "@"`: "\"`$", "network --hostname=@": `\'"`,
		sh + "echo @": "|&;'\"`$(){}<>", sh + `sh -c "echo '@'"`: "#|&;\\'\"`$(){}<>", "bootargs=@": "|&;\\`${}<>",
		`{"name": "@"}`: `"\`, "#!/usr/bin/python3\nprint('a', @)": "#|&;\\'\"`$(){}<>",
	} {
		for c := '!'; c <= '~'; c++ {
			if _, err := fill(text, "a "+string(c)+" b"); err != nil && !strings.ContainsRune(syntax, c) {
				t.Errorf("%q in %q: got %v, want the script", c, text, err)
			}
		}
		for _, c := range syntax + "\n\r\t\x1a\u0085\u2028\u2029" {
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
		{"%post\nusermod -p @", "$6$salt$a./B", ""},
		{"%post\nusermod -p @", "$6$salt$(reboot)", "contains `$`"},
		{grub, "a ]] b", "keywords"},
		{"echo @@", "[", "keywords"},
		{grub, seed, "contains `;`"},
		{"linux /linux 'ds=nocloud;s=@'", "http://a/b", ""},
		{ipxe, "; shell", "contains `;`"},
		{ipxe, "a && shell", "contains `&&`"},
		{"#!ipxe\necho @@ shell", "&", "contains `&&`"},
		{"#!ipxe\necho @; shell", "a ", "that space"},
		{"#!ipxe\necho ;@", " shell", "that space"},
		{"#!ipxe\nchain http://a/@", "a || b", ""},
		{"#!ipxe\nchain ${scheme}a/@", "a || b", "contains `||`"},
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

func TestScript_OrdinaryNamesAreText(t *testing.T) {
	for _, text := range []string{
		"#!ipxe\necho Starting @ now\n", "#!gpxe\r\nmenu @\r\n", "menuentry \"Install @\" {\n}\n",
		"#!/bin/bash\n# Don't edit: @\nN=\"$(uname -n)\"\necho \"name=@ (@)\" >/etc/motd\n",
		"#!/bin/sh\nmkdir /root/.ssh && echo $K\ncurl -d \"name=@\" \\\n  example.org\n", "%post\n%end\n# @\n",
		"#cloud-config\nruncmd: [reboot]\nusers:\n- shell: /bin/sh\n  gecos: \"@\"\n",
		"snmp {\n  location \"@\";\n}\n",
		"LABEL shell\n  MENU LABEL @\n  LINUX vmlinuz\n", `{"ztp": {"description": "@, @"}}`,
		"#cloud-config\nfinal_message: \"@\"\nruncmd: [reboot]\n", "d-i passwd/user-fullname string @\n",
		"# @\nrootpw --lock\n%post\ncat <<E\nit's\nE\nlogger \"@\"\n%end\n",
	} {
		for _, name := range []string{"gpu7 (row B)", "Ann's PC", "R&D | lab <2>", "Till #3; old", "{spare} [[a]]"} {
			if got, err := fill(text, name); got != strings.ReplaceAll(text, "@", name) {
				t.Errorf("%q in %q: got %q, %v", name, text, got, err)
			}
		}
	}
}

func TestScript_ThePlaceDecides(t *testing.T) {
	const sh, command = "#!/bin/sh\n", "a; reboot"
	for _, test := range []struct{ text, accepted, refused string }{
		{"#!ipxe\nkernel a @\nboot", `BOOTIF=${net0/mac} osi="a b" c\d`, `a \`},
		{"#!ipxe\nchain a @ || exit", "a#b", "a #b"},
		{"#!ipxe\necho @\\\n shell", "a;", "a ;"},
		{"linux /a @\n", `ds=nocloud\;s=a "b;c" mac=${net_default_mac} (d)`, `"b;c`},
		{"menuentry @ {\n}", "a#b", "a #b"},
		{sh + "echo \"$(echo @)\"", "a b", command},
		{sh + "echo \"`echo '@'`\"", "a", "a`reboot`"},
		{sh + "echo \\\" @ \\\"", "a b", command},
		{sh + "echo \"$@\"", "a", "(reboot)"},
		{sh + "# it's\necho @", "a b", command},
		{sh + "A='@'\neval \"$A\"", "a (b)", command},
		{sh + "echo 'echo @' | bash", "a b", command},
		{sh + "chroot /target /bin/sh -c '\necho @\n'", "a b", command},
		{sh + "cat <<E\n'@'\nE\n", "a (b)", "$(reboot)"},
		{"#cloud-config\nruncmd:\n  - \"echo @\"\n", "a b", command},
		{"d-i preseed/late_command string \\\n echo @\n", "a b", command},
		{"rootpw --lock\n%post --interpreter=/usr/bin/python3\nprint(@)\n", "1", "exit()"},
		{"#!ipxe\nkernel a name=@ root=b", "a#3", "Till #3"},
		{sh + "chroot /target sh <<E\necho @\nE\n", "a b", "a (b)"},
		{sh + "chroot /target sh <<E\necho \"@\"\nE\n", "Ann's (b) #3", command},
		{sh + "cat >/etc/motd <<'E'\n$(date) @\nE\n", "Ann's (b)", command},
		{sh + "cat >first <<E\n#!/bin/sh\necho @\nE\n", "a b", "Ann's"},
		{sh + `echo "ROLE=@" >/etc/sysconfig/site`, "a", "a reboot"},
		{sh + "N=\"@\"\nbash -c \\\n \"echo $N\"", "a", command},
		{sh + "N=\"@\"\nsh <<E\necho $N\nE", "a", command},
		{sh + "N=\"@\"\nsed \"s/x/$N/\" a", "a", "a/e;s/b/c"},
		{sh + "echo \"echo @\" |\n bash", "a", command},
		{sh + "python3 - <<E\nprint(@)\nE", "1", "exit()"},
		{"#!/usr/bin/python3\n'''A site's script.'''\nv = @", "1", "exit()"},
		{"rootpw --lock\n  %post\necho @", "a", command},
		{"#cloud-config\nruncmd:\n- echo @\n", "a b", "a (b)"},
		{"rootpw a\n%firstboot --interpreter=busybox\necho @", "a b", command},
		{"#!version:1.0.0.1\naccount.1.label=@", "Ann's (b)", "$(reboot)"},
		{"password: @", "$argon2id$v=19$m=64,t=3$ab$cd", "$x$ab$cd"},
		{"<name>@</name>", "Ann's (b)", "<a>"},
		{"hostname a\nsnmp-server location @\n", "Ann's rack (12)", command},
	} {
		if _, err := fill(test.text, test.accepted); err != nil {
			t.Errorf("%q in %q: got %v, want the script", test.accepted, test.text, err)
		}
		if _, err := fill(test.text, test.refused); !errors.Is(err, placeholder.ErrNoText) {
			t.Errorf("%q in %q: got %v, want a refusal", test.refused, test.text, err)
		}
	}
}

// No accepted value makes a real shell run a command, or skip the commands after the value.
func TestScript_RealShellRunsNoValue(t *testing.T) {
	parts := strings.Split(`added,added, , ,;,|,&,#,',",\,$,(,),{,},$(,`+"`", ",")
	random := rand.New(rand.NewPCG(6, 7))
	for _, place := range []string{`: @`, `: '@'`, `: "@"`, `A=@`, `A="x@@"`, `: "$(: '@')"`} {
		script := "added() { echo added >&2; }\n"
		want := ""
		for range 500 {
			value := ""
			for range 1 + random.IntN(5) {
				value += parts[random.IntN(len(parts))]
			}
			if line, err := fill("#!/bin/sh\n"+place+"; printf .\n", value); err == nil {
				script += line
				want += "."
			}
		}
		got, err := exec.CommandContext(t.Context(), "sh", "-c", script).CombinedOutput()
		if string(got) != want || want == "" || err != nil {
			t.Errorf("%s: the shell prints %q, %v; want %d dots", place, got, err, len(want))
		}
	}
}
