package accounts

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/access"
)

const (
	// linkAccount is the default account of login links.
	linkAccount = "console"
	// linkMaker separates a link's secret from the ID of the node that created the link.
	linkMaker = "."
	// linkAsksMax is the maximum number of concurrent link checks at other nodes. It is limited because
	// unauthenticated callers can trigger the checks. linkAskTime is the timeout of one check.
	linkAsksMax = 8
	linkAskTime = 5 * time.Second
)

// CreateLoginLink returns a URL that logs a browser in once, on any node. The secret is in the URL's
// fragment, so it is not sent until the browser has reached a node, and it appears in no log.
func (s *Service) CreateLoginLink(ctx context.Context, req *adminv1.CreateLoginLinkRequest,
) (*adminv1.CreateLoginLinkResponse, error) {
	var address string
	for _, m := range s.Cluster.Status().Members { // The state of a restarted node may have no members yet.
		if m.Node.ID == s.Cluster.Self() {
			address = m.Node.AdminAddr
		}
	}
	if address == "" {
		return nil, api.ErrState("STATE", "console", "this node serves no web console: set admin.listen in its "+
			"node file and restart it, or ask another node")
	}
	name := cmp.Or(req.GetAccount(), linkAccount)
	book, err := s.book(ctx)
	if errors.Is(err, storage.ErrNoLeader) {
		return s.linkToView(ctx, req, address)
	}
	if err != nil {
		return nil, err
	}
	caller := api.CallerOf(ctx)
	origin, err := newLinkOrigin(&caller, name, &book)
	if err != nil {
		return nil, err
	}
	switch a, there := book.Account(name); {
	case there && a.Disabled:
		return nil, api.ErrState("STATE", name, "the account "+name+" is disabled: enable it, or choose another "+
			"account")
	case !there && name != linkAccount:
		return nil, api.ErrNotFound("account", name, "not found")
	case !there:
		if _, err := s.put(ctx, access.Account{Name: name, Role: access.Administrator}, false); err != nil {
			return nil, err
		}
	}
	if err := s.Cluster.Act(ctx, "link that logs in once as "+name, func() error { return nil }); err != nil {
		return nil, err
	}
	return s.addLink(ctx, address, origin, linkMaker+string(s.Cluster.Self()))
}

// linkToView returns a link that opens a view. Only callers on the local socket get it, because this node may
// have missed the revocation of a token or a certificate. The link does not name this node, so other nodes,
// on which the view would not work, do not forward it.
func (s *Service) linkToView(ctx context.Context, req *adminv1.CreateLoginLinkRequest, address string,
) (*adminv1.CreateLoginLinkResponse, error) {
	if api.CallerOf(ctx).Way != "socket" {
		return nil, errNoLogin()
	}
	if req.GetAccount() != "" {
		return nil, api.ErrReason(codes.Unavailable, api.ReasonNoQuorum, errNoLogin().Error()+
			", and name no account")
	}
	api.NeedsNoRecord(ctx)
	return s.addLink(ctx, address, &linkOrigin{}, "")
}

// addLink creates a link for the account of origin or, without one, for a view. suffix follows the secret.
func (s *Service) addLink(ctx context.Context, address string, origin *linkOrigin, suffix string,
) (*adminv1.CreateLoginLinkResponse, error) {
	name := origin.login.Account
	secret, link, ok := s.links.Add(s.now(), name, api.CallerOf(ctx).Name)
	if !ok {
		return nil, api.ErrReason(codes.ResourceExhausted, api.ReasonRefused,
			"too many unused login links: use one, or wait until they expire")
	}
	s.origins.put(secret, origin)
	return &adminv1.CreateLoginLinkResponse{
		Url:        "https://" + s.ConsoleAddress(address) + "/#/link/" + secret + suffix,
		ExpireTime: timestamppb.New(link.Until), Account: name, ReadOnly: name == "",
	}, nil
}

// follow logs in the holder of an unused link.
func (s *Service) follow(ctx context.Context, words string) (*adminv1.LoginResponse, error) {
	secret, maker, _ := strings.Cut(words, linkMaker)
	for _, n := range s.Others.Members() {
		if string(n.ID) == maker {
			return s.followAt(ctx, &n, words)
		}
	}
	link, ok := s.links.Use(s.now(), secret)
	if ok && link.Account == "" {
		return s.beginView(ctx, link), nil
	}
	book := s.localBook()
	a, _ := book.Account(link.Account)
	origin, known := s.origins.get(secret)
	if !ok || !known || a.Name == "" || a.Disabled {
		return nil, s.refuseLink(ctx, "this link was already used or has expired, its node was restarted, or it "+
			"is for the read-only view of another node")
	}
	const outdated = "the account or the token that created this link has been changed or revoked"
	if !origin.holds(book) {
		return nil, s.refuseLink(ctx, outdated)
	}
	token, t, err := s.begin(ctx, a, origin.login.Name)
	if err != nil {
		return nil, err
	}
	if !origin.holds(s.localBook()) { // Only now is this node's copy known to be current.
		return nil, s.refuseLink(ctx, outdated)
	}
	return &adminv1.LoginResponse{Token: token, ExpireTime: s.Wall(t.Expires), Account: accountOf(&a)}, nil
}

// refuseLink counts and logs a refused link, and returns the error for its holder.
func (s *Service) refuseLink(ctx context.Context, why string) error {
	s.denied()
	s.Log.WarnContext(ctx, "admin login by link refused", "source", api.CallerOf(ctx).Source)
	return &api.CallError{Code: codes.Unauthenticated, Text: why + ": create a new link with dhcpctl console"}
}

// followAt forwards the login to the node that created the link. Only that node knows whether the link was
// used, so the link works only once across all nodes. The resulting login is valid in the whole cluster.
func (s *Service) followAt(ctx context.Context, maker *storage.Node, words string,
) (*adminv1.LoginResponse, error) {
	select {
	case s.asks <- struct{}{}:
	default:
		return nil, api.ErrReason(codes.ResourceExhausted, api.ReasonRefused,
			"too many logins are in progress: try again")
	}
	defer func() { <-s.asks }()
	asking, cancel := context.WithTimeout(ctx, linkAskTime)
	defer cancel()
	var resp *adminv1.LoginResponse
	conn, err := s.Others.Connect(maker)
	if err == nil {
		defer conn.Close()
		resp, err = adminv1.NewAccessServiceClient(conn).Login(asking, &adminv1.LoginRequest{Link: words})
	}
	switch code := status.Code(err); {
	case err == nil:
		s.Log.InfoContext(ctx, "admin login with a link from another node", "node", maker.Name,
			"account", resp.GetAccount().GetName(), "source", api.CallerOf(ctx).Source)
		return resp, s.Barrier(ctx) // As when a login is created locally.
	case code == codes.Unauthenticated, code == codes.ResourceExhausted:
		return nil, err
	}
	s.Log.WarnContext(ctx, "admin login with a link from another node", "node", maker.Name, "error", err)
	return nil, api.ErrReason(codes.Unavailable, api.ReasonRefused,
		"node "+maker.Name+", which created this link, is "+
			"not responding: create a new link with dhcpctl console on another node")
}
