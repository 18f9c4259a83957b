package dhcp

import "strings"

// This file parses and sanitises the host names that clients send.

// The maximum lengths of a label and of a name (RFC 1035 §2.3.4).
const (
	labelMax = 63
	lenMax   = 253
)

// HostnameFromLabels converts a name from DNS wire format to text. A partial name, which lacks the final
// empty label, is also accepted (RFC 4702 §2.3).
func HostnameFromLabels(b []byte) (string, bool) {
	var parts []string
	for len(b) > 0 && b[0] != 0 {
		n := int(b[0])
		if n > labelMax || len(b) < 1+n {
			return "", false
		}
		parts = append(parts, string(b[1:1+n]))
		b = b[1+n:]
	}
	if len(b) > 1 {
		return "", false
	}
	return strings.Join(parts, "."), true
}

// HostnameLabels returns name in DNS wire format. A name without a dot is partial, and gets no final empty
// label (RFC 4704 §4.2).
func HostnameLabels(name string) []byte {
	var out []byte
	parts := strings.Split(strings.TrimSuffix(name, "."), ".")
	for _, p := range parts {
		p = p[:min(len(p), labelMax)]
		out = append(append(out, byte(len(p))), p...)
	}
	if len(parts) > 1 {
		out = append(out, 0)
	}
	return out
}

// oddName replaces each character of a name that has no usable characters.
const oddName = "x"

// CleanHostname converts name into a valid DNS host name of ASCII letters, digits, hyphens and dots. People
// call devices "Anna's phone" or "TV (2nd floor)" and look for them as annas-phone and tv-2nd-floor, so
// apostrophes are removed, and each run of other invalid characters between valid ones becomes one hyphen.
// That includes underscores, which BIND refuses in host names. A name entirely in another script becomes one
// x per character, which shows that the device has a name.
func CleanHostname(name string) string {
	labels := make([]string, 0, 4) // Most names then need no allocation here.
	for label := range strings.SplitSeq(name, ".") {
		if label = cleanLabel(label); label != "" {
			labels = append(labels, label)
		}
	}
	if len(labels) == 0 {
		odd := len([]rune(strings.Trim(name, "-. ")))
		return strings.Repeat(oddName, min(odd, labelMax))
	}
	clean := strings.Join(labels, ".")
	return strings.TrimRight(clean[:min(len(clean), lenMax)], "-.")
}

func cleanLabel(label string) string {
	b := make([]byte, 0, labelMax)
	gap := false // characters were skipped since the last valid one
	for _, r := range label {
		switch {
		case r >= '0' && r <= '9' || r|0x20 >= 'a' && r|0x20 <= 'z' || r == '-':
			if gap && r != '-' && len(b) > 0 && b[len(b)-1] != '-' {
				b = append(b, '-')
			}
			b, gap = append(b, byte(r)), false
		case r != '\'' && r != '’':
			gap = true
		}
	}
	if string(b) != label { // Most labels are valid, and need no copy.
		label = string(b)
	}
	label = strings.Trim(label, "-")
	return strings.TrimRight(label[:min(len(label), labelMax)], "-")
}
