package lab

import (
	"errors"
	"os"
	"path/filepath"
)

// ArbiterFault is a way in which the arbiter of Options.Arbiter fails for one node.
type ArbiterFault string

// The faults of an arbiter.
const (
	ArbiterWorks    ArbiterFault = ""
	ArbiterDown     ArbiterFault = "down"
	ArbiterHung     ArbiterFault = "hung"
	ArbiterEmpty    ArbiterFault = "empty"
	ArbiterReadOnly ArbiterFault = "read-only"
	// These faults follow each swap that changes the value. The reply is lost, or it comes 2 s late.
	ArbiterLosesReply  ArbiterFault = "loses-reply"
	ArbiterRepliesLate ArbiterFault = "replies-late"
)

// arbiterScript is the command of a node. It keeps the value in the lab's folder.
const arbiterScript = `#!/bin/sh
cd "$(dirname "$0")"
fault=$(cat arbiter-fault)
case $fault in
down) echo "no route to the arbiter" >&2; exit 1 ;;
hung) exec sleep 60 ;;
empty) exit 0 ;;
esac
exec 9>>../arbiter-value
flock 9
before=$(cat ../arbiter-value)
stored=$before
if [ "$before" = "$2" ]; then
	if [ "$fault" = read-only ]; then echo "read-only" >&2; exit 1; fi
	stored=$3
	echo "$stored" >../arbiter-value
fi
exec 9>&-
if [ "$stored" != "$before" ]; then
	case $fault in
	loses-reply) exit 1 ;;
	replies-late) sleep 2 ;;
	esac
fi
echo "$stored"
`

// addArbiter writes the node's command, and returns its line for the node file.
func (n *Node) addArbiter() (string, error) {
	command := filepath.Join(n.Dir, "arbiter")
	err := errors.Join(os.WriteFile(command, []byte(arbiterScript), 0o700), n.BreakArbiter(ArbiterWorks))
	return "arbiter: {command: " + command + "}\n", err
}

// BreakArbiter sets the fault of the node's next calls to the arbiter.
func (n *Node) BreakArbiter(fault ArbiterFault) error {
	return os.WriteFile(filepath.Join(n.Dir, "arbiter-fault"), []byte(fault), 0o600)
}
