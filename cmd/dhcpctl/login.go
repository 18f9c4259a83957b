package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"port67/client"
	"port67/client/contexts"
	"port67/client/failover"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/certs"
	"port67/internal/humanize"
	"port67/internal/ssocallback"
	adminv1 "port67/proto/admin/v1"
)

// login is one run of dhcpctl login.
type login struct {
	inv                             *invocation.Invocation
	c                               *cobra.Command
	user, passwordFile, fingerprint string
	saved                           contexts.Context
}

// loginCommand returns the command that creates a context from an address and a login.
func loginCommand(inv *invocation.Invocation) *cobra.Command {
	l := &login{inv: inv}
	l.c = &cobra.Command{
		Use:   "login [ADDRESS]",
		Short: "Log in to a cluster, and make it the default context",
		Long: `Log in to a cluster, and make it the default context. ADDRESS is the admin.listen of a
node, or of several nodes with commas between them; the default port is 6702. With --user,
dhcpctl asks for the password. Otherwise it prints a link for single sign-on, which you
open in a browser on this machine. A login lasts twelve hours; to log in again, omit
ADDRESS. The context is named after the host, unless you give --context.

If the node has a certificate for ADDRESS that this machine or --ca trusts, you need not
confirm the certificate. Otherwise dhcpctl shows the fingerprint of the cluster's
authority at the first contact. Compare the fingerprint with the output of this command
on a node:

  ` + fingerprintCommand,
		Example: "  dhcpctl login n1.example.org,n2.example.org --user ada\n" +
			"  dhcpctl login n1.example.org --context dc1",
		Args: cli.Between(0, "ADDRESS"),
		RunE: func(_ *cobra.Command, args []string) error { return l.run(strings.Join(args, "")) },
	}
	f := l.c.Flags()
	f.StringVar(&l.user, "user", "", "account to log in to with a password (default: single sign-on)")
	f.StringVar(&l.passwordFile, "password-file", "", "file with the password in its first line")
	f.StringVar(&l.fingerprint, "fingerprint", "", "expected SHA-256 fingerprint of the cluster's authority")
	cli.Requires(f, "password-file", "user")
	return l.c
}

// logoutCommand returns the command that ends a login.
func logoutCommand(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "logout",
		Short: "End the login of the current context",
		Long: `End the login of the current context: the cluster revokes its token, and dhcpctl deletes
the token from this machine. The context stays, so dhcpctl login needs no address. If no
node can be reached, the token is still deleted, and the exit code is not 0.`,
		Example: "  dhcpctl logout",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := inv.CheckVariables(c); err != nil {
				return err
			}
			file, err := contexts.Read(inv.Getenv)
			if err != nil {
				return err
			}
			folder, _ := contexts.Folder(inv.Getenv) // The contexts were read from there.
			name := cmp.Or(inv.ContextName, inv.Getenv("PORT67_CONTEXT"), file.Current, contexts.Local)
			_, token := loginFiles(folder, name)
			if i := file.Find(name); i < 0 || file.Contexts[i].Token != token {
				return fmt.Errorf("context %s has no login: choose another with --context", name)
			}
			if _, err := os.Stat(token); errors.Is(err, os.ErrNotExist) {
				return inv.Report(&adminv1.LogoutResponse{}, "already logged out of context %s", name)
			}
			if err = inv.UseContext(c, &file.Contexts[file.Find(name)]); err == nil {
				_, err = inv.API(c).Logout(c.Context(), &adminv1.LogoutRequest{})
			}
			if failed := os.Remove(token); failed != nil {
				return failed
			}
			if err != nil && status.Code(err) != codes.Unauthenticated { // An expired login needs no revocation.
				fmt.Fprintln(inv.Err, "the token is deleted here, but copies of it stay valid until the login expires")
				return err
			}
			return inv.Report(&adminv1.LogoutResponse{}, "logged out of context %s", name)
		},
	}
}

// otherLoginsWait is the time that a login spends at the other servers, after a node without a quorum has
// refused it. Without any majority, the refusal is reported that much later.
const otherLoginsWait = 2 * time.Second

const fingerprintCommand = "openssl x509 -in /var/lib/port67/ca.crt -noout -fingerprint -sha256"

