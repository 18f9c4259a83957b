package admin

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net/netip"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
	"port67/storage/text"
)

const (
	pageSizeDefault = 500
	pageSizeMax     = 5000
)

// backend holds the dependencies that all services share.
type backend struct {
	cluster auditedCluster
	log     *slog.Logger
	// lastMessages may be nil.
	lastMessages LastMessages
	// seenShared may be nil.
	seenShared func() []storage.SharedAddress
	// sources may be nil.
	sources Sources
}

// read calls f with the state locked. Unless stale is set, it first waits until this node's copy is current.
func (b backend) read(ctx context.Context, stale bool, f func(storage.View)) error {
	if err := b.readable(ctx, stale); err != nil {
		return err
	}
	b.cluster.Read(f)
	return nil
}

// readable waits until this node's copy is current, unless stale. It refuses a copy that is empty only
// because the node has not applied its log, since the caller would conclude that the data is gone.
func (b backend) readable(ctx context.Context, stale bool) error {
	if stale {
		return b.errUnapplied()
	}
	return b.barrier(ctx)
}

// errUnapplied returns an error if this node's state has no configuration although the cluster may have one,
// in log entries that this node has not applied.
func (b backend) errUnapplied() error {
	var revision uint64
	b.cluster.Read(func(v storage.View) { revision = v.Revision() })
	if revision > 0 {
		return nil
	}
	if st := b.cluster.Status(); st.Unapplied == 0 && st.AppliedIndex > 0 {
		return nil
	}
	return errReason(codes.Unavailable, reasonNoQuorum,
		"this node cannot show the leases or the configuration, because it has not applied the log yet")
}

// barrier waits until this node has applied everything that was committed before the call.
func (b backend) barrier(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, barrierTime)
	defer cancel()
	return b.cluster.Barrier(ctx)
}

// propose submits a command to the cluster. A refusal is returned as an error that names subject.
func (b backend) propose(ctx context.Context, subject string, c storage.Command) (storage.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, changeTime)
	defer cancel()
	r, err := b.cluster.Propose(ctx, audited(ctx, subject, c))
	if err != nil {
		return r, err
	}
	if r.Refusal != storage.Granted {
		return r, errRefusal(subject, r)
	}
	b.noteChange(ctx, subject, strings.TrimPrefix(fmt.Sprintf("%T", c), "storage."))
	return r, nil
}

// noteChange logs a change made by an administrator.
func (b backend) noteChange(ctx context.Context, subject, what string) {
	b.log.InfoContext(ctx, "administrator's change", "author", authorOf(ctx), "what", what, "subject", subject)
}

// wall converts an instant to wall time. It returns nil if the instant is unset or Never.
func (b backend) wall(i lease.Instant) *timestamppb.Timestamp {
	if i == 0 || i == lease.Never {
		return nil
	}
	return timestamppb.New(b.cluster.Wall(i).Truncate(time.Second))
}

// report converts errors to gRPC statuses, and logs internal errors, whose text the caller does not get.
func (s *Server) report(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (any, error) {
	resp, err := next(ctx, req)
	if err == nil {
		return resp, nil
	}
	mapped := statusOf(err)
	level := slog.LevelDebug
	if status.Code(mapped) == codes.Internal {
		level = slog.LevelError
	}
	s.opt.Log.Log(ctx, level, "admin call refused", "method", info.FullMethod, "error", err)
	return nil, mapped
}

// recoverCall keeps a panic in one call from stopping the node. The panic is logged with its stack, and the
// caller gets the code Internal.
func (s *Server) recoverCall(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (resp any, err error) {
	defer func() {
		if p := recover(); p != nil {
			resp, err = nil, fmt.Errorf("panic in %s: %v\n%s", info.FullMethod, p, debug.Stack())
		}
	}()
	return next(ctx, req)
}

// recoverStream is recoverCall for streams.
func (s *Server) recoverStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo,
	next grpc.StreamHandler,
) (err error) {
	defer func() {
		if p := recover(); p != nil {
			s.opt.Log.Error("admin stream", "method", info.FullMethod, "panic", p, "stack", string(debug.Stack()))
			err = status.Error(codes.Internal, "internal error: the node's log has the details")
		}
	}()
	return next(srv, stream)
}

// pageSize returns the effective page size for the requested size n.
func pageSize(n int32) (int, error) {
	switch {
	case n < 0:
		return 0, errField("page_size", "%d is negative", n)
	case n == 0:
		return pageSizeDefault, nil
	case n > pageSizeMax:
		return pageSizeMax, nil
	}
	return int(n), nil
}

// encodePage creates a page token from the key of the last item on the page.
func encodePage(key string) string { return base64.RawURLEncoding.EncodeToString([]byte(key)) }

// lastOfPage returns the last address of the previous page, or the zero address for the first page.
func lastOfPage(token string) (last netip.Addr, err error) {
	after, err := decodePage(token)
	if err != nil || after == "" {
		return last, err
	}
	if last, err = netip.ParseAddr(after); err != nil {
		return last, errField("page_token", "invalid: leave it out to start with the first page")
	}
	return last, nil
}

// addressAfter returns the address that follows last, or the zero address if last is zero. ended is set if
// last is the highest address.
func addressAfter(last netip.Addr) (next netip.Addr, ended bool) {
	if last.IsValid() {
		next = last.Next()
	}
	return next, last.IsValid() && !next.IsValid()
}

// decodePage returns the key that encodePage was given; empty for the first page.
func decodePage(token string) (string, error) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil {
		return "", errField("page_token", "invalid: leave it out to start with the first page")
	}
	return string(b), nil
}

