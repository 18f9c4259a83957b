package accounts

import (
	"context"
	"crypto/sha256"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"port67/internal/fifomap"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/access"
)

// The name of a login from a link is the name of the link's maker, such as "ada@example.org as ~chiefs". A
// mark precedes each account on which the login depends (design/admin.md#login-links).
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
	ctx, cancel := context.WithTimeout(ctx, api.ChangeTime)
	defer cancel()
	for _, t := range book.Tokens() {
		if makers, _ := makersOf(&t); !slices.ContainsFunc(makers, ends) {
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
// stored authors with their marks.
func isBy(author, user string) bool {
	_, unmarked := makersOf(&access.Token{Name: author, Session: true})
	return author == user || strings.Contains(actsAs+unmarked+actsAs, actsAs+user+actsAs)
}