func (l *login) run(addresses string) error {
	if err := l.inv.CheckVariables(l.c); err != nil && addresses == "" {
		return err
	}
	file, err := contexts.Read(l.inv.Getenv)
	if err != nil {
		return err
	}
	if err := l.choose(&file, addresses); err != nil {
		return err
	}
	l.inv.Link.Servers = l.saved.Servers // for error messages
	ca, err := l.authority()
	if err != nil {
		return err
	}
	signIn := l.withPassword
	if l.user == "" {
		signIn = l.withBrowser
	}
	token, err := signIn(client.TLS(poolOf(ca)))
	if err != nil {
		return err
	}
	if err := errors.Join(contexts.WritePrivate(l.saved.CA, ca),
		contexts.WritePrivate(l.saved.Token, []byte(token+"\n"))); err != nil {
		return err
	}
	if err := l.inv.UseContext(l.c, &l.saved); err != nil {
		return err
	}
	me, err := l.inv.API(l.c).WhoAmI(l.c.Context(), &adminv1.WhoAmIRequest{})
	if err != nil {
		return err
	}
	// The context trusts what the cluster trusts: both authorities during a replacement, and one afterwards.
	trusted, _ := l.inv.API(l.c).GetAuthorities(l.c.Context(), &adminv1.GetAuthoritiesRequest{})
	if all := humanize.Each(trusted.GetAuthorities(), (*adminv1.Authority).GetCertificate); len(all) > 0 {
		if err := contexts.WritePrivate(l.saved.CA, []byte(strings.Join(all, ""))); err != nil {
			return err
		}
	}
	if file.Current = l.saved.Name; file.Find(l.saved.Name) < 0 {
		file.Contexts = append(file.Contexts, l.saved)
	}
	file.Contexts[file.Find(l.saved.Name)] = l.saved
	return changeContexts(l.inv, file, fmt.Sprintf("logged in as %s until %s; context %s is the default now",
		me.GetName(), me.GetExpireTime().AsTime().Local().Format("2006-01-02 15:04"), l.saved.Name))
}

// choose sets l.saved to the context that the login creates or renews.
func (l *login) choose(file *contexts.File, addresses string) error {
	folder, err := contexts.Folder(l.inv.Getenv)
	if err != nil {
		return err
	}
	s := &l.saved
	s.Name = l.inv.ContextName
	for _, a := range strings.FieldsFunc(addresses, func(r rune) bool { return r == ',' }) {
		a = strings.TrimSuffix(strings.TrimPrefix(a, "https://"), "/")
		host, port, err := net.SplitHostPort(a)
		if err != nil {
			host, port = strings.Trim(a, "[]"), "6702"
		}
		s.Servers = append(s.Servers, net.JoinHostPort(host, port))
		s.Name = cmp.Or(s.Name, strings.Trim(strings.ReplaceAll(host, ":", "-"), "-"))
	}
	s.Name = cmp.Or(s.Name, l.inv.Getenv("PORT67_CONTEXT"), file.Current)
	s.CA, s.Token = loginFiles(folder, s.Name)
	if i := file.Find(s.Name); i >= 0 {
		if file.Contexts[i].Token != s.Token {
			return fmt.Errorf("context %s: it has other credentials: choose another name with --context", s.Name)
		}
		if len(s.Servers) == 0 {
			s.Servers = file.Contexts[i].Servers
		}
	}
	switch {
	case len(s.Servers) == 0:
		return cli.Usagef(l.c, "login: ADDRESS is missing")
	case !contextName.MatchString(s.Name) || s.Name == contexts.Local:
		return cli.Usagef(l.c, "%q cannot be the name of a context: choose a name with --context", s.Name)
	case l.user == "" && l.passwordFile != "":
		return cli.Usagef(l.c, "--password-file also requires --user")
	}
	return nil
}

// loginFiles returns the files that a login writes for a context.
func loginFiles(folder, name string) (ca, token string) {
	return filepath.Join(folder, name+".ca.crt"), filepath.Join(folder, name+".token")
}

// forgetLogin deletes the files of a context, if a login has written them.
func forgetLogin(inv *invocation.Invocation, saved *contexts.Context) {
	folder, _ := contexts.Folder(inv.Getenv) // The contexts were read from there.
	if ca, token := loginFiles(folder, saved.Name); saved.Token == token && !inv.DryRun {
		_, _ = os.Remove(ca), os.Remove(token) // A token that remains expires within hours.
	}
}