// pageOf returns the page of items that follows token, and the next token. key identifies an item.
func pageOf[T any](items []T, token string, size int32, key func(T) string) ([]T, string, error) {
	n, err := pageSize(size)
	if err != nil {
		return nil, "", err
	}
	after, err := decodePage(token)
	if err != nil {
		return nil, "", err
	}
	first := 0
	if after != "" {
		first = 1 + slices.IndexFunc(items, func(item T) bool { return key(item) == after })
		if first == 0 { // The position is lost, and an empty page would look like the end of the list.
			return nil, "", errField("page_token", "the list has changed in the meantime: start again with the "+
				"first page")
		}
	}
	page := items[first:]
	if len(page) <= n {
		return page, "", nil
	}
	return page[:n], encodePage(key(page[n-1])), nil
}

// search holds the lower-case forms of a search text. For a hardware address it includes all notations that
// lists use.
type search []string

// hardwareWords matches complete and partial hardware addresses in the notations of people and other
// products.
var hardwareWords = regexp.MustCompile(`^(?:ethernet )?(?:[0-9a-f]{1,2}(?:[:-][0-9a-f]{1,2}){2,6}|` +
	`[0-9a-f]{4}(?:\.[0-9a-f]{4}){1,2}|[0-9a-f]{6}(?:-?[0-9a-f]{6})?)$`)

// searchFor creates a search from user input. An empty search matches everything.
func searchFor(words string) search {
	words = strings.ToLower(text.Trim(words))
	if words == "" {
		return nil
	}
	s := search{words}
	if hardwareWords.MatchString(words) {
		if octets, err := configfile.ParseHardware(words); err == nil {
			s = append(s, config.FormatHardware(octets), hex.EncodeToString(octets))
		}
	}
	return s
}

// in reports whether any of texts contains the search text.
func (s search) in(texts ...string) bool {
	return len(s) == 0 || slices.ContainsFunc(s, func(words string) bool { return containsAny(words, texts...) })
}

// parseAddr parses the address in a request field.
func parseAddr(field, words string) (netip.Addr, error) {
	if words = text.Trim(words); words == "" {
		return netip.Addr{}, errField(field, "missing: give an address, such as 10.67.0.100")
	}
	a, err := netip.ParseAddr(words)
	if err != nil || a.Zone() != "" {
		return netip.Addr{}, errField(field, "%q is not an IP address: use the form 10.67.0.100", words)
	}
	return a.Unmap(), nil
}

// parsePrefix parses the prefix in a request field.
func parsePrefix(field, words string) (netip.Prefix, error) {
	p, err := netip.ParsePrefix(text.Trim(words))
	if err != nil {
		return netip.Prefix{}, errField(field, "%q is not a prefix: use the form 10.67.0.0/16", words)
	}
	if p != p.Masked() {
		return netip.Prefix{}, errField(field, "%s has host bits set: did you mean %s", p, p.Masked())
	}
	return p, nil
}

// parseHardware parses an Ethernet address in the notations of the configuration file.
func parseHardware(text string) ([]byte, bool) {
	b, err := configfile.ParseHardware(text)
	return b, err == nil && len(b) == 6
}

// optionsOf converts options for the API, with the names and value syntax of the configuration file.
func optionsOf(c *config.Config, options []config.Option) []*adminv1.Option {
	if len(options) == 0 {
		return nil
	}
	definitions := c.Definitions()
	var out []*adminv1.Option
	for _, o := range options {
		out = append(out, &adminv1.Option{
			Code: uint32(o.Code), Name: definitions.Name(o.Code), Value: config.ValueWords(definitions, o),
		})
	}
	return out
}
