package lab

import _ "embed" // For networkmanager.sh.

// networkManager is the client from the Debian package network-manager, which make packages-verify unpacks.
const networkManager ClientKind = "NetworkManager"

//go:embed networkmanager.sh
var networkManagerScript string

// networkManagerCommand returns the command line for startConfined that runs NetworkManager on eth0, with
// its methods for IPv4 and IPv6. It requests no prefix. The command has its own PID namespace, so that its
// message bus ends with it.
func networkManagerCommand(method4, method6 string) []string {
	return []string{
		"unshare", "--pid", "--fork", "--mount-proc", "--kill-child",
		"sh", "-ec", networkManagerScript, "sh", method4, method6,
	}
}
