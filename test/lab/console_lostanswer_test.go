//go:build lab

package lab

import (
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
)

// faultyLine is a proxy between a browser and a node.
type faultyLine struct {
	*httptest.Server
	// fault runs once, instead of passing on the answer to the next new reservation or configuration.
	fault atomic.Pointer[func()]
	// silent makes the line hold all requests, and closed makes it break them.
	silent, closed atomic.Bool
}

func newFaultyLine(t *testing.T, n *Node) *faultyLine {
	line := &faultyLine{}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: forward(t, n, n.Addr+":6702")})
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	proxy.ModifyResponse = func(answer *http.Response) error {
		r := answer.Request
		changes := r.URL.RequestURI() == "/v1/reservations" || r.URL.Path == "/v1/config:apply"
		if r.Method != http.MethodPost || !changes {
			return nil
		}
		if fault := line.fault.Swap(nil); fault != nil {
			(*fault)()
			return errors.New("the answer is lost")
		}
		return nil
	}
	line.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if line.silent.Load() {
			<-r.Context().Done()
		}
		if line.closed.Load() {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	line.Config.ErrorLog = proxy.ErrorLog
	line.EnableHTTP2 = true
	line.StartTLS()
	t.Cleanup(line.Close)
	return line
}

// TestLostAnswer loses the answer to a change in several ways, after the node has stored the change.
//
//lab:heavy
func TestLostAnswer(t *testing.T) {
	r := newBareRig(t, Options{Nodes: 1, Config: colleaguesConfig})
	line := newFaultyLine(t, r.Node(1))
	b := colleague(r, "ada")
	b.do("log in", chromedp.Navigate(line.URL), chromedp.WaitVisible(".login"),
		chromedp.SendKeys("[name=name]", "ada"), chromedp.SendKeys("[name=password]", colleaguePassword))
	b.press("Log in")
	b.see("Leases per second")
	b.visit("subnets", "New subnet…")
	b.press("New subnet…")
	b.fill("prefix", "10.79.0.0/24")
	b.press("Preview")
	b.reads("dialog .verdict", "No client was compared.")
	b.log.provoke(outageErrors, refusalErrors(400, "/v1/config:apply"))
	line.fault.Store(new(func() {}))
	b.press("Apply")
	b.reads("dialog .problem", "Outcome unknown")
	b.press("Apply")
	b.see("The subnet 10.79.0.0/24 was added.")

	b.visit("reservations", "No reservations yet.")
	for i, c := range []struct {
		address string
		fault   func()
	}{
		{"10.70.0.11", func() {}},                        // The proxy answers with an error of its own.
		{"2001:db8:70::11", line.CloseClientConnections}, // The browser sends the request again.
		{"2001:db8:70::12", func() {
			line.closed.Store(true)
			line.CloseClientConnections()
		}},
		{"10.70.0.12", func() {
			line.silent.Store(true)
			<-t.Context().Done()
		}},
	} {
		line.closed.Store(false)
		b.press("New reservation…")
		b.fill("address", c.address)
		b.fill("hardware", serverCard(uint8(i)))
		line.fault.Store(&c.fault)
		b.press("Reserve")
		b.reads("dialog .problem", "Outcome unknown")
		r.says(1, "reservation list", c.address)
		if line.closed.Load() {
			b.press("Reserve") // The form begins with a dry run.
			b.reads("dialog .problem", "This node is not responding. Try again")
			b.shows(`import("./action.js").then((m) => new m.Sender().post("/v1/names:retry"))`+
				`.catch((e) => e.message.split(".")[0])`,
				"This node is not responding, so the change was not sent")
		}
		b.press("Cancel")
	}
}
