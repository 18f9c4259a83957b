package storage

import (
	"port67/storage/lease"
	"port67/storage/zone"
)

// DryRun returns the refusal that an operator's command would get as the next entry, or else Granted. It
// changes nothing, and sets only Refusal and Detail. It checks the feature level of every command, and runs
// the checks of Apply for configurations, accounts, API tokens and keys. PlanReservations checks records.
func (v View) DryRun(c Command) Result {
	if r, beyond := Beyond(c, v.s.level); beyond {
		return r
	}
	switch c := c.(type) {
	case SetConfig:
		_, r := v.s.checkConfig(c)
		return r
	case PutAccount, AddAPIToken, PutZoneKey, PutReceiverKey:
		s := *v.s // These commands change no slice in place.
		s.zones = &zone.Table{ZoneStates: s.zones.ZoneStates}
		return s.dispatch(c)
	}
	return Result{}
}

// DryRunImport returns the results that imports of leases would get as the next entries. It changes nothing.
func (v View) DryRunImport(commands []TakeLease) []Result {
	results := make([]Result, len(commands))
	taken := lease.NewTable() // the leases that earlier commands would store
	for i, c := range commands {
		if refusal, beyond := Beyond(c, v.s.level); beyond {
			results[i] = refusal
			continue
		}
		s := *v.s
		if _, has := taken.At(c.Addr, c.Bits, s.clock); has {
			s.leases = taken
		}
		s.leases = s.leases.Apart()
		results[i] = s.dispatch(c)
		if results[i].Refusal == Granted && results[i].Lease.Addr.IsValid() {
			taken.Put(results[i].Lease)
		}
	}
	return results
}
