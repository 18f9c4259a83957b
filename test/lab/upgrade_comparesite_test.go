//go:build lab

package lab

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/miekg/dns"
	"github.com/rogpeppe/go-internal/txtar"

	"port67/storage"
	"port67/test/compat/replies"
)

// siteCopy is a lab in which one release serves the site of the comparison.
type siteCopy struct {
	*rig
	node    *Node
	devices *Host  // has the addresses of all clients and relay agents
	work    string // the operator's folder
	api     *http.Client
	xid     uint32 // of the last DHCP message
}

// newSiteCopy creates a lab without a cluster. Empty paths select the programs of this source.
func newSiteCopy(t *testing.T, daemon, ctl string) *siteCopy {
	t.Helper()
	r := newBareRig(t, Options{
		Nodes: 1, Members: -1, Daemon: daemon, Ctl: ctl, IPv6: true, Patience: comparisonPatience,
		DataSize: "8g", // A shared disk would raise alarms when other tests make it slow.
		Config:   readComparisonFile(t, "dhcp.yaml"),
		NodeFile: "room: east\nboot: {folder: %s/work/boot}\nlease-log: {folder: %s/work/leaselog}\n",
	})
	r.must(r.build(t.Context()))
	devices, err := r.AddLoad(t.Context())
	r.must(err)
	// DHCPv6 leases have the hardware address of the sender, so it must not be random.
	_, err = devices.Exec(t.Context(), "sh", "-ec", `ip link set eth0 addrgenmode none address 02:67:00:00:06:00
		ip -6 address flush eth0 scope link
		ip address add fe80::9/64 dev eth0
		ip route add default dev eth0`)
	r.must(err)
	s := &siteCopy{rig: r, node: r.Node(1), devices: devices, work: filepath.Join(r.Node(1).Dir, "work")}
	r.must(os.Symlink(r.opts.Ctl, filepath.Join(s.Dir(), "dhcpctl")))
	r.must(s.node.In(s.serveInventory))
	r.must(devices.In(s.serveZones))
	return s
}

// makeSite creates the cluster, plays its history, and moves the node's files into an archive.
func (s *siteCopy) makeSite(history []question) (archive string) {
	ctx := s.t.Context()
	s.must(txtar.Write(txtar.Parse([]byte(readComparisonFile(s.t, "files.txtar"))), s.work))
	key, err := age.GenerateX25519Identity()
	s.must(err)
	s.record("backup.key", key.String())
	s.record("backup.recipient", key.Recipient().String())
	s.must(s.makeCluster(ctx))
	s.trustCluster()
	for _, q := range history {
		if _, err := s.ask(q); err != nil {
			s.t.Fatalf("%s: %s\n%v", q.place, q.text, err)
		}
	}
	s.must(s.node.Terminate(ctx))
	archive = filepath.Join(s.t.TempDir(), "site.tar")
	_, err = run(ctx, "sh", "-ec", `cd "$0"; tar -cSf "$1" data work; rm -r data/* work`, s.node.Dir, archive)
	s.must(err)
	return archive
}

// open starts the node on a copy of the site.
func (s *siteCopy) open(archive string) {
	_, err := run(s.t.Context(), "tar", "-xf", archive, "-C", s.node.Dir)
	s.must(err)
	s.trustCluster()
	s.xid = 1 << 16 // The history has used the lower numbers.
	s.must(s.node.Start())
}

// finalize raises the feature level to that of this source, as soon as the node has announced its support.
func (s *siteCopy) finalize() {
	announced := regexp.MustCompile(fmt.Sprintf(`level_common:%d\b`, storage.Level))
	_, err := s.ask(question{text: "GET /v1/cluster", await: announced})
	s.must(err)
	_, err = s.ask(question{text: fmt.Sprint("dhcpctl cluster upgrade finalize --yes --level ", storage.Level)})
	s.must(err)
}

// trustCluster creates the client of the admin port.
func (s *siteCopy) trustCluster() {
	authority, err := os.ReadFile(filepath.Join(s.node.Data(), "ca.crt"))
	s.must(err)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	s.api = s.webClient("10.67.0.9", &tls.Config{RootCAs: trusted})
}

// ask returns the answer to a question. The error reports that the question has not succeeded or failed as its
// line says, because two releases would also agree on a mistyped question.
func (s *siteCopy) ask(q question) (answer any, err error) {
	if q.await != nil {
		err = Poll(s.t.Context(), q.await.String(), comparisonPatience, func(context.Context) error {
			answer, err = s.play(q)
			if !q.await.MatchString(fmt.Sprint(answer)) {
				return fmt.Errorf("got %v, %v", answer, err)
			}
			return nil
		})
		return answer, err
	}
	answer, err = s.play(q)
	switch {
	case !q.fails:
		return answer, err
	case err == nil:
		return answer, fmt.Errorf("got %v, want a failure", answer)
	}
	return answer, nil
}

