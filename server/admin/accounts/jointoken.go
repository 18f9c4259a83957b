package accounts

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/access"
)

func joinTokenID(t *storage.Token) string { return (&access.Token{Hash: t.Hash}).ID() }

// joinTokens returns the join tokens that can still admit a node and whose IDs have the prefix, by expiry.
func (s *Service) joinTokens(prefix string) (tokens []storage.Token) {
	s.Cluster.Read(func(v storage.View) { tokens = v.Tokens() })
	now := s.Clock()
	tokens = slices.DeleteFunc(tokens, func(t storage.Token) bool {
		return t.UsedBy != "" || t.Expires <= now || !strings.HasPrefix(joinTokenID(&t), prefix)
	})
	slices.SortStableFunc(tokens, func(x, y storage.Token) int { return cmp.Compare(x.Expires, y.Expires) })
	return tokens
}

// joinTokenOf converts a join token for the API.
func (s *Service) joinTokenOf(t *storage.Token) *adminv1.APIToken {
	return &adminv1.APIToken{
		Id:         joinTokenID(t),
		Name:       "joining a node",
		Join:       true,
		ExpireTime: s.Deadline(s.Clock(), t.Expires),
	}
}

// revokeJoinToken ends an unused join token.
func (s *Service) revokeJoinToken(ctx context.Context, t *storage.Token, validateOnly bool,
) (*adminv1.RevokeAPITokenResponse, error) {
	id := joinTokenID(t)
	if s.Cluster.Level() < feature.Withdrawals {
		return nil, api.ErrState("LEVEL", id, "a join token can be revoked only after the upgrade is complete: "+
			"run dhcpctl cluster upgrade finalize")
	}
	_, err := s.Submit(ctx, "join token "+id, storage.RevokeAPIToken{Hash: t.Hash}, validateOnly)
	return &adminv1.RevokeAPITokenResponse{ApiToken: s.joinTokenOf(t)}, err
}