func poolOf(certificates []byte) *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(certificates)
	return pool
}

// authority returns the cluster's authority in PEM, when there is a reason to trust it. A context always has
// that authority, because it identifies every node, whatever its name or address.
func (l *login) authority() (ca []byte, err error) {
	state, err := l.handshake()
	if err != nil {
		return nil, err
	}
	signs := func(ca []byte) bool { return client.TLS(poolOf(ca)).VerifyConnection(state) == nil }
	root := state.PeerCertificates[len(state.PeerCertificates)-1].Raw
	ca = certs.PEM(root)
	seen, at := certs.Fingerprint(root), output.Join(l.saved.Servers)
	var given []byte
	if l.inv.Link.CA != "" {
		if given, err = certs.ReadFile(l.inv.Link.CA); err != nil {
			return nil, fmt.Errorf("CA certificate: %w", err)
		}
	}
	known, _ := certs.ReadFile(l.saved.CA) // The file is missing at the first contact.
	if l.fingerprint == "" {
		for _, trusted := range [][]byte{given, known} {
			if signs(trusted) {
				return trusted, nil
			}
		}
	}
	if err := client.TLS(poolOf(ca)).VerifyConnection(state); err != nil {
		return nil, fmt.Errorf("%s: %w: check that the address is the admin.listen of a node", at, err)
	}
	if l.fingerprint != "" {
		if strings.EqualFold(strings.ReplaceAll(l.fingerprint, ":", ""), strings.ReplaceAll(seen, ":", "")) {
			return ca, nil
		}
		return nil, fmt.Errorf("%s: the fingerprint is %s, not %s: check the address", at, seen, l.fingerprint)
	}
	vouched, err := l.vouched(given)
	const remedy = "%s: %s. Its fingerprint is\n  %s\nIf this command on a node prints the same, " +
		"repeat the login with --fingerprint:\n  " + fingerprintCommand
	switch {
	case signs(vouched):
		return ca, nil
	case given != nil:
		why := cmp.Or(err, errors.New("the site's certificate vouches for another authority"))
		return nil, fmt.Errorf(remedy, at, fmt.Sprintf("--ca does not confirm the cluster (%v)", why), seen)
	case len(known) > 0:
		return nil, fmt.Errorf(remedy, at, "the cluster's authority has changed since the last login", seen)
	case !l.inv.Interactive:
		return nil, fmt.Errorf(remedy, at, "this machine does not know the cluster's authority", seen)
	}
	return ca, l.inv.Confirm(l.c, "First contact with %s. The fingerprint of its authority is\n  %s\n"+
		"To compare, run this on a node:\n  %s\nTrust this cluster?", at, seen, fingerprintCommand)
}

// handshake returns the unverified certificates that a node presents to dhcpctl. It sends no data.
func (l *login) handshake() (state tls.ConnectionState, err error) {
	ctx, cancel := l.inv.Deadline(l.c, invocation.WaitDefault)
	defer cancel()
	raw, err := client.DialFirst(ctx, l.saved.Servers)
	if err != nil {
		fmt.Fprintf(l.inv.Err, "dhcpctl: no node reachable: %s\n", strings.ReplaceAll(err.Error(), "\n", "; "))
		return state, invocation.Exit(invocation.ExitUnreachable)
	}
	defer raw.Close()
	conf := client.TLS(nil)
	conf.ServerName, conf.VerifyConnection = certs.NodeServerName, nil
	conn := tls.Client(raw, conf)
	if err := conn.HandshakeContext(ctx); err != nil {
		return state, fmt.Errorf("%s: %w: check that the address is the admin.listen of a node",
			raw.RemoteAddr(), err)
	}
	return conn.ConnectionState(), nil
}

// vouched fetches the cluster's authority as a browser would: from a node with a certificate for its host
// name, which the authorities in roots have signed, or those of the system if roots is nil.
func (l *login) vouched(roots []byte) (ca []byte, err error) {
	transport := &http.Transport{TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS13}}
	if roots != nil {
		transport.TLSClientConfig.RootCAs = poolOf(roots)
	}
	for _, server := range l.saved.Servers {
		if ca, err = l.get(transport, "https://"+server+"/ca.crt"); err == nil {
			break
		}
	}
	return ca, err
}

