package reservations

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"port67/internal/humanize"
	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/outbound"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
)

const (
	// readTime and tableLenMax are the limits of one answer.
	readTime    = time.Minute
	tableLenMax = 64 << 20
	// lookEvery is the interval at which a node checks which sources it has to read.
	lookEvery = 200 * time.Millisecond
)

// reader reads the URL of one source. Only the holder of turn may use the other fields.
type reader struct {
	turn turn
	// began is the beginning of the last round that applied a table, and resp is its result.
	began time.Time
	resp  *adminv1.ImportReservationsResponse
}

// readerSpec is everything whose change makes the leader read a source at once.
type readerSpec struct {
	source config.Source
	key    storage.SourceKey
}

// Run reads the sources with a URL while this node leads, until ctx ends.
func (s *Sources) Run(ctx context.Context, leads func() bool) error {
	type running struct {
		readerSpec
		stop context.CancelFunc
	}
	var group sync.WaitGroup
	defer group.Wait()
	all := make(map[string]running)
	for wallclock.Wait(ctx, lookEvery) {
		var wanted map[string]readerSpec
		if leads() {
			wanted = s.wanted()
		}
		for name, r := range all {
			if !reflect.DeepEqual(r.readerSpec, wanted[name]) {
				r.stop()
				delete(all, name)
			}
		}
		for name, spec := range wanted {
			if _, ok := all[name]; !ok {
				own, stop := context.WithCancel(ctx)
				all[name] = running{spec, stop}
				group.Go(func() { s.keepReading(own, &spec.source) })
			}
		}
	}
	return nil
}

// wanted returns the sources that the leader has to read, by name.
func (s *Sources) wanted() map[string]readerSpec {
	out := make(map[string]readerSpec)
	s.Records.Cluster.Read(func(v storage.View) {
		if v.Config() == nil {
			return
		}
		for _, source := range v.Config().Config.Sources {
			if state := v.Source(source.Name); source.URL != "" && !state.Paused {
				out[source.Name] = readerSpec{source, state.Key}
			}
		}
	})
	return out
}

// keepReading reads a source at once, and then at its interval until ctx ends.
func (s *Sources) keepReading(ctx context.Context, source *config.Source) {
	ctx = context.WithValue(ctx, api.CallerKey{}, api.Caller{
		Name: "source " + source.Name, Role: access.Editor, Method: "SourceService/SyncSource",
	})
	for text := ""; ; {
		next := time.Now().Add(time.Duration(source.Interval()) * time.Second)
		if s.Records.Barrier(ctx) != nil { // A new leader needs a moment.
			next = time.Now()
		} else if _, err := s.read(ctx, &adminv1.SyncSourceRequest{Name: source.Name}); err == nil {
			text = ""
		} else if ctx.Err() == nil && err.Error() != text {
			text = err.Error()
			s.Records.Log.WarnContext(ctx, "reservations do not follow their source", "source", source.Name,
				"error", text)
		}
		if !wallclock.Sleep(ctx, max(time.Until(next), lookEvery)) {
			return
		}
	}
}

