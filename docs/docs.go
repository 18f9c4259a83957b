// Package docs holds the pages that a node serves as its manual. It is not below an internal folder, because
// a package can embed only the files below its own folder. Other programs must not rely on it.
//
// This package is a shell.
package docs

import "embed"

// Manual contains all pages, by their paths below this folder.
//
//go:embed *.md */*.md
var Manual embed.FS
