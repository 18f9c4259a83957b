package tidy

// kind determines what a package is allowed to do. It is the last sentence of the package comment.
type kind string

const (
	pure      kind = "This package is pure."              // few imports; no clock, goroutines, randomness or files
	codec     kind = "This package is a codec."           // pure, plus one library for one format
	spine     kind = "This package is a spine."           // connects pure packages to ports; no goroutines, sockets or files
	shell     kind = "This package is a shell."           // does I/O; makes no decisions about addresses
	machinery kind = "This package is test machinery."    // unrestricted; not imported by the product
	former    kind = "Deprecated: Use"                    // an import path of an earlier release, with aliases only
	generated kind = "generated from the files in proto/" // has no handwritten package comment
)

// row gives the kind of a package and its allowed imports.
type row struct {
	dir     string
	kind    kind
	ours    []string // folders; /... means all below
	foreign []string // third-party modules and packages; /... means all below
	why     string   // the reason for a library, or for a deviation from the kind
}
