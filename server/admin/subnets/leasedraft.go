package subnets

import (
	"context"

	"port67/server/admin/configs"
	"port67/storage/configfile"
)

// setLeaseTime writes the lease time of the subnet, or removes it if value is empty. With single, the time is
// the maximum too. A subnet that has the form lease: 1h keeps that form.
func (d *subnetDraft) setLeaseTime(ctx context.Context, value string, single bool) error {
	others := d.part.Values(d.source, "lease")
	delete(others, "default")
	delete(others, "max")
	wasSingle := d.subnet != nil && d.subnet.Lease.Single
	if wasSingle || single && len(others) == 0 {
		return d.set("this subnet", "lease", value)
	}
	if err := d.set("this subnet", "lease.default", value); err != nil || !single {
		return err
	}
	if err := configs.ReserveText(ctx, d.source, 1); err != nil {
		return err
	}
	withoutMax := d.source
	if err := d.set("this subnet", "lease.max", value); err != nil {
		return err
	}
	// Unlike a single time, the key max conflicts with the longer default of an inner level.
	if c, _ := configfile.Decode("", []byte(d.source)); c == nil {
		d.source = withoutMax
	}
	return nil
}
