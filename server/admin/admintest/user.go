package admintest

import (
	"os"
	"os/user"
	"strconv"
)

// User returns the name under which the local socket knows the user who runs the tests.
func User() string {
	uid := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(uid); err == nil {
		return u.Username
	}
	return "uid " + uid
}
