//go:build linux

package client_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"port67/client"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/test/bulk"
)

// The example program in the manual, built with the manual's commands, fetches this module from a git
// repository and prints the subnets of a cluster.
func TestModule(t *testing.T) {
	bulk.Postpone(t)
	if _, err := exec.LookPath("git"); err != nil {
		t.Fatalf("%v: this test creates a git repository to fetch the module from: install git", err)
	}
	// Go caches the result until a file changes that this process has used, and only child processes read these.
	for _, name := range []string{"../go.mod", "../go.sum"} {
		if _, err := os.Stat(name); err != nil {
			t.Fatal(err)
		}
	}
	page, err := os.ReadFile("../docs/operations/programs.md")
	if err != nil {
		t.Fatal(err)
	}
	parts := regexp.MustCompile("(?s)\n```go\n(.*?)\n```\n.*?\n```sh\n(.*?\ngo build\n)```\n").
		FindStringSubmatch(string(page))
	if parts == nil {
		t.Fatal("programs.md has no program, or no commands that build it")
	}
	program, commands := parts[1], parts[2]
	module := regexp.MustCompile(`-replace port67=(\S+?)/(\S+)@(\S+)`).FindStringSubmatch(commands)
	if module == nil {
		t.Fatalf("the commands do not say where the module port67 is:\n%s", commands)
	}
	host, repository, tag := module[1], module[2], module[3]

	authority := admintest.NewAuthority(t)
	node := authority.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	socket, addr := serve(t, authority, node)
	_, _, ca := authority.Files(t, node)
	program = strings.Replace(program, `"10.67.0.2:6702", "10.67.0.3:6702"`, fmt.Sprintf("%q", addr), 1)
	if strings.Contains(program, "10.67.") {
		t.Fatalf("the program uses server addresses that this test does not replace:\n%s", program)
	}

	dir := t.TempDir()
	folder, config := filepath.Join(dir, "subnets"), filepath.Join(dir, "gitconfig")
	if err := os.Mkdir(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(folder, "main.go"), program)
	write(t, config, fmt.Sprintf("[safe]\n\tdirectory = *\n[url %q]\n\tinsteadOf = https://%s/\n", "file://"+dir+"/", host))
	sh := shell{t, append(os.Environ(), "GIT_CONFIG_GLOBAL="+config, "TOKEN="+token(t, socket), "GOWORK=off", "CGO_ENABLED=0",
		// With the compiler flags of this test, the libraries are in the build cache already. The tags are
		// cleared, because a user's program is built without them.
		"GOFLAGS="+goEnv(t, "GOFLAGS")+" -tags= -trimpath -modcacherw -buildvcs=false",
		"GOSUMDB=off", // The build has verified the modules.
		// Third-party modules come from this build's module cache or proxy. This module goes into a separate cache,
		// so that the next test run does not find it there.
		"GOPROXY=file://"+goEnv(t, "GOMODCACHE")+"/cache/download,"+goEnv(t, "GOPROXY"), "GOMODCACHE="+filepath.Join(dir, "modules"))}
	// The repository gets the files of this tree, which may be an unpacked archive without a history.
	sh.run("..", fmt.Sprintf("git init -q --bare '%[1]s/%s' && export GIT_DIR='%[1]s/%[2]s' GIT_WORK_TREE=. && git add . && "+
		"git -c user.name=test -c user.email=test@example.org commit -qm source && git tag '%s'", dir, repository, tag))
	sh.run(folder, commands)
	if out := sh.run(folder, fmt.Sprintf("cp '%s' ca.crt && ./subnets", ca)); !strings.Contains(out, "10.67.0.0/16\n") {
		t.Errorf("the program prints %q, want the subnets of the cluster", out)
	}
}

// shell runs commands with an environment.
type shell struct {
	t       *testing.T
	environ []string
}

func (s shell) run(dir, commands string) string {
	s.t.Helper()
	c := exec.CommandContext(s.t.Context(), "sh", "-ec", commands)
	c.Dir, c.Env = dir, s.environ
	out, err := c.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", commands, err, out)
	}
	return string(out)
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func goEnv(t *testing.T, name string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "env", name).Output()
	if err != nil {
		t.Fatalf("go env %s: %v", name, err)
	}
	return strings.TrimSpace(string(out))
}

// token returns an API token for a new account with the viewer role.
func token(t *testing.T, socket string) string {
	t.Helper()
	conn, err := client.Dial(client.Options{Socket: socket})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	access := adminv1.NewAccessServiceClient(conn)
	account := &adminv1.Account{Name: "program", Role: adminv1.Role_ROLE_VIEWER}
	if _, err := access.CreateAccount(t.Context(), &adminv1.CreateAccountRequest{Account: account}); err != nil {
		t.Fatal(err)
	}
	made, err := access.CreateAPIToken(t.Context(), &adminv1.CreateAPITokenRequest{Account: account.GetName()})
	if err != nil {
		t.Fatal(err)
	}
	return made.GetToken()
}
