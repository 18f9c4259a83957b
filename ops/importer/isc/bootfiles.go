package isc

import "port67/ops/importer"

// countBootFiles records every statement that names a boot file, so that those in omitted blocks count too.
// Package kea marks the statements that it imports.
func (t *translator) countBootFiles(list []*statement) {
	for _, s := range list {
		name := s.word(1)
		if s.key() == "filename" && phrase(s.value()) != "" ||
			setsOption(s) && (name.is("bootfile-name") || name.is("dhcp6.bootfile-url")) {
			t.Had(importer.BootFile, s.Place, false)
		}
		t.countBootFiles(s.block)
	}
}
