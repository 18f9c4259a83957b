package accounts

import (
	"google.golang.org/grpc/codes"

	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/access"
)

// ErrUnconfirmed returns the refusal of a credential that a restore has withheld. what is the kind of the
// credential.
func ErrUnconfirmed(what string) error {
	return &api.CallError{
		Code: codes.Unauthenticated,
		Text: what + ": the cluster was restored or taken over, and this credential may have been " +
			"withdrawn in the changes that are lost: as root on a node, run " +
			"dhcpctl cluster recovery confirm --credentials",
	}
}

// waitingCredentials returns the credentials that a restore has withheld.
func (s *Service) waitingCredentials() (waiting access.Credentials) {
	s.Cluster.Read(func(v storage.View) { waiting = v.WaitingCredentials() })
	return waiting
}
