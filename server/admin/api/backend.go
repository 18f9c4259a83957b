package api

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/search"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	pageSizeDefault = 500
	PageSizeMax     = 5000
)

// Backend holds the dependencies that all services share.
type Backend struct {
	Cluster      AuditedCluster
	Log          *slog.Logger
	LastMessages LastMessages
	// Configuring is a semaphore that allows one change of the configuration at a time. It may be nil.
	Configuring chan struct{}
}

// Read calls f with the state locked. Unless stale is set, it first waits until this node's copy is current.
func (b Backend) Read(ctx context.Context, stale bool, f func(storage.View)) error {
	if err := b.Readable(ctx, stale); err != nil {
		return err
	}
	b.Cluster.Read(f)
	return nil
}

// Readable waits until this node's copy is current, unless stale. It refuses a copy that is empty only
// because the node has not applied its log, since the caller would conclude that the data is gone.
func (b Backend) Readable(ctx context.Context, stale bool) error {
	if stale {
		return b.ErrUnapplied()
	}
	return b.Barrier(ctx)
}

// ErrUnapplied returns an error if this node's state has no configuration although the cluster may have one,
// in log entries that this node has not applied.
func (b Backend) ErrUnapplied() error {
	var revision uint64
	b.Cluster.Read(func(v storage.View) { revision = v.Revision() })
	if revision > 0 {
		return nil
	}
	if st := b.Cluster.Status(); st.Unapplied == 0 && st.AppliedIndex > 0 {
		return nil
	}
	return ErrReason(codes.Unavailable, ReasonNoQuorum,
		"this node cannot show the leases or the configuration, because it has not applied the log yet")
}

// Barrier waits until this node has applied everything that was committed before the call.
func (b Backend) Barrier(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, BarrierTime)
	defer cancel()
	return b.Cluster.Barrier(ctx)
}

// Propose submits a command to the cluster. A refusal is returned as an error that names subject.
func (b Backend) Propose(ctx context.Context, subject string, c storage.Command) (storage.Result, error) {
	recorded := b.Cluster.audited(ctx, subject, c)
	ctx, cancel := context.WithTimeout(ctx, timeoutOf(c))
	defer cancel()
	r, err := b.Cluster.Propose(ctx, recorded)
	if err != nil {
		return r, err
	}
	if r.Refusal != storage.Granted {
		return r, ErrRefusal(subject, r)
	}
	b.NoteChange(ctx, subject, strings.TrimPrefix(fmt.Sprintf("%T", c), "storage."))
	return r, nil
}

// timeoutOf returns the timeout of a change. It grows with the size of a configuration, because all nodes
// compile a configuration before it is proposed.
func timeoutOf(c storage.Command) time.Duration {
	const eachMiB = 5 * time.Second
	set, _ := storage.Bare(c).(storage.SetConfig)
	return ChangeTime + time.Duration(set.Size()>>20)*eachMiB
}

// NoteChange logs a change made by an administrator. If the call writes no audit record itself, its record
// gets this subject.
func (b Backend) NoteChange(ctx context.Context, subject, what string) {
	if r, ok := ctx.Value(receiptKey{}).(*Receipt); ok {
		r.subject.Store(subject)
	}
	b.Log.InfoContext(ctx, "administrator's change", "author", AuthorOf(ctx), "what", what, "subject", subject)
}

// PageSize returns the effective page size for the requested size n.
func PageSize(n int32) (int, error) {
	switch {
	case n < 0:
		return 0, ErrField("page_size", "%d is negative", n)
	case n == 0:
		return pageSizeDefault, nil
	case n > PageSizeMax:
		return PageSizeMax, nil
	}
	return int(n), nil
}

// EncodePage creates a page token from the key of the last item on the page.
func EncodePage(key string) string { return base64.RawURLEncoding.EncodeToString([]byte(key)) }

// LastOfPage returns the last address of the previous page, or the zero address for the first page.
func LastOfPage(token string) (last netip.Addr, err error) {
	after, err := DecodePage(token)
	if err != nil || after == "" {
		return last, err
	}
	if last, err = netip.ParseAddr(after); err != nil {
		return last, ErrField("page_token", "invalid: leave it out to start with the first page")
	}
	return last, nil
}

// AddressAfter returns the address that follows last, or the zero address if last is zero. ended is set if
// last is the highest address.
func AddressAfter(last netip.Addr) (next netip.Addr, ended bool) {
	if last.IsValid() {
		next = last.Next()
	}
	return next, last.IsValid() && !next.IsValid()
}

