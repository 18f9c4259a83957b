// Package harmless lists the differences between two servers' answers that no client notices. Each Kind has a
// proof with a real client in ops/lab (design/admin.md#rehearsal).
//
// This package is pure.
package harmless

// Kind is a kind of harmless difference.
type Kind uint8

// The kinds. None is for a difference that a client may notice, and Count follows the last kind.
const (
	None Kind = iota
	NoAddress
	NoFile
	OwnServer
	ServerName
	HTTPClass
	DNSUpdates
	FromSubnet
	SameRoutes
	EndMarker
	LetterCase
	Repeated
	NotAsked
	FirstLease
	Remainder
	OfferedName
	Count
)

// String returns the reason why no client notices the difference. It is empty for None.
func (k Kind) String() string {
	return [Count]string{
		NoAddress:   "the client gets no address either way",
		NoFile:      "the old server names itself, but the client loads no file",
		OwnServer:   "each server names itself",
		ServerName:  "option 66 repeats the next server",
		HTTPClass:   "both vendor classes name HTTP boot",
		DNSUpdates:  "the option only reports DNS updates",
		FromSubnet:  "the value follows from the subnet",
		SameRoutes:  "the option repeats the routes of option 121",
		EndMarker:   "only the end marker differs",
		LetterCase:  "only the case of the letters differs",
		Repeated:    "the old server repeats the value that the client sent",
		NotAsked:    "the client does not ask for the option",
		FirstLease:  "a failover pair limits the first lease to its MCLT",
		Remainder:   "the old server tells the remainder of a recent lease",
		OfferedName: "only the offers differ, and the client uses the name in the ACK",
	}[k]
}
