package reservationapi

import adminv1 "port67/proto/admin/v1"

// Global replaces the subnet for reservations that belong to no subnet.
const Global = "global"

// WhyInFile returns why the cluster writes a new reservation to the configuration file, as a clause that can
// follow "because". It returns "" if the reservation becomes a record
// (design/configuration.md#record-or-file).
func WhyInFile(req *adminv1.CreateReservationRequest) string {
	m := req.GetReservation()
	switch why := WhyNoRecord(m); {
	case why != "":
		return why
	case req.ExpectedRevision != nil:
		return "the request expects a revision"
	case m.GetAddress() == "" && m.GetHostname() == "" && !req.GetChooseAddress():
		return "it has neither an address nor a host name"
	}
	return ""
}

// WhyNoRecord is the part of WhyInFile that depends only on the fields of m, for calls that never write to
// the file.
func WhyNoRecord(m *adminv1.Reservation) string {
	if m.GetSubnet() == Global {
		return "only the file supports the subnet global"
	}
	for i := range fields {
		switch f := &fields[i]; {
		case f.FileOnly && len(f.Values(m)) > 0:
			return "only the file supports " + f.Name
		case f.Single && len(f.Values(m)) > 1:
			return "only the file supports several values of " + f.Name
		}
	}
	return ""
}