// DecodePage returns the key that EncodePage was given; empty for the first page.
func DecodePage(token string) (string, error) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil {
		return "", ErrField("page_token", "invalid: leave it out to start with the first page")
	}
	return string(b), nil
}

// PageOf returns the page of items that follows token, and the next token. key identifies an item.
func PageOf[T any](items []T, token string, size int32, key func(T) string) ([]T, string, error) {
	n, err := PageSize(size)
	if err != nil {
		return nil, "", err
	}
	after, err := DecodePage(token)
	if err != nil {
		return nil, "", err
	}
	first := 0
	if after != "" {
		first = 1 + slices.IndexFunc(items, func(item T) bool { return key(item) == after })
		if first == 0 { // The position is lost, and an empty page would look like the end of the list.
			return nil, "", ErrField("page_token", "the list has changed in the meantime: start again with the "+
				"first page")
		}
	}
	page := items[first:]
	if len(page) <= n {
		return page, "", nil
	}
	return page[:n], EncodePage(key(page[n-1])), nil
}

// ParseAddr parses the address in a request field.
func ParseAddr(field, text string) (netip.Addr, error) {
	text = textfile.Trim(text)
	if text == "" {
		return netip.Addr{}, ErrField(field, "missing: give an address, such as 10.67.0.100")
	}
	a, err := netip.ParseAddr(text)
	if err != nil || a.Zone() != "" {
		return netip.Addr{}, ErrField(field, "%q is not an IP address: use the form 10.67.0.100", text)
	}
	return a.Unmap(), nil
}

// ParsePrefix parses the prefix in a request field.
func ParsePrefix(field, text string) (netip.Prefix, error) {
	p, err := netip.ParsePrefix(textfile.Trim(text))
	if err != nil {
		return netip.Prefix{}, ErrField(field, "%q is not a prefix: use the form 10.67.0.0/16", text)
	}
	if p != p.Masked() {
		return netip.Prefix{}, ErrField(field, "%s has host bits set: did you mean %s", p, p.Masked())
	}
	return p, nil
}

// ParseHardware parses an Ethernet address or a GUID in the notations of the configuration file, in a place
// that also accepts other texts. It refuses an IPv4 address with twelve digits, such as 192.168.100.200, and
// a GUID with nothing but digits, which may be a name.
func ParseHardware(text string) ([]byte, bool) {
	text = textfile.Trim(text)
	b, err := config.ParseCard(text)
	if err != nil || len(b) == lease.GUIDLen && len(text) == 2*lease.GUIDLen {
		return nil, false
	}
	_, isAddress := search.Address(text)
	return b, !isAddress
}

// OptionsOf converts options for the API, with the names and value syntax of the configuration file.
func OptionsOf(c *config.Config, options []config.Option) []*adminv1.Option {
	if len(options) == 0 {
		return nil
	}
	definitions := c.Definitions()
	var out []*adminv1.Option
	for _, o := range options {
		out = append(out, &adminv1.Option{
			Code: uint32(o.Code), Name: definitions.Name(o.Code), Value: config.FormatValue(definitions, o),
		})
	}
	return out
}

// Options6Of is OptionsOf for DHCPv6.
func Options6Of(options []config.Option6) (out []*adminv1.Option) {
	for _, o := range options {
		name, value := o.Describe()
		out = append(out, &adminv1.Option{Code: uint32(o.Code), Name: name, Value: value})
	}
	return out
}

const (
	// BarrierTime is the maximum time that a linearizable read waits for the leader.
	BarrierTime = 2 * time.Second
	// ChangeTime is the timeout of a change.
	ChangeTime = 10 * time.Second
	// CountedAtOnce is the number of subnets that are counted per lock of the state.
	CountedAtOnce = 128
	// IDLenMin is the minimum length of an abbreviated ID.
	IDLenMin = 4
)

// SelfName returns the name of this node, or "" if it is not known yet.
func (b Backend) SelfName() (name string) {
	b.Cluster.Read(func(v storage.View) {
		if n, ok := v.Node(b.Cluster.Self()); ok {
			name = n.Name
		}
	})
	if name != "" {
		return name
	}
	// After a restart without a quorum, only the status has the members from the unapplied log.
	st := b.Cluster.Status()
	for i := range st.Members {
		if n := &st.Members[i].Node; n.ID == st.Self {
			return n.Name
		}
	}
	return ""
}
