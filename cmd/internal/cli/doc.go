// Package cli has the parts of a command line that know nothing about DHCP: usage texts, checks of arguments,
// and the progress of long tasks.
//
// # Inputs that would make no difference
//
// An empty value usually comes from an unset variable of a script, and the API reads it as "all", "this node"
// or "the default". So both programs check a command line in this package before a command sees it. They
// refuse an empty argument or flag, a flag whose value is the next flag, a second value that would replace
// the first, and a flag that lacks the flag it depends on. A flag accepts an empty value only if its command
// declares that, so a new flag is safe by default. A value that is repeated unchanged is accepted, because
// wrappers add flags and nothing is lost.
//
// An empty PORT67_CONTEXT, DHCPCTL_SERVER or DHCPCTL_SOCKET is refused only if nothing else names a cluster,
// because templates often define all variables and fill one. The global flags are accepted by commands that
// contact no node, because wrappers add them to every command.
//
// This package is a shell.
package cli
