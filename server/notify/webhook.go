package notify

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"port67/internal/apijson"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/outbound"
	"port67/storage/config"
	"port67/storage/receiver"
)

const (
	// answerMax is the maximum number of bytes read from an answer, and quotedMax the maximum shown in an
	// error.
	answerMax = 4096
	quotedMax = 200
	// retryAfterMax is the maximum delay that a receiver can request.
	retryAfterMax = time.Hour
	// skewMax is the clock difference to a receiver above which errors mention the clocks. Libraries for
	// Standard Webhooks refuse signatures that are more than 5 minutes off.
	skewMax = 4 * time.Minute
)

// webhook sends events according to the Standard Webhooks specification, or as messages of a chat.
type webhook struct {
	chat config.WebhookFormat // empty for Standard Webhooks
	url  string
	key  *receiver.Key
	from Origin
	http *http.Client
}

func newWebhook(r *config.Receiver, key *receiver.Key, trust *tls.Config, from Origin) *webhook {
	var chat config.WebhookFormat
	if r.IsChat() {
		chat = r.Format
	}
	return &webhook{chat: chat, url: r.URL, key: key, from: from, http: outbound.HTTP(trust)}
}

func (w *webhook) Close() { w.http.CloseIdleConnections() }

// body returns the request body and its ID, which is derived from the IDs of the events.
func (w *webhook) body(events []*adminv1.Event, now time.Time) (body []byte, id string) {
	sum := sha256.New()
	body = fmt.Appendf(nil, `{"type":"port67.events","timestamp":%q,"text":`, now.UTC().Format(time.RFC3339))
	text := humanize.Each(events, (*adminv1.Event).GetText)
	body = append(append(body, apijson.Scalar(strings.Join(text, "\n"))...), `,"data":{"events":[`...)
	for i, e := range events {
		if i > 0 {
			body = append(body, ',')
		}
		body = apijson.Append(body, e.ProtoReflect())
		sum.Write(append([]byte(e.GetId()), 0))
	}
	return append(body, `]}}`...), "msg_" + hex.EncodeToString(sum.Sum(nil)[:16])
}

// signatures signs a message with all secrets, so that the receiver can use either the new or the old secret.
func signatures(secrets [][]byte, id, moment string, body []byte) string {
	var out []string
	for _, secret := range secrets {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte(id + "." + moment + "."))
		mac.Write(body)
		out = append(out, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	return strings.Join(out, " ")
}

// message returns the body of a request, and the headers of its signature.
func (w *webhook) message(events []*adminv1.Event, now time.Time) ([]byte, http.Header, error) {
	header := http.Header{}
	if w.chat != "" {
		body, err := chatBody(w.chat, events)
		return body, header, err
	}
	body, id := w.body(events, now)
	moment := strconv.FormatInt(now.Unix(), 10)
	header.Set("Webhook-Id", id)
	header.Set("Webhook-Timestamp", moment)
	header.Set("Webhook-Signature", signatures(w.key.Secrets, id, moment, body))
	return body, header, nil
}

// Send posts events in one request.
func (w *webhook) Send(ctx context.Context, events []*adminv1.Event) error {
	ctx, cancel := context.WithTimeout(ctx, sendMax)
	defer cancel()
	now := time.Now()
	body, header, err := w.message(events, now)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, w.url, bytes.NewReader(body))
	if err != nil {
		return explain(err, config.HideURL(w.url))
	}
	req.Header = header
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "port67/"+w.from.Version)
	if w.key.Authorization != "" {
		req.Header.Set("Authorization", w.key.Authorization)
	}
	// A nil header is not sent, but makes net/http retry a request that hit a closed idle connection.
	req.Header["Idempotency-Key"] = nil
	resp, err := w.http.Do(req)
	if err != nil {
		w.Close() // HTTP/2 would keep reusing a connection that a firewall has dropped.
		t := *explain(err, req.URL.Host)
		t.Text = withoutPath(t.Text, req.URL)
		return &t
	}
	defer resp.Body.Close()
	said, _ := io.ReadAll(io.LimitReader(resp.Body, answerMax)) // The status can decide alone.
	resp.Header.Set("Location", withoutPath(resp.Header.Get("Location"), req.URL))
	err = judge(resp, []byte(withoutPath(string(said), req.URL)), req.URL.Host, now)
	var t *Trouble
	if errors.As(err, &t) && w.chat == "" && slices.ContainsFunc(events, isTest) &&
		(resp.StatusCode == http.StatusBadRequest || resp.StatusCode == http.StatusInternalServerError) {
		t.Text += "; if the receiver is a chat, set its format to text, discord or teams"
	}
	return err
}

