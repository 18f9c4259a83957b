//go:build lab

package lab

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// The tests share two releases built from this source: an older release as a Debian package, and a newer
// release in all package formats.
const olderRelease, newerRelease = "0.0.1", "0.0.2"

func kindsOf(release string) []string {
	if release == olderRelease {
		return []string{"deb"}
	}
	return []string{"deb", "image", "rpm", "tar"}
}

// packaged returns the folder with the packages of a release. The first test that needs them builds them.
func packaged(t *testing.T, release string) (folder string) {
	t.Helper()
	folder = filepath.Join(os.Getenv(programsVariable), "packages-"+release)
	if err := createOnce(folder, func() error { return pack(t.Context(), folder, release) }); err != nil {
		t.Fatal(err)
	}
	return folder
}

// pack builds the packages of a release in a copy of the source tree, and moves them to a new folder. The
// copy has no history, so the programs do not name a commit.
func pack(ctx context.Context, folder, release string) error {
	_, err := run(ctx, "env", append([]string{lessCollection, "sh", "-ec", `mkdir -p "$0.source"
git -C ../.. ls-files -z --cached --others --exclude-standard |
	tar -C ../.. --ignore-failed-read --null -cf - -T - | tar -xf - -C "$0.source"
release=$1; shift
RELEASE=$release SOURCE_DATE_EPOCH=1767225600 GOFLAGS=-buildvcs=false "$0.source/ops/deploy/build" "$@"
mv "$0.source/build/packages" "$0"
rm -r "$0.source"`, folder, release}, kindsOf(release)...)...)
	return err
}

// debOf returns the path of a release's Debian package.
func debOf(t *testing.T, release string) string {
	t.Helper()
	return filepath.Join(packaged(t, release), "port67_"+release+"_"+runtime.GOARCH+".deb")
}

// sums returns the SHA-256 hashes of the files in a folder, by file name.
func sums(t *testing.T, folder string) map[string]string {
	t.Helper()
	files, err := os.ReadDir(folder)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for _, file := range files {
		all[file.Name()] = fmt.Sprintf("%x", sha256.Sum256([]byte(readFile(t, filepath.Join(folder, file.Name())))))
	}
	return all
}

// The same source gives byte-identical packages and an identical image, regardless of the build folder.
func testReproducible(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "elsewhere")
	if err := pack(t.Context(), folder, newerRelease); err != nil {
		t.Fatal(err)
	}
	got, want := sums(t, folder), sums(t, packaged(t, newerRelease))
	if !maps.Equal(got, want) || len(got) != len(kindsOf(newerRelease)) {
		t.Errorf("packages from one folder:\n%v\nfrom another folder:\n%v\nwant the same %v", want, got, kindsOf(newerRelease))
	}
}

// TestPackages installs the Debian package into a temporary root, upgrades it and removes it. The systemd
// unit has few privileges, and the data is preserved.
//
//lab:heavy
func TestPackages(t *testing.T) {
	root := t.TempDir()
	for name, content := range map[string]string{
		"var/lib/dpkg/status": "", "etc/passwd": "root:x:0:0::/root:/bin/sh\n", "etc/group": "root:x:0:\n",
		"bin/sh": "", // systemd-analyze looks for the shell of the sync unit.
	} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for _, folder := range []string{"info", "updates"} {
		if err := os.MkdirAll(filepath.Join(root, "var/lib/dpkg", folder), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	do := func(name string, args ...string) string {
		t.Helper()
		out, err := run(t.Context(), name, args...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	dpkg := func(args ...string) {
		t.Helper()
		do("dpkg", append([]string{
			"--root=" + root, "--force-script-chrootless", "--force-depends", "--log=/dev/null",
		}, args...)...)
	}
	data := filepath.Join(root, "var/lib/port67/node-id")
	for _, release := range []string{olderRelease, newerRelease} {
		dpkg("--install", debOf(t, release))
		for _, program := range []string{"port67d", "dhcpctl"} {
			if out := do(filepath.Join(root, "usr/bin", program), "version"); !strings.Contains(out, " v"+release) {
				t.Errorf("%s of %s says it is %s", program, release, out)
			}
			// Linking a template engine would make the program a sixth larger (cmd/internal/cli).
			if f, err := os.Stat(filepath.Join(root, "usr/bin", program)); err != nil || f.Size() > 54_000_000 {
				t.Errorf("%s has %d octets, want 54 MB at most: %v", program, f.Size(), err)
			}
		}
		if err := os.MkdirAll(filepath.Dir(data), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(data, []byte("n1"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Run("reproducible", testReproducible)
	do("diff", "--recursive", "--brief", "--exclude=*.go", "../../docs", filepath.Join(root, "usr/share/doc/port67/docs"))
	if users, _ := os.ReadFile(filepath.Join(root, "etc/passwd")); !strings.Contains(string(users), "\nport67:") {
		t.Errorf("no user port67 among\n%s", users)
	}
	analyze := func(args ...string) { // systemd-analyze leaves a file in /run, so it gets a private /run.
		t.Helper()
		do("unshare", append([]string{
			"--mount", "sh", "-ec", `mount -t tmpfs port67 /run; exec systemd-analyze "$@"`, "sh", "--root=" + root,
		}, args...)...)
	}
	analyze("--recursive-errors=no", "--man=no", "verify", "port67.service", "port67-sync.service", "port67-sync.timer",
		"port67-events.service")
	analyze("--offline=true", "--threshold=20", "security", "port67.service")
	dpkg("--remove", "port67")
	if _, err := os.Stat(filepath.Join(root, "usr/bin/port67d")); !os.IsNotExist(err) {
		t.Errorf("the program after its removal: %v", err)
	}
	if _, err := os.Stat(data); err != nil {
		t.Errorf("data after the removal: %v", err)
	}
}
