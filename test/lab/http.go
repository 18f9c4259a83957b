package lab

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
)

// get fetches a URL from inside the host's namespace. Any status other than 200 is an error, but the body is
// still returned.
func (h *Host) get(ctx context.Context, url string) (string, error) {
	var dialer net.Dialer
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, network, addr string) (conn net.Conn, err error) {
			err = h.In(func() (err error) {
				conn, err = dialer.DialContext(ctx, network, addr)
				return err
			})
			return conn, err
		},
	}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", url, resp.Status)
	}
	return string(b), err
}

// Metrics returns the node's metrics in the Prometheus text format.
func (n *Node) Metrics(ctx context.Context) (string, error) {
	return n.get(ctx, n.MetricsURL()+"/metrics")
}

// Ready returns an error unless the node's /readyz says that it is ready.
func (n *Node) Ready(ctx context.Context) error {
	_, err := n.get(ctx, n.MetricsURL()+"/readyz")
	return err
}

// Profile returns a profile of the node for go tool pprof. Examples of name are "profile?seconds=5" and
// "heap".
func (n *Node) Profile(ctx context.Context, name string) (string, error) {
	return n.get(ctx, n.MetricsURL()+"/debug/pprof/"+name)
}
