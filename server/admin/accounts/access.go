package accounts

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/feature"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/authz"
	"port67/server/admin/sso"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// loginTime is the lifetime of a login. apiTokenTime and apiTokenTimeMax are the default and maximum
	// lifetimes of an API token.
	loginTime       = 12 * time.Hour
	apiTokenTime    = 90 * 24 * time.Hour
	apiTokenTimeMax = 3660 * 24 * time.Hour
)

// Logins holds the login state that all listeners share.
type Logins struct {
	passwords *authz.Passwords
	throttle  *authz.Throttle
	links     *authz.Links
	origins   *linkOrigins
	views     *views
	asks      chan struct{} // semaphore for links that are being checked at other nodes
	now       func() time.Time
	denied    func()
}

// NewLogins returns the state of a node without logins. denied is called for each refused login.
func NewLogins(now func() time.Time, denied func()) Logins {
	return Logins{
		authz.NewPasswords(), authz.NewThrottle(), authz.NewLinks(), newLinkOrigins(), newViews(),
		make(chan struct{}, linkAsksMax), now, denied,
	}
}

// Service implements AccessService.
type Service struct {
	adminv1.UnimplementedAccessServiceServer
	api.Backend
	Logins
	Journal api.Journal
	Signer  interface {
		SignAccount(csr []byte, account string, validFor time.Duration) ([]byte, error)
	}
	Others api.PeerDialer

	changes revisionChanges

	ConsoleAddress func(adminAddr string) string // returns the address for browsers
}

// book returns the current accounts and tokens.
func (s *Service) book(ctx context.Context) (book access.Book, err error) {
	err = s.Read(ctx, false, func(v storage.View) { book = v.Accounts() })
	return book, err
}

// localBook returns the accounts and tokens of this node's copy, which may be out of date.
func (s *Service) localBook() (book access.Book) {
	s.Cluster.Read(func(v storage.View) { book = v.Accounts() })
	return book
}

// account returns the named account, or a NotFound error.
func (s *Service) account(ctx context.Context, name string) (access.Account, error) {
	if name == "" {
		return access.Account{}, api.ErrField("name", "missing: give the name of an account")
	}
	book, err := s.book(ctx)
	if err != nil {
		return access.Account{}, err
	}
	a, ok := book.Account(name)
	if !ok {
		return a, api.ErrNotFound("account", name, "not found")
	}
	return a, nil
}

// check verifies the password of an account, which may not exist. Repeated failures are throttled.
func (s *Service) check(ctx context.Context, name, password string, a access.Account) error {
	source := api.CallerOf(ctx).Source
	if wait := s.throttle.Try(s.now(), name, source); wait > 0 {
		s.denied()
		return api.ErrReason(codes.ResourceExhausted, "TOO_MANY_ATTEMPTS",
			"too many wrong passwords: wait at least "+wait.Truncate(time.Second).String()+", then try again")
	}
	if len(password) > authz.PasswordLenMax {
		password = ""
	}
	right, err := s.passwords.Match(ctx, password, a.Password)
	if err != nil {
		return err
	}
	if !right || a.Disabled {
		s.denied()
		s.Log.WarnContext(ctx, "admin login refused", "source", source)
		return api.ErrReason(codes.Unauthenticated, api.ReasonPassword, "name or password is wrong")
	}
	s.throttle.Right(name, source)
	if s.waitingCredentials().HasPassword(&a) {
		s.denied()
		return ErrUnconfirmed("password")
	}
	return nil
}

// Login exchanges a password or a single-use login link for a token.
func (s *Service) Login(ctx context.Context, req *adminv1.LoginRequest) (*adminv1.LoginResponse, error) {
	if req.GetLink() != "" {
		return s.follow(ctx, req.GetLink())
	}
	name := req.GetName()
	if !access.ValidName(name) {
		name = "" // No account can have this name.
	}
	var a access.Account
	s.Cluster.Read(func(v storage.View) {
		book := v.Accounts()
		a, _ = book.Account(name)
	})
	if err := s.check(ctx, name, req.GetPassword(), a); err != nil {
		if s.lacksAccounts() {
			return nil, errNoLogin()
		}
		return nil, err
	}
	secret, t, err := s.begin(ctx, a, "", nil)
	if err != nil {
		return nil, err
	}
	return &adminv1.LoginResponse{Token: secret, ExpireTime: s.Wall(t.Expires), Account: accountOf(&a)}, nil
}

