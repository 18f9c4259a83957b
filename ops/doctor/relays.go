package doctor

import (
	"slices"

	"port67/server/diag/checks"
)

// checkRelays checks whether the configured relay agents are reachable from this machine, because replies to
// relayed messages are sent to them.
func checkRelays(f *Facts, r *checks.Report) {
	var relays []string
	for _, s := range f.Subnets {
		for _, a := range s.GetRelays() {
			if !slices.Contains(relays, a) {
				relays = append(relays, a)
			}
		}
	}
	switch {
	case len(relays) == 0:
		r.Fine("no relay agents are configured")
		return
	case f.Machine == nil:
		r.Fine("not checked: no node is expected on this machine")
		return
	case f.Machine.Ping == nil:
		r.Fine("not checked: only root can ping the relay agents")
		return
	}
	for _, a := range relays {
		if why := f.Machine.Ping(a); why != "" {
			r.Add(checks.Warning,
				"check the route: ip route get "+a+". Some relay agents do not answer ping; check with "+
					"dhcpctl capture --address "+a+" whether its messages arrive",
				"relay agent %s does not answer ping: %s", a, why)
		}
	}
	r.Fine("%d reachable", len(relays))
}
