package alarms

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"port67/server/admin/alarms/alarmid"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/shortage"
)

const (
	// The alarm about a pool begins if less than lowPercent of its addresses are free, and ends at
	// enoughPercent.
	lowPercent, enoughPercent = 10, 15
	// audiencesMax is the maximum number of kinds of client for which a pool is examined.
	audiencesMax = 8
)

// eachLink calls f for all links. It locks the state for one batch of links at a time.
func (ev *Evaluator) eachLink(f func(storage.View, *config.Link, config.Moment)) {
	var links []*config.Link
	ev.Cluster.Read(func(v storage.View) {
		if v.Config() != nil {
			links = v.Config().Links
		}
	})
	now := config.Moment(time.Now().Unix())
	for chunk := range slices.Chunk(links, api.CountedAtOnce) {
		ev.Cluster.Read(func(v storage.View) {
			for _, link := range chunk {
				f(v, link, now)
			}
		})
	}
}

// shortages returns the shortages on all links.
func (ev *Evaluator) shortages() (out []*shortage.Shortage) {
	ev.eachLink(func(v storage.View, link *config.Link, now config.Moment) {
		found := shortage.OnLink(v, link, now)
		for i := range found {
			out = append(out, &found[i])
		}
	})
	return out
}

// isFullByDesign reports whether each pool of s may be full without a warning.
func isFullByDesign(s *shortage.Shortage) bool {
	return !slices.ContainsFunc(s.OpenPools(), func(p *config.CompiledPool) bool {
		facts := config.SingleDevicePool{Range: p.Range, Length: p.Length, Size: p.Size(),
			Quarantined: s.Declined > 0}
		return !facts.MayBeFull()
	})
}

// addLowPools adds the alarms about pools whose clients will soon find no address, in any pool that is open
// to them. active holds the earlier alarms.
func (ev *Evaluator) addLowPools(alarms, active raised) {
	ev.eachLink(func(v storage.View, link *config.Link, now config.Moment) {
		for _, sub := range link.Subnets {
			for _, p := range sub.Pools {
				if v.Use(p) < (100-enoughPercent)*10 {
					continue
				}
				for _, classes := range p.Audiences(audiencesMax) {
					client := shortage.Client{Classes: slices.Concat(classes, link.DatedClassesAt(now))}
					client.Prefixes = sub.Delegates
					addLowPool(v, alarms, active, new(shortage.Of(v, link, client)))
				}
			}
		}
	})
}

// addLowPool adds the alarm about the pools of one kind of client. It has the subject that it will have when
// the pools are full.
func addLowPool(v storage.View, alarms, active raised, s *shortage.Shortage) {
	if s.Free == 0 || s.Waits() || isFullByDesign(s) {
		return
	}
	p := s.OpenPools()[0]
	subject, name := poolSubject(s, p)
	least := float64(lowPercent)
	if active[subject] != nil {
		least = enoughPercent
	}
	if alarms[subject] == nil && 100*float64(s.Free) < least*float64(s.Size) {
		a := poolLow.of(name, &Alarm{
			Subject: subject, Subnet: p.Subnet.Home().Prefix.String(), Text: "nearly full",
			Details: fmt.Sprintf("%s is nearly full: %d of %d addresses are free", subject, s.Free, s.Size),
		})
		if advice := shortage.LeaseMaxAdvice(v, s.OpenPools()); advice != "" {
			a.Remedy = advice + "; " + a.GetRemedy()
		}
		alarms.add(a)
	}
}

// isPartial reports whether a shortage in p leaves other pools of its link untouched.
func isPartial(s *shortage.Shortage, p *config.CompiledPool) bool {
	return p.Subnet.Delegates || s.Open < s.Pools
}

// poolSubject returns the subject of an alarm about a shortage in p, and the name for its title.
func poolSubject(s *shortage.Shortage, p *config.CompiledPool) (subject, name string) {
	home := p.Subnet.Home()
	if isPartial(s, p) {
		addresses := p.Range.String()
		return alarmid.PoolSubject(addresses), cmp.Or(p.Name, addresses) + " of " + subnetName(home)
	}
	return alarmid.SubnetSubject(home.Prefix.String()), subnetName(home)
}
