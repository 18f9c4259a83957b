package backup

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"port67/internal/readtext"
	"port67/internal/textfile"
)

// ReadPassphrase returns the first line of a file.
func ReadPassphrase(file string) (string, error) {
	readings, err := passphrasesIn(file)
	if err != nil {
		return "", err
	}
	return readings[0], nil
}

// passphrasesIn returns the first line of a file in each way that any release has read it: as decoded text,
// and as the bytes before the first line feed. The first reading is used for new backups. If the file is not
// text, the bytes come first, because a carriage return among random bytes would shorten the passphrase.
func passphrasesIn(file string) ([]string, error) {
	b, err := readtext.Bytes(file, readtext.Document) // Any file may serve as a passphrase.
	if err != nil {
		return nil, fmt.Errorf("passphrase: %w", err)
	}
	inUTF8 := passphraseInUTF8(b)
	text, _ := textfile.Lenient(inUTF8) // It refuses only UTF-16.
	decoded, _, _ := strings.Cut(text, "\n")
	raw, _, _ := strings.Cut(string(b), "\n")
	readings := []string{decoded, strings.TrimSuffix(raw, "\r")}
	if _, err := textfile.Decode(inUTF8); err != nil {
		slices.Reverse(readings)
	} else if decoded == "" { // A byte-order mark alone is not a passphrase.
		readings = nil
	}
	readings = slices.DeleteFunc(slices.Compact(readings), func(s string) bool { return s == "" })
	if len(readings) == 0 {
		return nil, fmt.Errorf("passphrase %s: its first line is empty", file)
	}
	return readings, nil
}

// passphraseInUTF8 converts a passphrase file that begins like UTF-16, with or without a byte-order mark, and
// returns other files unchanged. One in 250 files of random bytes begins like that, and existing backups are
// sealed with the result. So this conversion must never change, and is not left to package textfile.
func passphraseInUTF8(file []byte) []byte {
	var order binary.ByteOrder
	switch {
	case len(file) < 2:
		return file
	case file[0] == 0xff && file[1] == 0xfe, file[0] != 0 && file[0] < utf8.RuneSelf && file[1] == 0:
		order = binary.LittleEndian
	case file[0] == 0xfe && file[1] == 0xff, file[0] == 0 && file[1] != 0 && file[1] < utf8.RuneSelf:
		order = binary.BigEndian
	default:
		return file
	}
	var units []uint16
	for ; len(file) > 1; file = file[2:] {
		units = append(units, order.Uint16(file))
	}
	const mark = "\ufeff"
	text := mark + strings.TrimPrefix(string(utf16.Decode(units)), mark)
	if len(file) > 0 {
		text += "\xff" // Half a character makes the file invalid as text.
	}
	return []byte(text)
}