// lacksAccounts reports whether this node has restarted without a quorum, so that it may not know an account
// or its password.
func (s *Service) lacksAccounts() bool {
	st := s.Cluster.Status()
	return st.Leader == "" && st.Unapplied > 0
}

// begin creates a login and returns its secret and token. person names the account's user, and is empty for
// the account's owner. parent is the token that has created the link of the login, or nil.
func (s *Service) begin(ctx context.Context, a access.Account, person string, parent *access.Token,
) (string, access.Token, error) {
	t := access.Token{Account: a.Name, Name: person, Role: a.Role, Session: true}
	valid := loginTime
	if parent != nil {
		valid = min(valid, s.TimeLeft(parent))
	}
	if parent != nil && s.Cluster.Level() >= feature.Makers {
		t.Parent = parent.Hash
	}
	secret, t, err := s.addToken(ctx, t, valid)
	if errors.Is(err, storage.ErrNoLeader) {
		return "", t, errNoLogin()
	}
	if err != nil {
		return "", t, err
	}
	// The next call may arrive at this node, so the node must have applied the token first.
	if err := s.Barrier(ctx); err != nil {
		return "", t, err
	}
	_, person = makersOf(&t)
	s.Log.InfoContext(ctx, "admin login", "account", a.Name, "person", person, "source",
		api.CallerOf(ctx).Source)
	return secret, t, nil
}

// Enter logs in a person whom the identity provider has authenticated, and returns the login's secret.
func (s *Service) Enter(ctx context.Context, person, name string) (string, error) {
	var a access.Account
	s.Cluster.Read(func(v storage.View) {
		book := v.Accounts()
		a, _ = book.Account(name)
	})
	if s.Cluster.Status().FailureTolerance < 0 {
		return "", &sso.Refusal{Code: http.StatusServiceUnavailable, Text: errNoLogin().Error()}
	}
	if a.Name == "" || a.Disabled {
		return "", &sso.Refusal{
			Code: http.StatusForbidden,
			Text: "you are assigned to the account " + name + ", which does not exist or is disabled: ask an " +
				"administrator",
		}
	}
	if s.waitingCredentials().HasSignOn(&a) {
		return "", &sso.Refusal{Code: http.StatusForbidden, Text: ErrUnconfirmed("single sign-on").Error()}
	}
	secret, _, err := s.begin(ctx, a, person, nil)
	return secret, err
}

// addToken creates a token with the given lifetime and returns its secret.
func (s *Service) addToken(ctx context.Context, t access.Token, valid time.Duration,
) (string, access.Token, error) {
	secret, hash := authz.NewToken()
	t, err := s.addCredential(ctx, t, hash, valid)
	return secret, t, err
}

// addCredential stores the hash of a token or certificate, so that it is accepted for the given lifetime.
func (s *Service) addCredential(ctx context.Context, t access.Token, hash [sha256.Size]byte,
	valid time.Duration,
) (access.Token, error) {
	t.Hash, t.Created = hash, s.Clock()
	t.Expires = t.Created + lease.Instant(valid/time.Second)
	_, err := s.Propose(ctx, "token of "+t.Account, storage.AddAPIToken{Token: t})
	return t, err
}

// Logout revokes the login token of this call.
func (s *Service) Logout(ctx context.Context, _ *adminv1.LogoutRequest) (*adminv1.LogoutResponse, error) {
	c := api.CallerOf(ctx)
	if c.Way == viewWay {
		s.views.put(c.Token.Hash, view{})
		return &adminv1.LogoutResponse{}, nil
	}
	if c.Token == nil || !c.Token.Session {
		return nil, api.ErrState("STATE", c.Name,
			"this call was not made with a login token, so there is no login to end")
	}
	_, err := s.Propose(ctx, "login of "+c.Name, storage.RevokeAPIToken{Hash: c.Token.Hash})
	if err != nil {
		return nil, err
	}
	return &adminv1.LogoutResponse{}, s.Barrier(ctx)
}

