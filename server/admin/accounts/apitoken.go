package accounts

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
	"time"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/lease"
)

// tokenOf converts a token for the API.
func (s *Service) tokenOf(t *access.Token) *adminv1.APIToken {
	_, name := makersOf(t)
	return &adminv1.APIToken{
		Id: t.ID(), Account: t.Account, Name: name, Role: adminv1.Role(t.Role), Login: t.Session,
		CreateTime: s.Wall(t.Created), ExpireTime: s.Deadline(t.Created, t.Expires),
	}
}

// CreateAPIToken creates a token for a program.
func (s *Service) CreateAPIToken(ctx context.Context, req *adminv1.CreateAPITokenRequest,
) (*adminv1.CreateAPITokenResponse, error) {
	a, err := s.account(ctx, req.GetAccount())
	if err != nil {
		return nil, err
	}
	t := access.Token{Account: a.Name, Name: req.GetName(), Role: a.Role}
	if req.GetRole() != adminv1.Role_ROLE_UNSPECIFIED {
		if t.Role, err = parseRole("role", req.GetRole()); err != nil {
			return nil, err
		}
	}
	if t.Role > a.Role {
		return nil, api.ErrField("role", "%s: account %s has the role %s, so its tokens cannot have a higher role",
			t.Role, a.Name, a.Role)
	}
	valid := apiTokenTime
	if req.GetValidFor() != nil {
		valid = req.GetValidFor().AsDuration()
	}
	if valid < time.Second || valid > apiTokenTimeMax {
		return nil, api.ErrField("valid_for", "%v is not between 1s and %v", valid, apiTokenTimeMax)
	}
	if csr := req.GetCertificateRequest(); csr != nil {
		request, err := x509.ParseCertificateRequest(csr)
		if err == nil {
			err = request.CheckSignature()
		}
		if err != nil {
			return nil, api.ErrField("certificate_request", "%v: must be a PKCS #10 request in DER", err)
		}
	}
	if req.GetValidateOnly() {
		t.Created = s.Clock()
		t.Expires = t.Created + lease.Instant(valid/time.Second)
		if _, err := s.Submit(ctx, "token of "+t.Account, storage.AddAPIToken{Token: t}, true); err != nil {
			return nil, err
		}
		out := s.tokenOf(&t)
		out.Id = ""
		return &adminv1.CreateAPITokenResponse{ApiToken: out}, nil
	}
	if csr := req.GetCertificateRequest(); csr != nil {
		cert, err := s.Signer.SignAccount(csr, a.Name, valid)
		if err != nil {
			return nil, err
		}
		// The authority is read after the signing, so that a race cannot revoke a certificate of the new authority.
		s.Cluster.Read(func(v storage.View) {
			if ca, _ := v.NewestCA(); v.Level() >= feature.Authorities {
				t.Authority = sha256.Sum256(ca)
			}
		})
		block, _ := pem.Decode(cert)
		t, err = s.addCredential(ctx, t, sha256.Sum256(block.Bytes), valid)
		return &adminv1.CreateAPITokenResponse{Certificate: string(cert), ApiToken: s.tokenOf(&t)}, err
	}
	secret, t, err := s.addToken(ctx, t, valid)
	return &adminv1.CreateAPITokenResponse{Token: secret, ApiToken: s.tokenOf(&t)}, err
}

// ListAPITokens returns a page of tokens.
func (s *Service) ListAPITokens(ctx context.Context, req *adminv1.ListAPITokensRequest,
) (*adminv1.ListAPITokensResponse, error) {
	book, err := s.book(ctx)
	if err != nil {
		return nil, err
	}
	now := s.Clock()
	tokens := slices.DeleteFunc(book.Tokens(), func(t access.Token) bool { return t.Expires <= now })
	slices.SortStableFunc(tokens, func(x, y access.Token) int {
		return cmp.Or(strings.Compare(x.Account, y.Account), int(x.Created-y.Created))
	})
	var all []*adminv1.APIToken
	for i := range tokens {
		t := &tokens[i]
		if (req.GetLogins() || !t.Session) && (req.GetAccount() == "" || req.GetAccount() == t.Account) {
			a, _ := book.Account(t.Account)
			out := s.tokenOf(t)
			out.EffectiveRole = adminv1.Role(min(a.Role, t.Role))
			out.AccountDisabled = a.Disabled
			all = append(all, out)
		}
	}
	if req.GetAccount() == "" {
		for _, t := range s.joinTokens("") {
			all = append(all, s.joinTokenOf(&t))
		}
	}
	page, next, err := api.PageOf(all, req.GetPageToken(), req.GetPageSize(), (*adminv1.APIToken).GetId)
	return &adminv1.ListAPITokensResponse{ApiTokens: page, NextPageToken: next}, err
}

// RevokeAPIToken revokes a token.
func (s *Service) RevokeAPIToken(ctx context.Context, req *adminv1.RevokeAPITokenRequest,
) (*adminv1.RevokeAPITokenResponse, error) {
	if len(req.GetId()) < api.IDLenMin {
		return nil, api.ErrField("id", "%q: give at least %d digits of the token's ID", req.GetId(), api.IDLenMin)
	}
	book, err := s.book(ctx)
	if err != nil {
		return nil, err
	}
	var found []access.Token
	for _, t := range book.Tokens() {
		if strings.HasPrefix(t.ID(), req.GetId()) {
			found = append(found, t)
		}
	}
	switch joins := s.joinTokens(req.GetId()); {
	case len(found)+len(joins) == 0:
		return nil, api.ErrNotFound("token", req.GetId(), "not found, or expired")
	case len(found)+len(joins) > 1:
		return nil, api.ErrField("id", "%q is ambiguous: give more digits", req.GetId())
	case len(joins) == 1:
		return s.revokeJoinToken(ctx, &joins[0], req.GetValidateOnly())
	}
	resp := &adminv1.RevokeAPITokenResponse{ApiToken: s.tokenOf(&found[0])}
	if req.GetValidateOnly() {
		return resp, nil
	}
	if err := s.endPossibleChildren(ctx, &found[0]); err != nil {
		return nil, err
	}
	_, err = s.Propose(ctx, "token "+found[0].ID(), storage.RevokeAPIToken{Hash: found[0].Hash})
	return resp, err
}
