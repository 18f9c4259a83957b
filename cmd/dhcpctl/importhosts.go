package main

import (
	"os"

	"github.com/spf13/cobra"

	"port67/ops/importer"
	"port67/ops/importer/isc"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// reportLostHosts reports the hosts in the lease files of ISC dhcpd for which the cluster has no reservation.
// An import of leases alone cannot add them, because their settings depend on dhcpd's configuration.
func (t *tool) reportLostHosts(c *cobra.Command, k *importJob) error {
	var hosts []isc.Host
	for _, name := range k.leases {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		found, err := isc.ReadHosts(name, f)
		if _ = f.Close(); err != nil { // The file was only read.
			return err
		}
		hosts = append(hosts, found...)
	}
	reserved := make(map[string]bool)
	req := &adminv1.ListReservationsRequest{PageSize: reservationPage}
	for more := len(hosts) > 0; more; more = req.PageToken != "" {
		page, err := call(t, c, waitDefault, adminv1.NewReservationServiceClient,
			adminv1.ReservationServiceClient.ListReservations, req)
		if err != nil {
			return err
		}
		for _, r := range page.GetReservations() {
			for _, hardware := range r.GetHardware() {
				reserved[hardware] = true
			}
		}
		req.PageToken = page.GetNextPageToken()
	}
	for _, h := range hosts {
		if reserved[config.FormatHardware(h.Hardware)] {
			continue
		}
		k.report.Lose(importer.Reservation, h.Place, "the cluster has no reservation for this host of the lease "+
			"file", "import the configuration again with --hosts "+h.File+", and apply it")
	}
	return nil
}
