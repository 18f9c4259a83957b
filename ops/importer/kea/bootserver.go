package kea

import (
	"slices"

	"port67/ops/importer"
)

// impliedBootServer reports a boot file for which no setting names a server, because firmware then loads the
// file from the DHCP server. level is the object that sets the file.
func (t *translator) impliedBootServer(level, file *node) {
	if t.namesServer == nil {
		t.namesServer = make(map[*node]bool)
	}
	// A file outside the subnets can meet a server of any subnet. Classes and global reservations apply
	// everywhere.
	scope := level
	for scope.parent != nil && scope.get("subnet") == nil && scope.get("subnet4") == nil {
		scope = scope.parent
	}
	named := t.hasServer(scope) || t.root6 != nil && partOf(file, map[*node]bool{t.root6: true})
	for n := scope.parent; n != nil && !named; n = n.parent {
		named = slices.ContainsFunc(n.members, func(m member) bool {
			return m.key != "subnet4" && m.key != "shared-networks" && m.key != "Dhcp4" && t.isServer(m)
		})
	}
	if !named {
		t.implied(file, file.element, keywordResult{
			importer.Changed, "no boot server is named, so firmware asks the DHCP server for the file, which is " +
				"now a node", "set next-server to the old host's address, or copy the file to boot.folder on each node",
			importer.ForBootFiles,
		})
	}
}

// isServer reports whether m is or contains a setting that names a boot server.
func (t *translator) isServer(m member) bool {
	switch text := m.value.text; m.key {
	case "next-server", "server-hostname":
		return text != "" && text != "0.0.0.0"
	case "code", "name":
		return slices.Contains([]string{"66", "150", "tftp-server-name", "tftp-server-address"}, text)
	}
	return t.hasServer(m.value)
}

// hasServer is isServer for all parts of n. It remembers the result, so that the import takes linear time.
func (t *translator) hasServer(n *node) bool {
	has, known := t.namesServer[n]
	if !known && len(n.members)+len(n.items) > 0 {
		has = slices.ContainsFunc(n.members, t.isServer) || slices.ContainsFunc(n.items, t.hasServer)
		t.namesServer[n] = has
	}
	return has
}

// dataText returns the value of a text option.
func dataText(option *node) string {
	data := textOf(option, "data")
	if csv := option.get("csv-format"); csv != nil && !csv.yes {
		octets, _ := parseOctets(data) // The option was omitted if it is invalid.
		return string(octets)
	}
	return data
}
