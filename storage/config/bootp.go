package config

import (
	"cmp"
	"slices"
	"strconv"

	"port67/storage/lease"
)

// BOOTPSettings are the settings for BOOTP clients (RFC 951) at any level. A nil or empty field is inherited.
type BOOTPSettings struct {
	// Dynamic assigns pool addresses to clients without a reserved address (RFC 1534 §2).
	Dynamic *bool `json:"dynamic,omitempty"`
	// Lease is the length of a BOOTP client's booking. The client itself gets no lease time.
	Lease *lease.Seconds `json:"lease,omitempty"`
	// Files are the boot files that clients request by a generic name, sorted by name (RFC 951 §7.3). The
	// list is inherited as a whole.
	Files []BootFile `json:"files,omitempty"`
	// StrictFiles leaves a client unanswered if it requests an unknown boot file (BP-012).
	StrictFiles *bool `json:"strict_files,omitempty"`
	// AlwaysOptions sends options to clients that sent no magic cookie (BP-007).
	AlwaysOptions *bool `json:"always_options,omitempty"`
	// ShortRequests serves requests of less than 300 octets (BP-014).
	ShortRequests *bool `json:"short_requests,omitempty"`
}

// BootFile maps the generic name of a boot file to its path.
type BootFile struct {
	Name string `json:"name"`
	Path string `json:"path"`
}

// EffectiveBOOTP is BOOTPSettings with nothing unset.
type EffectiveBOOTP struct {
	Dynamic, StrictFiles, AlwaysOptions, ShortRequests bool
	Lease                                              lease.Seconds
	Files                                              []BootFile
}

// Path returns the path of the boot file with the given generic name.
func (e *EffectiveBOOTP) Path(name string) (string, bool) {
	i, ok := slices.BinarySearchFunc(e.Files, name, func(f BootFile, n string) int {
		return cmp.Compare(f.Name, n)
	})
	if !ok {
		return "", false
	}
	return e.Files[i].Path, true
}

// bootFilesMax is the maximum number of boot files at one level.
const bootFilesMax = 256

// bootpLeaseMin is the shortest lease of a BOOTP client. Even one day is short for a device that does not
// know that it must renew.
const bootpLeaseMin lease.Seconds = 86400

// bootp checks the BOOTP settings of one level.
func (v *validator) bootp(path string, b *BOOTPSettings) {
	if n := len(b.Files); n > bootFilesMax {
		v.problem(path+".files", "%d files: at most %d", n, bootFilesMax)
	}
	for i, f := range b.Files {
		at := path + ".files[" + strconv.Itoa(i) + "]"
		switch {
		case f.Name == "" || f.Path == "":
			v.problem(at, "%q: %q: both a name and a path are required", f.Name, f.Path)
		case i > 0 && b.Files[i-1].Name >= f.Name:
			v.problem(at, "%s is listed twice or out of order: list each name once, in ascending order", f.Name)
		}
		v.field(at, f.Name, bootFileOctetsMax)
		v.field(at, f.Path, bootFileOctetsMax)
	}
}

// bootFileOctetsMax is the capacity of the file field without its terminating NUL (RFC 951 §3).
const bootFileOctetsMax = 127

func (f BootFile) words() string { return f.Name + " = " + f.Path }
