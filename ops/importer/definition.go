package importer

import "port67/storage/option"

// KeepsDefinition reports whether an import keeps a file's definition of a DHCPv4 option. Files often define
// standard options that their server does not know, so the values of most assigned codes are imported under
// the standard name. The exceptions are the former site-specific codes (RFC 3942) that no standard sends to
// clients.
func KeepsDefinition(code uint8) bool {
	return !option.Assigned(code) || code >= 151 && code <= 157 || code == 161 || code == 221
}