// secretLenMin is the length from which a word in a URL may be a secret by itself.
const secretLenMin = 8

// withoutPath hides the path and the query of u in a text from the receiver, because all roles read troubles.
func withoutPath(text string, u *url.URL) string {
	words := strings.FieldsFunc(u.RequestURI(), func(r rune) bool { return strings.ContainsRune("/?&=", r) })
	words = slices.DeleteFunc(words, func(word string) bool { return len(word) < secretLenMin })
	for _, secret := range append([]string{u.RequestURI(), u.EscapedPath(), u.Path, u.RawQuery}, words...) {
		if len(secret) > len("/") {
			text = strings.ReplaceAll(text, secret, config.HiddenPath)
		}
	}
	return text
}

func isTest(e *adminv1.Event) bool { return e.GetKind() == adminv1.EventKind_EVENT_KIND_TEST }

// judge returns the Trouble for a response, or nil if the receiver has accepted the events.
func judge(resp *http.Response, said []byte, host string, now time.Time) error {
	if resp.StatusCode/100 == 2 {
		if bytes.Contains(said, []byte("returned HTTP error 429")) { // The connectors of Teams say so.
			return &Trouble{Text: host + " has reached its rate limit (429)", Limited: true}
		}
		return nil
	}
	t := &Trouble{Text: fmt.Sprintf("%s answers %s", host, resp.Status), After: retryAfter(resp, now)}
	if text := strings.Join(strings.Fields(strings.ToValidUTF8(string(said), "")), " "); text != "" {
		t.Text += ": " + humanize.Truncate(text, quotedMax)
	}
	switch code := resp.StatusCode; {
	case code/100 == 3:
		t.Text = fmt.Sprintf("%s redirects webhooks to %s: if that is the receiver's address, write "+
			"it into url", host, resp.Header.Get("Location"))
	case code == http.StatusTooManyRequests, code == http.StatusServiceUnavailable && t.After > 0:
		t.Limited = true
	case code == http.StatusGone:
		t.Gone = true
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		t.Text += ": check the receiver's secret, and the value that it expects for --authorization of " +
			"dhcpctl receiver key set"
	case code == http.StatusNotFound, code == http.StatusMethodNotAllowed:
		t.Text += ": check the path in url"
	case code == http.StatusBadRequest, code == http.StatusRequestEntityTooLarge,
		code == http.StatusUnprocessableEntity:
		t.Refused = true
	}
	if at, err := http.ParseTime(resp.Header.Get("Date")); err == nil && now.Sub(at).Abs() > skewMax {
		t.Text += fmt.Sprintf("; its clock shows %s and the clock of this node %s: synchronise them, "+
			"because signatures are valid for only 5 minutes",
			at.UTC().Format(time.DateTime), now.UTC().Format(time.DateTime))
	}
	return t
}

// retryAfter parses Retry-After (RFC 9110 §10.2.3), which is a number of seconds or a date. Some chats
// send fractions.
func retryAfter(resp *http.Response, now time.Time) time.Duration {
	text := resp.Header.Get("Retry-After")
	var rest time.Duration
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds > 0 {
		rest = time.Duration(min(seconds, retryAfterMax.Seconds()) * float64(time.Second))
	} else if at, err := http.ParseTime(text); err == nil {
		rest = at.Sub(now)
	}
	return min(max(rest, 0), retryAfterMax)
}
