package config

import (
	"slices"
	"strings"
)

// teamKeys are the keys that an account with a restriction to subnets may change in its parts. Each affects
// only the clients of the part's own subnets. A key that is not listed is forbidden, so a new key starts as
// forbidden. Others are left out on purpose:
//
//   - interfaces and interface-ids draw clients from other links.
//   - service-address and server-identifier make the nodes answer for an address.
//   - ddns writes into zones that others use.
//   - Option definitions are shared by all parts.
const teamKeys = `
	part subnets shared-networks classes pools exclude reservations by-class
	prefix name note kea-id from until relays early-reuse allocation
	without-quorum.reservations without-quorum.lease reservations-global reservations-in-subnet
	range length limit uplink test template ignore
	hardware client-id duid circuit-id remote-id relay-id class address hostname rarp one-device
	user-context keep
	lease.default lease.min lease.max lease.preferred lease.pressure.above lease.pressure.max
	t1 t2 timer-spread keep-expiry authoritative echo-client-id always-broadcast adopt-unknown
	nak-offlink-renew ipv6-only rapid-commit min-secs probe.icmp probe.arp probe.timeout
	next-server server-name no-boot-file boot-file-name
	option-overload nul-terminate add-default-to-121 min-reply-size max-reply-size
	bootp.dynamic bootp.lease bootp.files bootp.strict-files bootp.always-options bootp.short-requests
	preference unicast identity.match identity.firmware-handover identity.card-handover
	identity.old-device-gone identity.one-lease-per-client
	options always-send never-send options6 always-send6 never-send6`

// TeamsMayChange reports whether an account that is restricted to subnets may change a key in its parts.
func TeamsMayChange(key string) bool { return slices.Contains(strings.Fields(teamKeys), key) }

// ForbiddenToTeams returns the first difference between two configurations that such an account may not make,
// or nil. Such a value may stay as it is, and may be removed together with the element that has it.
func ForbiddenToTeams(old, updated *Config) *Step {
	allowed := map[string]bool{}
	for key := range strings.FieldsSeq(teamKeys) {
		allowed[key] = true
	}
	before, after := flattenUnlike(old, updated)
	was, is := byPath(before), byPath(after)
	for _, i := range after {
		if o := was[i.path]; !allowed[i.key] && (o == nil || o.value != i.value) {
			return &i.Step
		}
	}
	for _, o := range before {
		if !allowed[o.key] && !has(is, o) && has(is, o.parent) {
			return &o.Step
		}
	}
	return nil
}
