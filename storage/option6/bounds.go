package option6

import (
	"encoding/binary"
	"fmt"

	"port67/storage/option/opt6"
)

// Ignored returns why clients do not use the value of one option as it is, with the remedy. It returns "" for
// other values.
func Ignored(code uint16, data []byte) string {
	if n := len(Instances(code, data)); n > 1 {
		return fmt.Sprintf("%d time sources in one option, but clients expect only one (RFC 5908 §4): use a "+
			"list with one source per element, such as %s", n, ByCode(code).Example)
	}
	if len(data) != 4 {
		return ""
	}
	switch seconds := binary.BigEndian.Uint32(data); {
	case code == opt6.RefreshTime && seconds < 600:
		return fmt.Sprintf("clients use 600 s instead of %d s (%s): use at least 600", seconds, ByCode(code).RFC)
	case (code == opt6.SolMaxRT || code == opt6.InfMaxRT) && (seconds < 60 || seconds > 86400):
		return fmt.Sprintf("clients ignore %d s (%s): use a value from 60 to 86400", seconds, ByCode(code).RFC)
	}
	return ""
}

// Instances returns the values of the options that carry data. Each time source of ntp-server needs its own
// option (RFC 5908 §4). All other values, including malformed values, stay whole. The result shares data.
func Instances(code uint16, data []byte) [][]byte {
	const head, lastSource = 4, 3
	if code != opt6.NTPServer || len(data) == 0 {
		return [][]byte{data}
	}
	var out [][]byte
	for rest := data; len(rest) > 0; {
		if len(rest) < head {
			return [][]byte{data}
		}
		sub, end := binary.BigEndian.Uint16(rest), head+int(binary.BigEndian.Uint16(rest[2:]))
		if sub == 0 || sub > lastSource || end > len(rest) {
			return [][]byte{data}
		}
		out, rest = append(out, rest[:end:end]), rest[end:]
	}
	return out
}