// WhoAmI returns the caller's name, role and authentication method.
func (s *Service) WhoAmI(ctx context.Context, _ *adminv1.WhoAmIRequest) (*adminv1.WhoAmIResponse, error) {
	c := api.CallerOf(ctx)
	resp := &adminv1.WhoAmIResponse{
		Name: c.Name, Role: adminv1.Role(c.Role), Subnets: humanize.Each(c.Subnets, netip.Prefix.String),
		AuthMethod: c.Way, Parts: c.Parts,
	}
	if c.Way == viewWay {
		v, _ := s.views.get(c.Token.Hash)
		resp.ExpireTime = timestamppb.New(v.until)
	} else if c.Token != nil {
		resp.ExpireTime = s.Deadline(c.Token.Created, c.Token.Expires)
	}
	return resp, nil
}

// accountOf converts an account for the API.
func accountOf(a *access.Account) *adminv1.Account {
	return &adminv1.Account{
		Name: a.Name, Role: adminv1.Role(a.Role), Subnets: humanize.Each(a.Subnets, netip.Prefix.String),
		Disabled:    a.Disabled,
		HasPassword: a.Password != "", Revision: a.Version, Parts: a.Parts,
	}
}

// ListAccounts returns a page of accounts.
func (s *Service) ListAccounts(ctx context.Context, req *adminv1.ListAccountsRequest,
) (*adminv1.ListAccountsResponse, error) {
	book, err := s.book(ctx)
	if err != nil {
		return nil, err
	}
	var all []*adminv1.Account
	for _, a := range book.Accounts() {
		all = append(all, accountOf(&a))
	}
	page, next, err := api.PageOf(all, req.GetPageToken(), req.GetPageSize(), (*adminv1.Account).GetName)
	return &adminv1.ListAccountsResponse{Accounts: page, NextPageToken: next}, err
}

// put stores an account, unless validateOnly is set, and returns the resulting account.
func (s *Service) put(ctx context.Context, a access.Account, validateOnly bool) (*adminv1.Account, error) {
	book := s.localBook()
	old, there := book.Account(a.Name)
	if !validateOnly && (!there || old.Disabled || a.Disabled || old.Password != a.Password) {
		if err := s.endLinkLogins(ctx, a.Name); err != nil {
			return nil, err
		}
	}
	_, err := s.Submit(ctx, "account "+a.Name, storage.PutAccount{Expected: a.Version, Account: a}, validateOnly)
	if err != nil {
		return nil, err
	}
	if !validateOnly {
		a.Version++
	}
	return accountOf(&a), nil
}

// newPassword checks the length of a new password and returns its hash.
func (s *Service) newPassword(ctx context.Context, password string) (string, error) {
	if n := len(password); n < authz.PasswordLenMin || n > authz.PasswordLenMax {
		return "", api.ErrField("password", "%d bytes long: use between %d and %d bytes", n, authz.PasswordLenMin,
			authz.PasswordLenMax)
	}
	return s.passwords.Hash(ctx, password)
}

// CreateAccount adds an account.
func (s *Service) CreateAccount(ctx context.Context, req *adminv1.CreateAccountRequest,
) (*adminv1.CreateAccountResponse, error) {
	want := req.GetAccount()
	a := access.Account{Name: want.GetName()}
	if !access.ValidName(a.Name) {
		return nil, api.ErrField("account.name", "%q is not a valid name: use 1 to 64 letters, digits or any of "+
			". _ @ -, beginning with a letter or digit", a.Name)
	}
	for _, field := range accountFields {
		if err := takeAccountField(&a, want, field); err != nil {
			return nil, err
		}
	}
	book, err := s.book(ctx)
	if err != nil {
		return nil, err
	}
	if _, there := book.Account(a.Name); there {
		return nil, api.ErrReason(codes.AlreadyExists, api.ReasonRefused, "account "+a.Name+": the name is in use")
	}
	if req.GetPassword() != "" {
		if a.Password, err = s.newPassword(ctx, req.GetPassword()); err != nil {
			return nil, err
		}
	}
	out, err := s.put(ctx, a, req.GetValidateOnly())
	return &adminv1.CreateAccountResponse{Account: out}, err
}

// accountFields lists the fields of an account that can be changed. It is read-only.
var accountFields = [...]string{"role", "subnets", "parts", "disabled"}

// parseRole converts the role in a request field.
func parseRole(field string, r adminv1.Role) (access.Role, error) {
	if r < adminv1.Role_ROLE_VIEWER || r > adminv1.Role_ROLE_ADMINISTRATOR {
		return access.Nobody, api.ErrField(field, "missing: use one of viewer, operator, editor, administrator")
	}
	return access.Role(r), nil
}

