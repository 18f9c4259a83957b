package admintest

import (
	"errors"
	"net/netip"

	"port67/server/admin/dnsnames"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/zone"
)

// sourceZones is the sample configuration with DNS names. The names of one subnet are written to zones on DNS
// servers, and the nodes answer queries for the names of the other subnet.
const sourceZones = `ddns: {domain: example.org}
ddns-zones:
  - {zone: example.org, servers: [10.67.0.53, 10.67.0.54], key: port67}
  - {zone: 10.67.0.0/16, servers: [10.67.0.53]}
` + Source + `    ddns: {domain: lab.example.com}
`

// AddZones adds names and zones to a sample cluster. The laptop's name is in the zone. The reserved printer's
// name was refused because the zone has a static record for it. The reverse zone cannot be updated.
func (c *Cluster) AddZones() error {
	if err := c.configureLater(sourceZones); err != nil {
		return err
	}
	record := func(a, name string, client lease.Key) zone.Record {
		return zone.Record{Addr: netip.MustParseAddr(a), Name: name, Client: client, Written: c.now}
	}
	laptop := record("10.67.1.5", "laptop.example.org", Client(5, "").Key)
	laptop.Forward, laptop.Reverse = zone.Present, zone.Present
	old := record("10.67.1.5", "ada.example.org", Client(5, "").Key)
	old.Reverse = zone.Uncertain
	printer := record("10.67.0.100", "printer.example.org", "")
	printer.Refused = zone.Static
	return granted(c.Apply(storage.LeadZones{Node: Self}, storage.NoteRecords{
		Term: 1, Records: []zone.Record{laptop, old, printer},
		Troubles: []zone.Trouble{{Zone: "67.10.in-addr.arpa", Since: c.now, Why: "no answer from 10.67.0.53"}},
	}))
}

// checkZone simulates the DNS servers of AddZones: the first accepts updates, and the second does not.
func checkZone(z *config.Zone) (out []dnsnames.ZoneCheck) {
	for i, s := range z.Servers {
		out = append(out, dnsnames.ZoneCheck{Server: s})
		if i > 0 {
			out[i].Err = errors.New("it takes no dynamic updates: switch them on there")
		}
	}
	return out
}

// testReceiver simulates event receivers: webhooks succeed, and syslog connections are refused.
func testReceiver(r *config.Receiver) error {
	if r.URL != "" {
		return nil
	}
	return errors.New("siem.example.org:6514 refuses connections: start the receiver, or check its port")
}
