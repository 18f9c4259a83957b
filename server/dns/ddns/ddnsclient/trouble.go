package ddnsclient

import (
	"fmt"

	"github.com/miekg/dns"
)

// Trouble is the reason why a server does not accept updates for a zone, at all or with the given key.
type Trouble struct {
	Result string // a metric label
	Text   string // for operators: the cause and the remedy
}

// Refused is the Result if a server does not allow the key to write a name, or any name in the zone.
const Refused = "refused"

// ServerFailure is the Result of SERVFAIL, which can also concern either one name or the whole zone.
const ServerFailure = "servfail"

// Error returns the Text.
func (t *Trouble) Error() string { return t.Text }

func trouble(result, format string, args ...any) *Trouble {
	return &Trouble{Result: result, Text: fmt.Sprintf(format, args...)}
}

// refusedQuery returns the Trouble of a server that refuses a query.
func refusedQuery(to Target) *Trouble {
	return trouble(Refused, "%s refuses queries for %s: allow queries from all nodes on that server (BIND: "+
		"allow-query)", to.Server.Addr.Addr(), to.Zone)
}

// refusal returns the Trouble for a response code and the error field of the TSIG record (RFC 8945 §5.2).
// signature is 0 if there is no TSIG error.
func refusal(to Target, code int, signature uint16) *Trouble {
	server, key := to.Server.Addr.Addr(), "no key"
	if to.Key != nil {
		key = "the key " + to.Key.Name
	}
	switch signature {
	case dns.RcodeBadKey:
		return trouble("badkey", "%s does not know %s: add it on that server, with the same name "+
			"and algorithm", server, key)
	case dns.RcodeBadSig:
		if to.Key == nil || to.Key.Algorithm == AlgorithmGSS { // There is no shared secret to correct.
			return trouble("badsig", "%s rejects the signature of an update with %s: the node tries again; "+
				"if the problem persists, see the log of that server", server, key)
		}
		return trouble("badsig", "%s has a different secret for %s: add the key again, on that server or "+
			"here with dhcpctl zone key add %s < FILE", server, key, to.Key.Name)
	case dns.RcodeBadTime:
		return trouble("badtime", "the clocks of %s and of this node differ by more than 5 minutes: "+
			"synchronise both (chronyc tracking)", server)
	}
	switch code {
	case dns.RcodeRefused:
		return trouble(Refused, "%s does not let %s change %s: allow updates on that server (BIND: "+
			"update-policy or allow-update; Knot: an acl with action: update; PowerDNS: "+
			"allow-dnsupdate-from and TSIG-ALLOW-DNSUPDATE)", server, key, to.Zone)
	case dns.RcodeNotAuth:
		return trouble("notauth", "%s has no zone %s: use the zone name that is configured on that server, "+
			"and list the primary server first", server, to.Zone)
	case dns.RcodeNotZone:
		return trouble("notzone", "%s reports that the names are not in its zone %s: use the zone name "+
			"that is configured on that server", server, to.Zone)
	case dns.RcodeNotImplemented:
		return trouble("notimp", "%s does not accept dynamic updates for %s: enable them on that server, "+
			"or use another server; if it only lacks support for DHCID records, as Active Directory does, "+
			"set dhcid: off", server, to.Zone)
	case dns.RcodeServerFailure:
		return trouble(ServerFailure, "%s cannot write %s: see the log of that server; often it has no "+
			"write permission for the folder of the zone file", server, to.Zone)
	case dns.RcodeFormatError:
		return trouble("formerr", "%s does not understand updates for %s: upgrade that server, or set "+
			"dhcid: off", server, to.Zone)
	}
	return trouble("other", "%s answers updates for %s with %s: see the log of that server", server, to.Zone,
		dns.RcodeToString[code])
}
