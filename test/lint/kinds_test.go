package lint

import (
	"slices"
	"strings"
	"testing"
)

// kind determines what a package is allowed to do. It is the last sentence of the package comment.
type kind string

const (
	pure      kind = "This package is pure."           // few imports; no clock, goroutines, randomness or files
	codec     kind = "This package is a codec."        // pure, plus one library for one format
	spine     kind = "This package is a spine."        // connects pure packages to ports; no goroutines, sockets or files
	shell     kind = "This package is a shell."        // does I/O; makes no decisions about addresses
	machinery kind = "This package is test machinery." // unrestricted; not imported by the product
)

// packageComments returns the package comments in a folder, each as one line.
func (r *repo) packageComments(dir string) (out []string) {
	for _, f := range r.in(dir) {
		if f.ast.Doc != nil && !f.generated() {
			out = append(out, strings.Join(strings.Fields(f.ast.Doc.Text()), " "))
		}
	}
	return out
}

// kindOf returns the kind that the comment of a package names, or "".
func (r *repo) kindOf(dir string) kind {
	for _, comment := range r.packageComments(dir) {
		for _, k := range []kind{pure, codec, spine, shell, machinery} {
			if strings.HasSuffix(comment, string(k)) {
				return k
			}
		}
	}
	return ""
}

// packagesOf returns the folders of the packages of some kinds.
func (r *repo) packagesOf(kinds ...kind) []string {
	return slices.DeleteFunc(r.packages(), func(dir string) bool { return !slices.Contains(kinds, r.kindOf(dir)) })
}

func TestKinds_EveryPackageNamesItsKind(t *testing.T) {
	r := load(t)
	for _, dir := range r.packages() {
		switch comments := r.packageComments(dir); {
		case strings.HasPrefix(dir, "proto/"):
		case len(comments) != 1:
			t.Errorf("%s has %d package comments, want 1", dir, len(comments))
		case r.kindOf(dir) == "":
			t.Errorf("%s: end the package comment with the package's kind, such as %q", dir, shell)
		}
	}
}

func TestKinds_NoProductNeedsTestMachinery(t *testing.T) {
	r := load(t)
	for _, from := range r.packagesOf(pure, codec, spine, shell) {
		for _, to := range ours(r.in(from)) {
			if r.kindOf(to) == machinery {
				t.Errorf("%s imports %s, which is test machinery", from, to)
			}
		}
	}
}
