package rehearsal

// This file lists the differences between two servers' answers that no client notices. Each Kind has a
// proof with a real client in test/lab (design/admin.md#rehearsal).

// Benign is a kind of harmless difference.
type Benign uint8

// The kinds. None is for a difference that a client may notice, and Count follows the last kind.
const (
	NotBenign Benign = iota
	BenignNoAddress
	BenignNoFile
	BenignOwnServer
	BenignServerName
	BenignHTTPClass
	BenignDNSUpdates
	BenignFromSubnet
	BenignSameRoutes
	BenignEndMarker
	BenignLetterCase
	BenignRepeated
	BenignNotAsked
	BenignFirstLease
	BenignRemainder
	BenignOfferedName
	BenignKinds
)

// String returns the reason why no client notices the difference. It is empty for None.
func (k Benign) String() string {
	return [BenignKinds]string{
		BenignNoAddress:   "the client gets no address either way",
		BenignNoFile:      "the old server names itself, but the client loads no file",
		BenignOwnServer:   "each server names itself",
		BenignServerName:  "option 66 repeats the next server",
		BenignHTTPClass:   "both vendor classes name HTTP boot",
		BenignDNSUpdates:  "the option only reports DNS updates",
		BenignFromSubnet:  "the value follows from the subnet",
		BenignSameRoutes:  "the option repeats the routes of option 121",
		BenignEndMarker:   "only the end marker differs",
		BenignLetterCase:  "only the case of the letters differs",
		BenignRepeated:    "the old server repeats the value that the client sent",
		BenignNotAsked:    "the client does not ask for the option",
		BenignFirstLease:  "a failover pair limits the first lease to its MCLT",
		BenignRemainder:   "the old server tells the remainder of a recent lease",
		BenignOfferedName: "only the offers differ, and the client uses the name in the ACK",
	}[k]
}