func (s *siteCopy) play(q question) (any, error) {
	verb, rest, _ := strings.Cut(q.text, " ")
	first, more, _ := strings.Cut(rest, " ")
	switch verb {
	case "dhcpctl":
		return s.command(q.text, func(out string) any {
			if strings.Contains(rest, "-o json") {
				return replies.JSON(out)
			}
			return replies.Tables(out, strings.Contains(rest, "-o wide"))
		})
	case "sh":
		return s.command(rest, replies.JSON)
	case "GET", "POST", "PUT", "PATCH", "DELETE":
		return s.call(verb, first, more)
	case "kea4", "kea6":
		return s.call("POST", "/kea/dhcp"+verb[3:], fmt.Sprintf(`{"command":%q,"arguments":{%s}}`, first, more))
	case "metrics":
		text, err := s.node.Metrics(s.t.Context())
		return replies.Metrics(text), err
	case "dhcp4":
		return s.dhcp4(strings.Fields(rest), q.fails)
	case "dhcp6":
		return s.dhcp6(strings.Fields(rest), q.fails)
	case "dns":
		return s.resolve(first, more)
	case "tftp":
		return s.tftp(first, more)
	case "http":
		return s.webAnswer(s.webClient(first, nil).Get("http://" + s.node.Addr + ":6780/" + more))
	}
	panic(q.place + ": unknown kind of question")
}

// command runs a shell command in the operator's folder on the node.
func (s *siteCopy) command(line string, read func(string) any) (any, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), comparisonPatience)
	defer cancel()
	var out, messages strings.Builder
	cmd := exec.CommandContext(ctx, "sh", "-ec", line)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = s.work, &out, &messages, comparisonPatience
	cmd.Env = []string{
		"PATH=" + s.Dir() + ":" + os.Getenv("PATH"), "HOME=" + s.work, "TZ=UTC", "DHCPCTL_SOCKET=" + s.node.Socket(),
	}
	err := s.node.In(cmd.Run)
	if err != nil {
		err = fmt.Errorf("%w: %s%s", err, &out, &messages)
	}
	return replies.Closed{"exit": cmd.ProcessState.ExitCode(), "out": read(s.withoutFolder(out.String()))}, err
}

func (s *siteCopy) withoutFolder(text string) string { return strings.ReplaceAll(text, s.Dir(), "LAB") }

// call sends a request to the admin port, with the token that the history has saved.
func (s *siteCopy) call(method, path, body string) (any, error) {
	token, err := os.ReadFile(filepath.Join(s.work, "token"))
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequest(method, "https://"+s.node.Addr+":6702"+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	req.Header.Set("Content-Type", "application/json")
	return s.webAnswer(s.api.Do(req))
}

func (s *siteCopy) webAnswer(resp *http.Response, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, body)
	}
	return replies.Closed{
		"status": resp.StatusCode, "type": resp.Header.Get("Content-Type"),
		"out": replies.JSON(s.withoutFolder(string(body))),
	}, err
}

func (s *siteCopy) webClient(from string, security *tls.Config) *http.Client {
	return &http.Client{Timeout: comparisonPatience, Transport: &http.Transport{
		TLSClientConfig: security,
		DialContext:     func(_ context.Context, _, to string) (net.Conn, error) { return s.connect(from, to) },
	}}
}

// connect opens a TCP connection from the address of a device.
func (s *siteCopy) connect(from, to string) (conn net.Conn, err error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}, Timeout: comparisonPatience}
	err = s.devices.In(func() (err error) {
		conn, err = dialer.Dial("tcp", to)
		return err
	})
	return conn, err
}

// serveInventory serves the operator's folder to sources, and appends the events of webhooks to its file
// "events".
func (s *siteCopy) serveInventory() error {
	l, err := net.Listen("tcp", "127.0.0.1:8080")
	if err != nil {
		return err
	}
	s.t.Cleanup(func() { l.Close() })
	mux := http.NewServeMux()
	mux.Handle("GET /", http.FileServer(http.Dir(s.work)))
	mux.HandleFunc("POST /events", func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.record("events", string(body))
	})
	go http.Serve(l, mux)
	return nil
}

// serveZones runs the site's DNS server.
func (s *siteCopy) serveZones() error {
	udp, err := net.ListenPacket("udp", "10.67.0.9:53")
	if err != nil {
		return err
	}
	s.t.Cleanup(func() { udp.Close() })
	tcp, err := net.Listen("tcp", "10.67.0.9:53")
	if err != nil {
		return err
	}
	s.t.Cleanup(func() { tcp.Close() })
	for _, server := range []*dns.Server{{PacketConn: udp, UDPSize: dns.MaxMsgSize}, {Listener: tcp}} {
		server.TsigSecret = map[string]string{"port67.": "c2l4dHktc2V2ZW4gc2l4dHktc2V2ZW4gc2l4dHktNjc="}
		server.MsgAcceptFunc = func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept }
		server.Handler = dns.HandlerFunc(s.acceptUpdate)
		go server.ActivateAndServe()
	}
	return nil
}

// acceptUpdate appends the records of a DNS update to the file "updates".
func (s *siteCopy) acceptUpdate(w dns.ResponseWriter, m *dns.Msg) {
	for _, rr := range m.Ns {
		s.record("updates", rr.String())
	}
	reply := new(dns.Msg).SetReply(m)
	reply.Authoritative = true
	if key := m.IsTsig(); key != nil {
		reply.SetTsig(key.Hdr.Name, key.Algorithm, key.Fudge, time.Now().Unix())
	}
	w.WriteMsg(reply)
}

// record appends a line to a file in the operator's folder. An error shows as a missing line.
func (s *siteCopy) record(file, line string) {
	if f, err := os.OpenFile(filepath.Join(s.work, file), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600); err == nil {
		fmt.Fprintln(f, line)
		f.Close()
	}
}
