package config

import (
	"fmt"
	"strconv"
	"strings"
)

// Limits holds the rate limits and quotas that keep some clients from denying service to others (W-053). A
// nil Rate is unset, and Compiled.Limits has the default instead.
type Limits struct {
	// DiscoverPerCircuit, DiscoverPerRelay and DiscoverPerInterface limit DISCOVER, INFORM and messages without
	// a message type. A circuit is identified by option 82 and its relay agent. The interface limit applies to
	// clients without a relay agent.
	DiscoverPerCircuit   *Rate `json:"discover_per_circuit,omitempty"`
	DiscoverPerRelay     *Rate `json:"discover_per_relay,omitempty"`
	DiscoverPerInterface *Rate `json:"discover_per_interface,omitempty"`
	// PerClient limits all messages of one client (W-035).
	PerClient *Rate `json:"per_client,omitempty"`
	// Strangers limits REQUESTs for an address that this node did not offer and the client does not hold,
	// because each costs a log entry. It is counted per relay agent, or per interface for direct clients.
	Strangers *Rate `json:"strangers,omitempty"`
	// BindingsPerCircuit and BindingsPerRemoteID are the maximum numbers of addresses per circuit and per
	// remote-id of option 82 (RFC 3046 §3.2); 0 means no limit. A circuit is a circuit-id and remote-id on one
	// link.
	BindingsPerCircuit  uint32 `json:"bindings_per_circuit,omitempty"`
	BindingsPerRemoteID uint32 `json:"bindings_per_remote_id,omitempty"`
}

// Rate is a number of messages per second, and a burst that is allowed after an idle period. The zero Rate
// means no limit.
type Rate struct {
	PerSecond uint32 `json:"per_second,omitempty"`
	Burst     uint32 `json:"burst,omitempty"`
}

const rateMax = 1_000_000 // more than a node can read

// DefaultLimits returns the limits that apply if none are configured.
func DefaultLimits() Limits { return new(Config).withDefaults().Limits }

// DefaultBooking returns the settings of bookings that apply if none are configured.
func DefaultBooking() Booking { return new(Config).withDefaults().Booking }

// ParseRate reads a rate such as 10/s or 1/s burst 5, or off for no limit. The burst defaults to the number
// per second.
func ParseRate(s string) (Rate, error) {
	if on, err := ParseBool(s); err == nil && !on {
		return Rate{}, nil
	}
	rate, burst, both := strings.Cut(s, " burst ")
	digits, perSecond := strings.CutSuffix(strings.TrimSpace(rate), "/s")
	n, err := strconv.ParseUint(digits, 10, 32)
	if !perSecond || err != nil {
		return Rate{}, rateError(s)
	}
	r := Rate{PerSecond: uint32(n), Burst: uint32(n)}
	if both {
		if n, err = strconv.ParseUint(strings.TrimSpace(burst), 10, 32); err != nil {
			return Rate{}, rateError(s)
		}
		r.Burst = uint32(n)
	}
	if r == (Rate{}) {
		return Rate{}, fmt.Errorf("%q: use at least 1/s, or off for no limit", s)
	}
	if why := r.wrong(); why != "" {
		return Rate{}, fmt.Errorf("%q: %s", s, why)
	}
	return r, nil
}

func rateError(s string) error {
	return fmt.Errorf("%q is not a rate: use a value such as 10/s or 1/s burst 5, or off for no limit", s)
}

// wrong returns why r is invalid, or "".
func (r Rate) wrong() string {
	switch {
	case r == Rate{}:
		return ""
	case r.PerSecond == 0 || r.PerSecond > rateMax:
		return fmt.Sprintf("%d per second: must be between 1 and %d, or off for no limit", r.PerSecond, rateMax)
	case r.Burst == 0 || r.Burst > rateMax:
		return fmt.Sprintf("burst of %d: must be between 1 and %d", r.Burst, rateMax)
	}
	return ""
}

// String formats r in the syntax of ParseRate.
func (r Rate) String() string {
	switch {
	case r == Rate{}:
		return "off"
	case r.Burst == r.PerSecond:
		return strconv.FormatUint(uint64(r.PerSecond), 10) + "/s"
	}
	return fmt.Sprintf("%d/s burst %d", r.PerSecond, r.Burst)
}

const quotaMax = 1_000_000

// Quotas are the maximum numbers of addresses per circuit, remote-id and class. 0 means no limit.
type Quotas struct {
	PerCircuit  uint32
	PerRemoteID uint32
	byClass     map[string]uint32 // classes with a test, and values of templates
	byTemplate  map[string]uint32 // for each value that has no limit of its own
}

