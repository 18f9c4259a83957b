package alarms

import (
	adminv1 "port67/proto/admin/v1"
	"port67/storage/membership/redundancy"
)

// Yielded returns the outlook after member i has given up its vote.
func (o *Outlook) Yielded(i int) *Outlook {
	after := *o
	after.Site = o.Site.Yielded(i)
	return &after
}

// CleanStops returns the forecast for each member of two voters that gives up its vote before it stops.
func (o *Outlook) CleanStops() (out []*adminv1.Loss) {
	for i := range o.Members {
		if o.Quorate && o.Members[i].Alive {
			l, _ := o.Yielded(i).Loss(redundancy.Only(i))
			l.Node, out = o.Members[i].Node.Name, append(out, l)
		}
	}
	return out
}