// takeAccountField copies one field of the API's account.
func takeAccountField(to *access.Account, from *adminv1.Account, field string) error {
	switch field {
	case "role":
		role, err := parseRole("account.role", from.GetRole())
		if err != nil {
			return err
		}
		to.Role = role
	case "subnets":
		to.Subnets = nil
		for _, text := range from.GetSubnets() {
			p, err := api.ParsePrefix("account.subnets", text)
			if err != nil {
				return err
			}
			to.Subnets = append(to.Subnets, p)
		}
		slices.SortFunc(to.Subnets, netip.Prefix.Compare)
		if len(to.Subnets) == 0 { // Without a restriction, an editor may write all parts.
			to.Parts = nil
		}
	case "parts":
		to.Parts = slices.Compact(slices.Sorted(slices.Values(from.GetParts())))
		for _, name := range to.Parts {
			if why := config.CheckPartName(name); why != "" {
				return api.ErrField("account.parts", "%s", why)
			}
		}
	case "disabled":
		to.Disabled = from.GetDisabled()
	default:
		return api.ErrField("update_mask", "%q cannot be changed here: use one of %s", field,
			strings.Join(accountFields[:], ", "))
	}
	return nil
}

// UpdateAccount changes the fields of an account that the update mask names.
func (s *Service) UpdateAccount(ctx context.Context, req *adminv1.UpdateAccountRequest,
) (*adminv1.UpdateAccountResponse, error) {
	a, err := s.account(ctx, req.GetAccount().GetName())
	if err != nil {
		return nil, err
	}
	if len(req.GetUpdateMask().GetPaths()) == 0 {
		return nil, api.ErrField("update_mask", "empty: it must name the fields to change")
	}
	if req.ExpectedRevision != nil && req.GetExpectedRevision() != a.Version {
		return nil, api.ErrState("REVISION", a.Name,
			fmt.Sprintf("account %s: revision %d expected, but it is at %d: "+
				"check the change, and try again", a.Name, req.GetExpectedRevision(), a.Version))
	}
	for _, field := range req.GetUpdateMask().GetPaths() {
		if err := takeAccountField(&a, req.GetAccount(), field); err != nil {
			return nil, err
		}
	}
	out, err := s.put(ctx, a, req.GetValidateOnly())
	return &adminv1.UpdateAccountResponse{Account: out}, err
}

// DeleteAccount deletes an account and its tokens.
func (s *Service) DeleteAccount(ctx context.Context, req *adminv1.DeleteAccountRequest,
) (*adminv1.DeleteAccountResponse, error) {
	a, err := s.account(ctx, req.GetName())
	if err != nil {
		return nil, err
	}
	if a.Name == access.FirstAdministrator {
		return nil, api.ErrState("STATE", a.Name, "the account "+a.Name+" cannot be deleted, because the "+
			"certificate admin.crt would then have all rights: disable the account instead")
	}
	resp := &adminv1.DeleteAccountResponse{Account: accountOf(&a)}
	s.Cluster.Read(func(v storage.View) {
		book := v.Accounts()
		for _, t := range book.Tokens() {
			if t.Account == a.Name && t.Expires > v.Clock() {
				resp.Tokens++
			}
		}
	})
	if req.GetValidateOnly() {
		return resp, nil
	}
	if err := s.endLinkLogins(ctx, a.Name); err != nil {
		return nil, err
	}
	_, err = s.Propose(ctx, "account "+a.Name, storage.DeleteAccount{Name: a.Name})
	return resp, err
}

// SetPassword sets the password of an account. Only administrators may set the passwords of other accounts.
func (s *Service) SetPassword(ctx context.Context, req *adminv1.SetPasswordRequest,
) (*adminv1.SetPasswordResponse, error) {
	c := api.CallerOf(ctx)
	name := req.GetName()
	if name == "" {
		name = c.Account
	}
	free := managesAccounts(ctx)
	if !free && name != c.Account {
		return nil, api.ErrDenied("password of %s: %s may only set its own password", name, c.Name)
	}
	a, err := s.account(ctx, name)
	if err != nil {
		return nil, err
	}
	if !free {
		if err := s.check(ctx, name, req.GetCurrentPassword(), a); err != nil {
			return nil, err
		}
	}
	if a.Password, err = s.newPassword(ctx, req.GetPassword()); err != nil {
		return nil, err
	}
	out, err := s.put(ctx, a, req.GetValidateOnly())
	return &adminv1.SetPasswordResponse{Account: out}, err
}
