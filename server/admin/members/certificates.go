package members

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/certs"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/membership"
)

// Certificates changes the certificates of a cluster. Errors are as for Cluster.
type Certificates interface {
	// RenewCertificate gives a member a new key and certificate, and returns when that expires.
	RenewCertificate(ctx context.Context, id storage.NodeID) (time.Time, error)
	// AddAuthority begins a replacement of the certificate authority, and RetireAuthority finishes it.
	AddAuthority(ctx context.Context, validateOnly bool) error
	RetireAuthority(ctx context.Context, validateOnly bool) error
}

// describeSite adds the condition of the site's certificate to resp.
func (s *Service) describeSite(resp *adminv1.ExamineNodeResponse) {
	cert, err := s.Site()
	if cert != nil {
		resp.SiteCertificateExpireTime = timestamppb.New(cert.Leaf.NotAfter)
		resp.SiteCertificateMissingIssuer = missingIssuer(cert)
	}
	if err != nil {
		resp.SiteCertificateTrouble = err.Error()
	}
}

// missingIssuer returns the name of the issuer of a certificate, if the chain needs that issuer and lacks it.
// A single certificate of a private authority is not judged, because its issuer may be a root, which browsers
// have and the node does not. A public authority never signs with its root.
func missingIssuer(cert *tls.Certificate) string {
	for _, der := range cert.Certificate {
		if c, err := x509.ParseCertificate(der); err == nil && bytes.Equal(c.RawSubject, cert.Leaf.RawIssuer) {
			return ""
		}
	}
	const browserForum = "2.23.140.1." // the policies of public authorities
	public := func(policy x509.OID) bool { return strings.HasPrefix(policy.String(), browserForum) }
	if len(cert.Certificate) == 1 && !slices.ContainsFunc(cert.Leaf.Policies, public) {
		return ""
	}
	return cert.Leaf.Issuer.String()
}

// RenewCertificate gives a node a new key and certificate.
func (s *Service) RenewCertificate(ctx context.Context, req *adminv1.RenewCertificateRequest,
) (*adminv1.RenewCertificateResponse, error) {
	resp := &adminv1.RenewCertificateResponse{}
	n, err := s.change(ctx, req.GetNode(), "renew certificate", req.GetValidateOnly(), silenceRefusal,
		func(ctx context.Context, id storage.NodeID) error {
			end, err := s.Certificates.RenewCertificate(ctx, id)
			resp.ExpireTime = timestamppb.New(end)
			return err
		})
	if err != nil {
		return nil, err
	}
	resp.NodeName = n.GetName()
	return resp, nil
}

// silenceRefusal requires that the member id answers. If id is empty, all members must answer.
func silenceRefusal(members []membership.Member, id storage.NodeID) string {
	for i := range members {
		if m := &members[i]; !m.Alive && (id == "" || m.Node.ID == id) {
			return "node " + m.Node.Name + " is not responding: start it, or see docs/security.md"
		}
	}
	return ""
}

// authorities returns the authorities that this node's state trusts.
func (s *Service) authorities() (out []*adminv1.Authority) {
	var trusted [][]byte
	var step storage.AuthorityStep
	s.Cluster.Read(func(v storage.View) { trusted, step = v.Authorities() })
	status := map[storage.AuthorityStep][]string{
		storage.AuthorityAdded: {"old", "new"}, storage.AuthoritySwitched: {"new", "old"},
		storage.AuthorityAlone: {"current"},
	}[step]
	for i, der := range trusted {
		sum := sha256.Sum256(der)
		out = append(out, &adminv1.Authority{
			Certificate: string(certs.PEM(der)),
			Fingerprint: hex.EncodeToString(sum[:]), Status: status[i], SignsNodes: i == 0,
		})
	}
	return out
}

// GetAuthorities returns the trusted authorities. It needs a quorum, because an outdated answer could make a
// client trust a retired authority.
func (s *Service) GetAuthorities(ctx context.Context, _ *adminv1.GetAuthoritiesRequest,
) (*adminv1.GetAuthoritiesResponse, error) {
	if err := s.Barrier(ctx); err != nil {
		return nil, err
	}
	return &adminv1.GetAuthoritiesResponse{Authorities: s.authorities()}, nil
}

// AddAuthority begins to replace the certificate authority.
func (s *Service) AddAuthority(ctx context.Context, req *adminv1.AddAuthorityRequest,
) (*adminv1.AddAuthorityResponse, error) {
	err := s.changeAuthority(ctx, "new certificate authority", req.GetValidateOnly(), Certificates.AddAuthority)
	if err != nil {
		return nil, err
	}
	return &adminv1.AddAuthorityResponse{Authorities: s.authorities()}, nil
}

// RetireAuthority finishes the replacement.
func (s *Service) RetireAuthority(ctx context.Context, req *adminv1.RetireAuthorityRequest,
) (*adminv1.RetireAuthorityResponse, error) {
	err := s.changeAuthority(ctx, "old certificate authority", req.GetValidateOnly(),
		Certificates.RetireAuthority)
	if err != nil {
		return nil, err
	}
	return &adminv1.RetireAuthorityResponse{Authorities: s.authorities()}, nil
}

// changeAuthority makes an audited change of the authorities, or a dry run.
func (s *Service) changeAuthority(ctx context.Context, subject string, validateOnly bool,
	change func(Certificates, context.Context, bool) error,
) error {
	if validateOnly {
		ctx, cancel := context.WithTimeout(ctx, api.BarrierTime)
		defer cancel()
		return cmp.Or(change(s.Certificates, ctx, true), s.judge("", silenceRefusal))
	}
	return s.act(ctx, subject, func(ctx context.Context) error { return change(s.Certificates, ctx, false) })
}
