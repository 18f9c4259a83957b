package accounts

import (
	"context"
	"crypto/sha256"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/fifomap"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/authz"
	"port67/storage/access"
)

const (
	// viewWay is the authentication method of a view.
	viewWay = "view"
	// viewTime is the lifetime of a view. It is shorter than loginTime, because nobody else can revoke a view.
	viewTime = 4 * time.Hour
	// viewsMax is the maximum number of views. A further view ends the oldest.
	viewsMax = 32
	// ViewRemedy tells a person who cannot log in how to get a view.
	ViewRemedy = "for a read-only view without a quorum, run dhcpctl console as root on this node"
)

// view is a login that needs no quorum, because only this node's memory has it. It has the role viewer and no
// account, so it can change nothing, not even a password (design/admin.md#accounts).
type view struct {
	maker string // the user who created its link
	until time.Time
}

// views holds the views by the hashes of their tokens. It keeps expired views, because a node without a
// quorum cannot tell a browser that an unknown token is invalid.
type views struct {
	mu     sync.Mutex
	byHash *fifomap.Map[[sha256.Size]byte, view]
}

func newViews() *views { return &views{byHash: fifomap.NewMap[[sha256.Size]byte, view](viewsMax)} }

func (vs *views) get(hash [sha256.Size]byte) (view, bool) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	return vs.byHash.Get(hash)
}

func (vs *views) put(hash [sha256.Size]byte, v view) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	vs.byHash.Put(hash, v)
}

// IdentifyView reports whether hash belongs to the token of a view. If so, it completes c, or returns an
// error if the view has ended.
func (l Logins) IdentifyView(c *api.Caller, hash [sha256.Size]byte) (bool, error) {
	v, ok := l.views.get(hash)
	if !ok {
		return false, nil
	}
	if !l.now().Before(v.until) {
		return true, &api.CallError{Code: codes.Unauthenticated,
			Text: "this read-only view has ended: create a new link with dhcpctl console"}
	}
	c.Name = v.maker
	c.Role = access.Viewer
	c.Way = viewWay
	c.Token = &access.Token{Hash: hash}
	return true, nil
}

// beginView creates a view for the holder of a link.
func (s *Service) beginView(ctx context.Context, link authz.Link) *adminv1.LoginResponse {
	secret, hash := authz.NewToken()
	v := view{maker: link.Maker, until: s.now().Add(viewTime)}
	s.views.put(hash, v)
	s.Log.InfoContext(ctx, "admin login to a read-only view", "person", link.Maker,
		"source", api.CallerOf(ctx).Source)
	return &adminv1.LoginResponse{Token: secret, ExpireTime: timestamppb.New(v.until)}
}

// errNoLogin returns the error for a login that fails because this node has no quorum.
func errNoLogin() error {
	return api.ErrReason(codes.Unavailable, api.ReasonNoQuorum,
		"nobody can log in to an account, because this node reaches no leader: "+ViewRemedy)
}
