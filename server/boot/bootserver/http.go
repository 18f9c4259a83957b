package bootserver

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"path"
	"strconv"
	"strings"
	"time"

	"port67/server/boot"
	"port67/server/listen/ports"
)

const (
	// connectionsPerAddress limits the connections of one machine, and those of all strangers together.
	connectionsPerAddress = 4 * transfersPerAddress
	// stallMax is the time after which a transfer ends if the machine accepts no more bytes.
	stallMax = 2 * time.Minute
	// chunkMin and chunkMax limit the number of bytes that a transfer sends in one turn.
	chunkMin, chunkMax = 256, 16 << 10
)

// newBound returns the limits of connections. Machines count singly even if they share an IPv6 prefix.
func (s *Server) newBound() *ports.Bound {
	return &ports.Bound{
		Most: requestsMax, PerSource: connectionsPerAddress, Excess: func() { s.opt.Count(overHTTP, busy) },
		Source: func(c net.Conn) netip.Addr {
			q := boot.Request{From: addressOf(c.RemoteAddr()), Node: addressOf(c.LocalAddr())}
			if s.decide(q).Stranger {
				return netip.Addr{}
			}
			return q.From
		},
	}
}

func addressOf(a net.Addr) netip.Addr { return a.(*net.TCPAddr).AddrPort().Addr().Unmap().WithZone("") }

// runHTTP answers GET and HEAD. It uses no http.ServeMux, because firmware does not follow its redirects.
func (s *Server) runHTTP(ctx, transfers context.Context, l net.Listener) {
	server := &http.Server{
		Handler:     http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.readHTTP(transfers, w, r) }),
		ReadTimeout: 10 * time.Second, IdleTimeout: 10 * time.Second, WriteTimeout: stallMax,
		MaxHeaderBytes: 8 << 10, ErrorLog: slog.NewLogLogger(s.opt.Log.Handler(), slog.LevelDebug),
	}
	defer server.Close()
	context.AfterFunc(ctx, func() { _ = l.Close() })
	if err := server.Serve(l); ctx.Err() == nil {
		s.opt.Log.Error("boot files are no longer served over HTTP: restart the node", "error", err)
	}
	_ = server.Shutdown(transfers)
}

// readHTTP answers a request. It does not use the request's context, which also ends if the machine leaves.
func (s *Server) readHTTP(ctx context.Context, w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "only GET and HEAD are allowed", http.StatusMethodNotAllowed)
		return
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	to := addressOf(r.Context().Value(http.LocalAddrContextKey).(net.Addr))
	err := s.serve(ctx, request{overHTTP, from.Addr(), to, r.URL.Path}, func(c io.ReadSeeker, _ int64) error {
		w.Header().Set("Content-Type", contentType(r.URL.Path))
		w.Header().Set("Cache-Control", "no-store") // A proxy must not give one machine's script to another.
		in, out := &paced{ReadSeeker: c, ctx: ctx, server: s}, &checkedWriter{ResponseWriter: w}
		http.ServeContent(out, r, "", time.Time{}, in)
		switch {
		case in.failure != nil:
			return in.failure
		case r.Method == http.MethodHead:
			return errProbe
		case out.failed || out.left != 0:
			return errors.New("the connection was closed")
		}
		return nil
	})
	if errors.Is(err, errBusy) {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	} else if err != nil {
		http.Error(w, "file not found", http.StatusNotFound) // The reason could quote the configuration.
	}
}

// contentType returns the type by which UEFI recognizes a program or a disk image.
func contentType(name string) string {
	switch strings.ToLower(path.Ext(name)) {
	case ".efi":
		return "application/efi"
	case ".iso":
		return "application/vnd.efi-iso"
	case ".img":
		return "application/vnd.efi-img"
	}
	return "application/octet-stream"
}

// checkedWriter records whether a whole body was written, which http.ServeContent does not report.
type checkedWriter struct {
	http.ResponseWriter
	left   int64
	failed bool
}

// WriteHeader implements http.ResponseWriter.
func (c *checkedWriter) WriteHeader(status int) {
	c.left, _ = strconv.ParseInt(c.Header().Get("Content-Length"), 10, 64)
	c.failed = status >= http.StatusBadRequest
	c.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter. Each call has its own deadline, so a file may be of any size.
func (c *checkedWriter) Write(b []byte) (int, error) {
	// After an error, Write fails too.
	_ = http.NewResponseController(c.ResponseWriter).SetWriteDeadline(time.Now().Add(stallMax))
	n, err := c.ResponseWriter.Write(b)
	c.left -= int64(n)
	return n, err
}

// paced is a file that is read at a limited rate.
type paced struct {
	io.ReadSeeker
	ctx     context.Context
	server  *Server
	failure error // why a Read failed
}

// Read implements io.Reader.
func (p *paced) Read(b []byte) (int, error) {
	n, err := p.ReadSeeker.Read(b[:min(len(b), p.server.chunk())])
	if err == nil {
		err = p.server.pace(p.ctx, n)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		p.failure = err
	}
	return n, err
}
