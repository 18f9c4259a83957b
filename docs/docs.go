// Package docs holds the pages that a node serves as its manual: the operator's guide, and the pages in this
// folder to which the guide links. It is not below an internal folder, because a package can embed only the
// files below its own folder. Other programs must not rely on it.
//
// This package is a shell.
package docs

import "embed"

// Manual contains the pages, by their paths below this folder.
//
//go:embed operations/*.md alarms.md api.md configuration.md datacentre.md dhcpctl.md glossary.md metrics.md
//go:embed limits.md options.md outcomes.md overview.md performance.md port67d.md safety.md security.md
var Manual embed.FS
