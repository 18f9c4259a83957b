//go:build !linux

package readtext

import "os"

// isOpenForWriting returns false, because only Linux has leases on files.
func isOpenForWriting(*os.File) bool { return false }
