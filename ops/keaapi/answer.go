package keaapi

import (
	"bufio"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
)

// object is a JSON object. Its keys are written in sorted order, as in Kea.
type object = map[string]any

// answer is the response to a command, in Kea's format.
type answer struct {
	Result    int    `json:"result"`
	Text      string `json:"text,omitempty"`
	Arguments any    `json:"arguments,omitempty"`
	// leases, if set, supplies the arguments, Result and Text.
	leases *leaseList
}

// Kea's result codes.
const (
	success     = 0
	failure     = 1
	unsupported = 2
	empty       = 3 // nothing was found
)

// leaseList streams the leases of an answer, because there may be millions.
type leaseList struct {
	family  string
	counted bool // whether the answer includes the count
	numbers *numbers
	all     iter.Seq2[*adminv1.Lease, error]
}

// write writes an answer with leases. The result comes last, because reading the leases can fail midway.
func (l *leaseList) write(w *bufio.Writer) error {
	_, _ = w.WriteString(`{"arguments":{"leases":[`) // The writer keeps its first error.
	n, end := 0, answer{}
	for one, err := range l.all {
		if err != nil {
			end = failed(err)
			break
		}
		if n++; n > 1 {
			_ = w.WriteByte(',')
		}
		if err := writeJSON(w, leaseObject(one, l.numbers)); err != nil {
			return err
		}
	}
	if end.Result == success {
		end = found(n, fmt.Sprintf("%d %s lease(s) found.", n, l.family), nil)
	}
	_ = w.WriteByte(']')
	if l.counted {
		_, _ = fmt.Fprintf(w, `,"count":%d`, n)
	}
	_, _ = fmt.Fprintf(w, `},"result":%d,"text":`, end.Result)
	if err := writeJSON(w, end.Text); err != nil {
		return err
	}
	return w.WriteByte('}')
}

func writeJSON(w *bufio.Writer, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	_, err = w.Write(b)
	return err
}

// failed returns the answer for a refused command.
func failed(err error) answer { return answer{Result: failure, Text: textOf(err)} }

// found returns the answer for a list of n items.
func found(n int, text string, arguments any) answer {
	a := answer{Result: success, Text: text, Arguments: arguments}
	if n == 0 {
		a.Result = empty
	}
	return a
}

// writeAll sends the answers of one or more servers. Write errors are ignored, because they mean that the
// caller has disconnected.
func writeAll(w http.ResponseWriter, answers []answer) {
	out := begin(w, http.StatusOK)
	for i, a := range answers {
		_ = out.WriteByte("[,"[min(i, 1)])
		var err error
		if a.leases != nil {
			err = a.leases.write(out)
		} else {
			err = writeJSON(out, a)
		}
		if err != nil {
			return
		}
	}
	_, _ = out.WriteString("]\n")
	_ = out.Flush()
}

// writeOne sends the error answer for a request that is not a valid command.
func writeOne(w http.ResponseWriter, code int, text string) {
	out := begin(w, code)
	_ = writeJSON(out, answer{Result: code, Text: text})
	_ = out.Flush()
}

func begin(w http.ResponseWriter, code int) *bufio.Writer {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	return bufio.NewWriter(w)
}

// refuse answers a caller that the admin API has not authenticated.
func refuse(w http.ResponseWriter, err error) {
	said, code := status.Convert(err), http.StatusServiceUnavailable
	switch said.Code() {
	case codes.Unauthenticated:
		code = http.StatusUnauthorized
		w.Header().Set("WWW-Authenticate", `Basic realm="port67"`)
	case codes.PermissionDenied:
		code = http.StatusForbidden
	case codes.ResourceExhausted:
		code = http.StatusTooManyRequests
	}
	writeOne(w, code, http.StatusText(code)+": "+said.Message())
}
