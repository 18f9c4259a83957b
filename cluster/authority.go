package cluster

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cluster/trust"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

// reconnectMax is the time for which a member is called again when it is unreachable. A member closes its
// connections when it drops an authority, so it is unreachable for a moment.
const reconnectMax = 5 * time.Second

// RenewCertificate gives a running member a new key and a new certificate, and returns when that expires.
func (n *Node) RenewCertificate(ctx context.Context, id storage.NodeID) (time.Time, error) {
	der, err := n.updateTrustOf(ctx, id, true)
	if err != nil {
		return time.Time{}, err
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return time.Time{}, err
	}
	return cert.NotAfter, nil
}

// AddAuthority begins a replacement of the certificate authority. It returns when all members trust both
// authorities (design/cluster.md#replacing-the-authority). It refuses during a replacement, because the
// caller expects a key that no lost node has.
func (n *Node) AddAuthority(ctx context.Context, validateOnly bool) error {
	_, step, err := n.currentAuthority(ctx)
	switch {
	case err != nil:
		return err
	case step != storage.AuthorityAlone:
		return fmt.Errorf("%w: a replacement is already under way: finish it with dhcpctl cluster authority "+
			"retire. If a node was lost since it began, that node has the new key, so replace the authority "+
			"once more", storage.ErrRefused)
	case validateOnly:
		return nil
	}
	if _, err := n.updateAll(ctx); err != nil {
		return err
	}
	authority, err := trust.NewAuthority(n.cluster, n.Time())
	if err != nil {
		return err
	}
	key, err := authority.KeyDER()
	if err != nil {
		return err
	}
	err = n.changeAuthority(ctx, storage.ChangeAuthority{
		Step: storage.AuthorityAdded, Cert: authority.CertDER(), Key: key,
	})
	if err == nil {
		_, err = n.updateAll(ctx)
	}
	return err
}

// RetireAuthority finishes a replacement from the step that it has reached. It returns when all members have
// a certificate of the new authority, and trust no other authority. It refuses without a replacement, so that
// the caller does not take the only authority for retired.
func (n *Node) RetireAuthority(ctx context.Context, validateOnly bool) error {
	// The step is read before the members are asked, so that their answers cover it.
	cert, step, err := n.currentAuthority(ctx)
	if err != nil {
		return err
	}
	var refusal error
	if step == storage.AuthorityAlone {
		refusal = fmt.Errorf("%w: no replacement is under way. If you have interrupted this command, it has "+
			"finished: create a full backup. Otherwise begin with dhcpctl cluster authority add", storage.ErrRefused)
	}
	if validateOnly {
		return refusal
	}
	for { // The members are also updated before a refusal, because a failed call may have missed some.
		ready, err := n.updateAll(ctx)
		if err != nil || step == storage.AuthorityAlone {
			return cmp.Or(err, refusal)
		}
		step++
		err = n.changeAuthority(ctx, storage.ChangeAuthority{Step: step, Cert: cert, Ready: ready})
		if err != nil {
			return err
		}
	}
}

// currentAuthority is newestAuthority after a barrier. It refuses if the feature level allows no replacement.
func (n *Node) currentAuthority(ctx context.Context) (cert []byte, step storage.AuthorityStep, err error) {
	if err := n.Barrier(ctx); err != nil {
		return nil, 0, err
	}
	if r, beyond := storage.Beyond(storage.ChangeAuthority{}, n.replica.level()); beyond {
		return nil, 0, fmt.Errorf("%w: %s", storage.ErrRefused, r.Detail)
	}
	cert, step = n.newestAuthority()
	return cert, step, nil
}

func (n *Node) newestAuthority() (cert []byte, step storage.AuthorityStep) {
	n.Read(func(v storage.View) {
		cert, _ = v.NewestCA()
		_, step = v.Authorities()
	})
	return cert, step
}

func (n *Node) changeAuthority(ctx context.Context, c storage.ChangeAuthority) error {
	r, err := n.Propose(ctx, c)
	if err == nil && r.Refusal != storage.Granted {
		err = fmt.Errorf("%w: %s; try again", storage.ErrRefused, r.Detail)
	}
	return err
}

// updateAll makes one member after the other update its trust, and returns the members.
func (n *Node) updateAll(ctx context.Context) (ready []storage.NodeID, err error) {
	if err := n.Barrier(ctx); err != nil {
		return nil, err
	}
	for _, m := range n.members.All() {
		if _, err := n.updateTrustOf(ctx, m.ID, false); err != nil {
			return nil, err
		}
		ready = append(ready, m.ID)
	}
	return ready, nil
}

// updateTrustOf runs updateTrust on a member.
func (n *Node) updateTrustOf(ctx context.Context, id storage.NodeID, renew bool) (cert []byte, err error) {
	for began := time.Now(); ; {
		var client peerv1.PeerClient
		var reply *peerv1.UpdateTrustReply
		if id == n.id {
			reply, err = n.updateTrust(ctx, renew)
		} else if client, err = n.peers.client(id); err == nil {
			reply, err = client.UpdateTrust(ctx, &peerv1.UpdateTrustRequest{Renew: renew})
		}
		why := status.Convert(err).Message()
		switch status.Code(err) {
		case codes.OK:
			return reply.GetCertificate(), nil
		case codes.Unavailable, codes.DeadlineExceeded:
			if time.Since(began) < reconnectMax && wallclock.Sleep(ctx, 50*time.Millisecond) {
				continue
			}
			why = "it is not responding: start it and try again, or see docs/security.md"
		}
		return nil, fmt.Errorf("%w: the certificates of node %s were not updated: %s", storage.ErrRefused,
			n.members.Name(id), why)
	}
}

// updateTrust brings this node's authorities and certificate up to date. A node that has halted refuses,
// because it may be about to get a certificate for a new membership.
func (n *Node) updateTrust(ctx context.Context, renew bool) (*peerv1.UpdateTrustReply, error) {
	if !n.Serving() {
		return nil, errors.New(n.trouble())
	}
	if err := n.certificates.update(ctx, renew); err != nil {
		return nil, err
	}
	cert, err := n.certificates.identity.Certificate()
	if err != nil {
		return nil, err
	}
	return &peerv1.UpdateTrustReply{Certificate: cert.Leaf.Raw}, nil
}

// UpdateTrust is part of peerv1.PeerServer.
func (s *service) UpdateTrust(ctx context.Context, in *peerv1.UpdateTrustRequest,
) (*peerv1.UpdateTrustReply, error) {
	return s.n.updateTrust(ctx, in.GetRenew())
}
