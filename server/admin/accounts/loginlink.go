package accounts

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/fifomap"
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
func (s *Service) follow(ctx context.Context, text string) (*adminv1.LoginResponse, error) {
	secret, maker, _ := strings.Cut(text, linkMaker)
	for _, n := range s.Others.Members() {
		if string(n.ID) == maker {
			return s.followAt(ctx, &n, text)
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
	token, t, err := s.begin(ctx, a, origin.login.Name, origin.credential)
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
func (s *Service) followAt(ctx context.Context, maker *storage.Node, text string,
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
		resp, err = adminv1.NewAccessServiceClient(conn).Login(asking, &adminv1.LoginRequest{Link: text})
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

// The name of a login from a link is the name of the link's maker, such as "ada@example.org as ~chiefs". A
// mark precedes each account on which the login depends (see the package comment).
const (
	// actsAs separates a person from the account that the person uses. Account names have no spaces.
	actsAs = " as "
	// accountMark precedes an account that must exist.
	accountMark = "~"
	// certificateMark precedes the name in the first administrator's certificate, which needs no account.
	certificateMark = "?"
	// loginNameMax is the maximum length of a token's name in bytes.
	loginNameMax = 64
	// linkOriginsMax is the number of links whose origins a node remembers. An older link is refused.
	linkOriginsMax = 4096
)

// maker is an account on which a login depends.
type maker struct {
	name     string
	optional bool // the login also works if there is no such account
}

// makersOf returns the accounts on which t depends besides its own, and the name of t without marks.
func makersOf(t *access.Token) (makers []maker, person string) {
	if !t.Session {
		return nil, t.Name
	}
	// Release 1.0.0 stored no marks, but the logins of the account console come from links.
	unmarked := t.Account == linkAccount && !strings.ContainsAny(t.Name, accountMark+certificateMark)
	parts := strings.Split(t.Name, actsAs)
	for i, part := range parts {
		name := strings.TrimLeft(part, accountMark+certificateMark)
		if access.ValidName(name) && (name != part || unmarked) {
			makers = append(makers, maker{name: name, optional: !strings.HasPrefix(part, accountMark)})
			parts[i] = name
		}
	}
	return makers, strings.Join(parts, actsAs)
}

// BehindCaller returns the names of the accounts on which the rights of the caller depend.
func BehindCaller(ctx context.Context) (names []string) {
	c := api.CallerOf(ctx)
	if c.Way == "socket" {
		return nil
	}
	if c.Token != nil {
		makers, _ := makersOf(c.Token)
		for _, m := range makers {
			names = append(names, m.name)
		}
	}
	return append(names, cmp.Or(c.Account, c.Name)) // The first certificate may get its account later.
}

// loginNameBy returns the name of a login to account from a link that c creates.
func loginNameBy(c *api.Caller, account string) (string, error) {
	name := accountMark + c.Account
	switch {
	case c.Way == "socket":
		name = c.Name
	case c.Account == "":
		name = certificateMark + c.Name
	case c.Token != nil && c.Token.Session && c.Token.Name != "":
		name = c.Token.Name + actsAs + name
	}
	if len(name) > loginNameMax && (account == linkAccount || c.Name == account) {
		name = c.Name // These logins need no marks.
	}
	if len(name) > loginNameMax {
		return "", api.ErrState("STATE", c.Name, "the name "+c.Name+" is too long for the maker of a link: "+
			"create the link as root on a node, or with an account that has a shorter name")
	}
	return name, nil
}

// CompleteLogin completes c, which has the rights of the login t and of its account. It adds the person to
// the name, and removes the rights that a maker of the login's link no longer has. It reports false if the
// login has ended with a maker's account.
func CompleteLogin(c *api.Caller, t *access.Token, book *access.Book) bool {
	makers, person := makersOf(t)
	if person != "" {
		c.Name = person + actsAs + c.Account
	}
	for _, m := range makers {
		a, there := book.Account(m.name)
		if a.Disabled || !there && !m.optional {
			return false
		}
		if there {
			restrict(c, &a)
		}
	}
	return true
}

// restrict removes from c the rights that a lacks.
func restrict(c *api.Caller, a *access.Account) {
	c.Role = min(c.Role, a.Role)
	c.Parts = a.CommonParts(c.Subnets, c.Parts)
	if len(c.Subnets) == 0 {
		c.Subnets = a.Subnets
		return
	}
	var common []netip.Prefix
	for _, p := range c.Subnets {
		for _, q := range a.Subnets {
			if p.Overlaps(q) && p.Bits() >= q.Bits() {
				common = append(common, p)
			} else if p.Overlaps(q) {
				common = append(common, q)
			}
		}
	}
	slices.SortFunc(common, netip.Prefix.Compare)
	if len(common) > 0 {
		c.Subnets = slices.Compact(common)
	} else if len(a.Subnets) > 0 { // An empty list would mean all subnets.
		c.Role = min(c.Role, access.Viewer)
	}
}

// endLinkLogins revokes the logins from links that the named account has made. It precedes each change that
// ends the account's own logins, so that these logins end with them. It also precedes each change that
// brings the account back, so that no login returns with it.
func (s *Service) endLinkLogins(ctx context.Context, name string) error {
	book := s.localBook()
	_, there := book.Account(name)
	ends := func(m maker) bool { return m.name == name && (there || !m.optional) }
	return s.endLogins(ctx, &book, func(t *access.Token) bool {
		makers, _ := makersOf(t)
		return slices.ContainsFunc(makers, ends)
	})
}

// endPossibleChildren revokes the logins without a parent that a link of the token parent may have created.
// Logins have no parent before feature.Makers, and the log ends the others with their parent.
func (s *Service) endPossibleChildren(ctx context.Context, parent *access.Token) error {
	book := s.localBook()
	return s.endLogins(ctx, &book, func(t *access.Token) bool {
		makers, _ := makersOf(t)
		return t.Parent == [sha256.Size]byte{} && t.Hash != parent.Hash && t.Created >= parent.Created &&
			slices.ContainsFunc(makers, func(m maker) bool { return m.name == parent.Account })
	})
}

// endLogins revokes the logins in book for which ends returns true.
func (s *Service) endLogins(ctx context.Context, book *access.Book, ends func(*access.Token) bool) error {
	ctx, cancel := context.WithTimeout(ctx, api.ChangeTime)
	defer cancel()
	for _, t := range book.Tokens() {
		if !ends(&t) {
			continue
		}
		// Like a logout, the end of a login has no audit record.
		if _, err := s.Cluster.Cluster.Propose(ctx, storage.RevokeAPIToken{Hash: t.Hash}); err != nil {
			return err
		}
	}
	return nil
}

// linkOrigin holds what must stay as it is until a link is used.
type linkOrigin struct {
	login    access.Token // the login that the link creates, without its hash
	versions []uint64     // of the accounts of the makers
	// credential is the token that has created the link, or nil. It tells a deleted account from a new account
	// of the same name and version.
	credential *access.Token
}

// newLinkOrigin returns the origin of a link to account that c creates now.
func newLinkOrigin(c *api.Caller, account string, book *access.Book) (*linkOrigin, error) {
	name, err := loginNameBy(c, account)
	o := &linkOrigin{login: access.Token{Account: account, Name: name, Session: true}, credential: c.Token}
	o.versions = o.versionsIn(book)
	return o, err
}

func (o *linkOrigin) versionsIn(book *access.Book) (all []uint64) {
	makers, _ := makersOf(&o.login)
	for _, m := range makers {
		a, _ := book.Account(m.name)
		all = append(all, a.Version)
	}
	return all
}

// holds reports whether the link can still be used.
func (o *linkOrigin) holds(book access.Book) bool {
	if o.credential != nil {
		if _, valid := book.Token(o.credential.Hash); !valid {
			return false
		}
	}
	return slices.Equal(o.versionsIn(&book), o.versions) && CompleteLogin(&api.Caller{}, &o.login, &book)
}

// linkOrigins holds the origins of this node's latest links, by the hashes of their secrets.
type linkOrigins struct {
	mu     sync.Mutex
	byHash *fifomap.Map[[sha256.Size]byte, *linkOrigin]
}

func newLinkOrigins() *linkOrigins {
	return &linkOrigins{byHash: fifomap.NewMap[[sha256.Size]byte, *linkOrigin](linkOriginsMax)}
}

func (l *linkOrigins) put(secret string, o *linkOrigin) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.byHash.Put(sha256.Sum256([]byte(secret)), o)
}

func (l *linkOrigins) get(secret string) (*linkOrigin, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byHash.Get(sha256.Sum256([]byte(secret)))
}

// isBy reports whether author is the named user, or a login in whose name the user appears. Release 1.0.0
// stored authors with their marks. A local user may be named without the way, such as "via socket".
func isBy(author, user string) bool {
	_, unmarked := makersOf(&access.Token{Name: author, Session: true})
	names := actsAs + unmarked + actsAs
	return author == user || strings.Contains(names, actsAs+user+actsAs) ||
		strings.Contains(names, actsAs+user+" via ")
}