// read reads the URL of a source and applies the table. A node makes one request per source at a time, and
// the calls that have waited for their turn share the next round.
func (s *Sources) read(ctx context.Context, req *adminv1.SyncSourceRequest,
) (*adminv1.ImportReservationsResponse, error) {
	asked, plain := time.Now(), !req.GetValidateOnly() && req.GetAccept() == ""
	stored, _ := s.readers.LoadOrStore(req.GetName(), &reader{})
	r, _ := stored.(*reader)
	release, err := r.turn.take(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	if plain && r.began.After(asked) {
		return r.resp, nil
	}
	began := time.Now()
	if plain { // The last result may be large, and this round replaces it.
		r.began, r.resp = time.Time{}, nil
	}
	at, err := s.Records.viewSource(ctx, req.GetName())
	if err == nil {
		err = at.errPaused(req.GetValidateOnly())
	}
	if err != nil {
		return nil, err
	}
	table := &adminv1.ImportReservationsRequest{
		ValidateOnly: req.GetValidateOnly(), Accept: req.GetAccept(), LeaveRefused: true,
	}
	now, last, bounded := round{}, s.Records.lastRound(at, table), false
	memory := room{s: s.Records}
	defer memory.leave()
	if table.Table, bounded, err = s.fetch(ctx, at, &memory, &last, &now); err != nil {
		err = fmt.Errorf("from node %s: %w", s.Records.SelfName(), err) // Other nodes may have access.
		return nil, s.Records.failed(ctx, at, err, req.GetValidateOnly())
	}
	resp, err := s.Records.follow(ctx, &memory, at, now, last, table, bounded)
	if plain && err == nil {
		r.began, r.resp = began, resp
	} else if plain && !errors.As(err, new(tableError)) {
		_ = s.Records.failed(ctx, at, err, false) // The table is valid, but the log has refused its changes.
	}
	return resp, err
}

// fetch requests the table of a source, and sets the digest and the ETag of now. file is nil if the server
// says that the table of known is current. bounded is false if HTTP cannot tell whether the body is complete.
func (s *Sources) fetch(ctx context.Context, at *sourceView, memory *room, known, now *round,
) (file []byte, bounded bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := time.AfterFunc(readTime, func() { cancel(context.DeadlineExceeded) })
	defer limit.Stop()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, at.URL, nil)
	if err != nil {
		return nil, false, err
	}
	key := at.key()
	for name, value := range map[string]string{
		"Authorization": key.Authorization, "If-None-Match": known.etag, "User-Agent": "port67", "Accept": "*/*",
	} {
		if value != "" {
			req.Header.Set(name, value)
		}
	}
	trust := outbound.Trust([]byte(key.Authority))
	trust.GetClientCertificate = outbound.ShowCertificate(func() (*tls.Certificate, error) {
		own, _, err := s.Identity()
		return &own, err
	})
	client, host := outbound.HTTP(trust), req.URL.Host
	defer client.CloseIdleConnections()
	resp, err := client.Do(req)
	if err != nil {
		return nil, false, errors.New(outbound.Explain(err, host, "source"))
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotModified && known.etag != "" { // RFC 9110 §13.1.2
		now.digest, now.etag = known.digest, known.etag
		return nil, true, nil
	}
	if resp.StatusCode != http.StatusOK {
		return nil, false, fmt.Errorf("%s answers %d %s: %s", host, resp.StatusCode,
			http.StatusText(resp.StatusCode), cmp.Or(reasonOf(resp), at.remedy(resp.StatusCode)))
	}
	if at.total, _ = strconv.Atoi(resp.Header.Get("X-Total-Count")); hasNextPage(resp.Header) {
		return nil, false, errFirstPage
	}
	budget := newBudget()
	most := min(tableLenMax, budget.memory/fileShare)
	file, err = readBody(resp, most, func() error {
		limit.Stop() // The wait for another table is not the fault of this server.
		defer limit.Reset(readTime)
		return memory.widen(ctx, largeTable)
	})
	switch {
	case int64(len(file)) > most || resp.ContentLength > most:
		return nil, false, fmt.Errorf("%s sends more than %d MiB, the limit for a node with %d MiB of memory: "+
			"send fewer columns, or divide the table among several sources", host, most>>20, budget.memory>>20)
	case ctx.Err() != nil && err != nil:
		return nil, false, fmt.Errorf("%s did not send the whole table within %v: see its log", host, readTime)
	case err != nil:
		return nil, false, fmt.Errorf("the answer of %s was cut off: see its log", host)
	}
	bounded = resp.ContentLength >= 0 || len(resp.TransferEncoding) > 0 || resp.ProtoMajor > 1 ||
		resp.Uncompressed
	now.digest, now.etag = digestOf(file, at.total, bounded), resp.Header.Get("ETag")
	return file, bounded, nil
}

// readBody reads at most one byte more than most. It reads in parts, because a buffer that doubles would
// need three times the size of the body. It calls widen before it reads more than a small table has.
func readBody(resp *http.Response, most int64, widen func() error) ([]byte, error) {
	var parts [][]byte
	for body := io.LimitReader(resp.Body, most+1); resp.ContentLength <= most; {
		if len(parts) == 1 {
			if err := widen(); err != nil {
				return nil, err
			}
		}
		part := bytes.NewBuffer(make([]byte, 0, largeTable+bytes.MinRead))
		n, err := part.ReadFrom(io.LimitReader(body, largeTable))
		if parts = append(parts, part.Bytes()); err != nil || n < largeTable {
			return bytes.Join(parts, nil), err
		}
	}
	return nil, nil
}

var errFirstPage = errors.New("the answer is only the first page of the table: change url so that " +
	"the answer has all rows")

var (
	nextLink = regexp.MustCompile(`(?i);\s*rel\s*=\s*"?([^",;]* )?next([ ",;]|$)`)
	itemSpan = regexp.MustCompile(`(\d+)-(\d+)/(\d+)`)
)

// hasNextPage reports whether the header of an answer says that further rows exist (RFC 8288 §3.3).
func hasNextPage(h http.Header) bool {
	number := func(text string) int { n, _ := strconv.Atoi(text); return n }
	span := itemSpan.FindStringSubmatch(h.Get("Content-Range"))
	return slices.ContainsFunc(h.Values("Link"), nextLink.MatchString) || h.Get("X-Next-Page") != "" ||
		number(h.Get("X-Total-Pages")) > 1 || span != nil && number(span[2])-number(span[1])+1 < number(span[3])
}

// reasonOf returns the messages with which NetBox refuses the parameters of a URL, or "". It quotes no other
// kind of answer, because a URL may lead to a page that the caller must not see.
func reasonOf(resp *http.Response) string {
	var byParameter map[string][]string
	if resp.StatusCode != http.StatusBadRequest ||
		json.NewDecoder(io.LimitReader(resp.Body, 64<<10)).Decode(&byParameter) != nil || len(byParameter) == 0 {
		return ""
	}
	reasons := humanize.Commas(slices.Sorted(maps.Keys(byParameter)), func(name string) string {
		return name + ": " + strings.Join(byParameter[name], " ")
	})
	return "it says " + strconv.Quote(oneLine(reasons, problemLen)) + "; correct url, or create what url names"
}

// key returns the source's key if it was set for the present origin of the URL.
func (at *sourceView) key() storage.SourceKey {
	if at.state.Key.Origin != at.Origin() {
		return storage.SourceKey{}
	}
	return at.state.Key
}

// remedy returns the advice for an HTTP status.
func (at *sourceView) remedy(status int) string {
	switch {
	case status/100 == 3:
		return "redirects are not followed, so write the final address into url, or check the token"
	case status == http.StatusNotFound && strings.Contains(at.URL, "export="):
		return "check that the export template in url exists, and that the token may view export templates"
	case status != http.StatusUnauthorized && status != http.StatusForbidden:
		return "check url, and see the log of that server"
	case at.key().Authorization == "":
		return "set a token for this server with dhcpctl source key set " + at.Name
	}
	return "check the token and its permissions, or replace it with dhcpctl source key set " + at.Name
}