// compileQuotas returns the quotas of c, or nil if it has none.
func compileQuotas(c *Config) *Quotas {
	q := &Quotas{
		PerCircuit: c.Limits.BindingsPerCircuit, PerRemoteID: c.Limits.BindingsPerRemoteID,
		byClass: make(map[string]uint32), byTemplate: make(map[string]uint32),
	}
	for i := range c.Classes {
		switch class := &c.Classes[i]; {
		case class.Limit == 0:
		case class.Template != "":
			q.byTemplate[class.Name] = class.Limit
		default:
			q.byClass[class.Name] = class.Limit
		}
	}
	if q.PerCircuit == 0 && q.PerRemoteID == 0 && len(q.byClass) == 0 && len(q.byTemplate) == 0 {
		return nil
	}
	return q
}

// OfClass returns the maximum number of addresses that the clients of a class may hold together, or 0 for no
// limit. The limit of a template applies only to its values.
func (q *Quotas) OfClass(name string) uint32 {
	if n, ok := q.byClass[name]; ok {
		return n
	}
	template, ok := TemplateOf(name)
	if !ok {
		return 0
	}
	return q.byTemplate[template]
}

// CountsValues reports whether every value of the template has a limit, including values that are not listed.
func (q *Quotas) CountsValues(template string) bool { return q != nil && q.byTemplate[template] > 0 }

// limitKeys have defaults that no well-behaved client reaches. A client that follows RFC 2131 §4.1 stays far
// below one message per second. No relay agent has a sustained 5,000 clients per second that ignore their
// offers, and the burst allows a whole site to be powered on at once. The circuit limit is off, because only
// the operator knows whether a circuit is a port or a network.
var limitKeys = []Entry[Limits]{
	{
		Key: Key{Name: "limits.discover-per-circuit", Default: "off", Text: "The maximum rate of DISCOVER " +
			"and INFORM messages per circuit-id of a relay agent (RFC 3046 §3.1). If each circuit is a " +
			"switch port, `10/s burst 20` is enough. A circuit can also be a whole network, so this limit " +
			"is off by default. " +
			"The limit is checked before `relay-trust`, so it uses option 82 even from untrusted " +
			"senders."},
		field: pointer(rates, func(l *Limits) **Rate { return &l.DiscoverPerCircuit }),
	},
	{
		Key: Key{Name: "limits.discover-per-relay", Default: "5000/s burst 50000", Text: "The maximum rate " +
			"of DISCOVER and INFORM messages per relay agent. If this key is not set, a DISCOVER counts " +
			"towards the limit only until its client accepts the offer."},
		field: pointer(rates, func(l *Limits) **Rate { return &l.DiscoverPerRelay }),
	},
	{
		Key: Key{Name: "limits.discover-per-interface", Default: "5000/s burst 50000",
			Text: "The maximum rate of DISCOVER and INFORM messages per interface of a node, from clients " +
				"without a relay agent. If this key is not set, a DISCOVER counts towards the limit only " +
				"until its client accepts the offer."},
		field: pointer(rates, func(l *Limits) **Rate { return &l.DiscoverPerInterface }),
	},
	{
		Key: Key{Name: "limits.per-client", Default: "1/s burst 5", Text: "The maximum rate of all " +
			"messages from one client on its circuit. No other rate limit applies to a client that renews " +
			"its own lease."},
		field: pointer(rates, func(l *Limits) **Rate { return &l.PerClient }),
	},
	{
		Key: Key{Name: "limits.strangers", Default: "100/s burst 1000", Text: "The maximum rate, per relay " +
			"agent or interface, of messages that come from unknown clients and need an entry in the Raft " +
			"log. These include REQUESTs for an address that was not offered to the client and that the " +
			"client does not hold, and BOOTP requests for a pool address. DISCOVERs need a log entry only " +
			"with rapid commit, or after this node has used up its share of the free addresses."},
		field: pointer(rates, func(l *Limits) **Rate { return &l.Strangers }),
	},
	{
		Key: Key{Name: "limits.bindings-per-circuit", Default: "off", Source: "RFC 3046 §3.1",
			Text: "The maximum number of addresses per circuit. A circuit is identified by its link, its " +
				"circuit-id and, if present, its remote-id. The limit applies to the whole cluster, not to " +
				"each node. An address counts towards the limit until its booking ends, even after a " +
				"release, except with `early-reuse`. A client that would exceed the limit is refused. The " +
				"limit does not apply to reserved addresses, or to an address that is still booked for the " +
				"client. " +
				"After you set the limit, counting the existing leases takes a few seconds per " +
				"100,000 leases. If you replace a pool, the bookings in the old pool can still " +
				"count, so use a higher limit until those bookings have ended. If several relay agents on " +
				"a link use the same circuit-ids, configure the agents to send a remote-id."},
		field: plain(quotas, func(l *Limits) *uint32 { return &l.BindingsPerCircuit }),
	},
	{
		Key: Key{Name: "limits.bindings-per-remote-id", Default: "off", Source: "RFC 3046 §3.2",
			Text: "The maximum number of addresses per remote-id, across all links. The addresses are " +
				"counted in the same way as for `limits.bindings-per-circuit`."},
		field: plain(quotas, func(l *Limits) *uint32 { return &l.BindingsPerRemoteID }),
	},
}