// get returns a small page. It follows no redirects.
func (l *login) get(transport *http.Transport, url string) ([]byte, error) {
	defer transport.CloseIdleConnections()
	ctx, cancel := l.inv.Deadline(l.c, 5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", url, resp.Status)
	}
	return io.ReadAll(io.LimitReader(resp.Body, 64<<10))
}

// withPassword logs in with a password, and returns the token.
func (l *login) withPassword(conf *tls.Config) (string, error) {
	password, err := readPasswordOnce(l.inv, l.c, l.passwordFile, "Password of "+l.user)
	if err != nil {
		return "", err
	}
	req := &adminv1.LoginRequest{Name: l.user, Password: password}
	ctx, cancel := l.inv.Deadline(l.c, invocation.WaitDefault)
	defer cancel()
	token, err := logIn(ctx, l.inv.Link, conf, req)
	if !failover.IsMissing(err) {
		return token, err
	}
	// Without a token, only a login shows whether a node has a quorum.
	ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), otherLoginsWait)
	defer cancel()
	for _, server := range l.inv.Link.Servers[1:] {
		token, other := logIn(ctx, l.inv.Link.At(server), conf, req)
		if other == nil || status.Code(other) != codes.Unavailable && ctx.Err() == nil {
			return token, other
		}
	}
	return "", err
}

// logIn sends a login to the first server that answers, and returns the token.
func logIn(ctx context.Context, l *invocation.Link, conf *tls.Config, req *adminv1.LoginRequest,
) (string, error) {
	conn, err := grpc.NewClient("passthrough:///"+certs.NodeServerName, append(invocation.ExplainEncoding(),
		grpc.WithTransportCredentials(credentials.NewTLS(conf)), grpc.WithContextDialer(l.DialServers))...)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	resp, err := adminv1.NewAccessServiceClient(conn).Login(ctx, req)
	return resp.GetToken(), err
}

// signInWait is the time that a user may spend at the identity provider.
const signInWait = 10 * time.Minute

// withBrowser lets the user sign in with a browser, and returns the token that the browser hands back.
func (l *login) withBrowser(conf *tls.Config) (string, error) {
	conf.ServerName = certs.NodeServerName
	page, err := l.get(&http.Transport{
		TLSClientConfig: conf,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return l.inv.Link.DialServers(ctx, "")
		},
	}, "https://"+l.saved.Servers[0]+"/sign-in/provider")
	var provider struct {
		Name    string `json:"name"`
		ToolURL string `json:"tool_url"`
	}
	if err != nil {
		return "", err
	}
	if json.Unmarshal(page, &provider) != nil || provider.ToolURL == "" {
		return "", cli.Usagef(l.c, "login: the node offers dhcpctl no single sign-on: add --user with your account")
	}
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return "", err
	}
	defer listener.Close()
	request, open, err := ssocallback.New(listener.Addr().(*net.TCPAddr).AddrPort().Port())
	if err != nil {
		return "", err
	}
	tokens := make(chan string, 1)
	server := &http.Server{ReadHeaderTimeout: invocation.WaitDefault}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token, err := open(r.URL)
		if err != nil {
			http.Error(w, "This is not the sign-in that dhcpctl waits for.", http.StatusBadRequest)
			return
		}
		fmt.Fprintln(w, "You are signed in. Close this page, and return to dhcpctl.")
		select {
		case tokens <- token:
		default:
		}
	})
	go func() { _ = server.Serve(listener) }() // It ends with the listener.
	fmt.Fprintf(l.inv.Err, "To sign in at %s, open this link in a browser on this machine:\n  %s%s\n"+
		"Waiting for the browser. If it shows a refusal, press Ctrl-C.\n", provider.Name, provider.ToolURL, request)
	ctx, cancel := l.inv.Deadline(l.c, signInWait)
	defer cancel()
	select {
	case token := <-tokens:
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = server.Shutdown(ctx) // The browser gets its page, unless it is slow.
		return token, nil
	case <-ctx.Done():
		return "", errors.New("no browser has completed the sign-in: repeat the command, or add --user")
	}
}
