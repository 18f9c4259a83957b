package bootserver

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"port67/server/boot"
	"port67/storage"
	"port67/storage/config"
)

// put writes a file with a mode, whatever the umask is.
func put(t *testing.T, name string, mode os.FileMode) {
	t.Helper()
	must(t, errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(name), mode),
		os.Chmod(name, mode)))
}

func TestServer_SendsOnlyPublicFiles(t *testing.T) {
	s := start(t, func(boot.Request) boot.Answer { return boot.Answer{} })
	t.Chdir(s.opt.Folder)
	for name, mode := range map[string]os.FileMode{
		"owner": 0o600, "group": 0o640, "closed/sub/a": 0o644, "unlisted/a": 0o444, "stately": 0o644,
		"state/admin.key": 0o644, "state/raft/log": 0o666, "../node.yaml": 0o644,
	} {
		put(t, name, mode)
	}
	must(t, errors.Join(os.Chmod("closed", 0o754), os.Chmod("unlisted", 0o711), os.Chmod(".", 0o700),
		os.Symlink("owner", "to-owner"), os.Symlink("closed/sub", "to-sub"), os.Symlink("../efi", "closed/out"),
		os.Symlink("state/raft", "to-raft"), os.Link("state/raft/log", "hard-log"),
		os.Link("../node.yaml", "hard-node"), os.Link("stately", "hard-public")))
	public := []string{"efi/a.efi", "efi/up", "hard-public", "inner", "stately", "unlisted/a"}
	for _, name := range public {
		if get(t, s, name) == "" {
			t.Errorf("%s is refused, want the file", name)
		}
	}
	const closed, data = `enter the folder "closed" (mode 0754)`, "belongs to the data folder"
	for name, want := range map[string]string{
		"owner": "read the file (mode 0600)", "group": "(mode 0640)", "to-owner": "(mode 0600)",
		"closed/sub/a": closed, "to-sub/a": closed, "closed/out/a.efi": closed, "closed/../inner": closed,
		"state/admin.key": data, "efi/../state/raft/log": data, "to-raft/log": data, "hard-log": data,
		"hard-node": "the node file",
	} {
		got, told := get(t, s, name), s.Fetches([]string{"127.0.0.1"})
		if last := told[len(told)-1]; got != "" || last.GetResult() != refused || !strings.Contains(last.GetReason(), want) {
			t.Errorf("%s: %q, %v; want it refused with %q", name, got, last, want)
		}
	}
	if got := slices.Sorted(maps.Keys(s.Folder().GetContents())); !slices.Equal(got, public) {
		t.Errorf("the node reports the files %v, want %v", got, public)
	}
}

func TestServer_AFolderInTheDataFolderIsRefusedWithAWarning(t *testing.T) {
	data, log, counted := t.TempDir(), new(bytes.Buffer), 0
	put(t, data+"/tftp/a", 0o644)
	s := New(Options{
		Folder: data + "/tftp", Secrets: []Secret{{"the data folder", data}},
		Log: slog.New(slog.NewTextHandler(log, nil)),
		Count: func(_, result string) {
			if result == refused {
				counted++
			}
		},
	})
	s.decide = func(boot.Request) boot.Answer { return boot.Answer{} }
	for range 3 {
		err := s.serve(t.Context(), request{path: "a"}, func(io.ReadSeeker, int64) error { return nil })
		if err == nil {
			t.Fatal("the file was sent")
		}
	}
	if text := log.String(); counted != 3 || strings.Count(text, "WARN") != 1 || !strings.Contains(text, "data folder") {
		t.Errorf("%d refusals are counted, want 3, and one warning in:\n%s", counted, text)
	}
	if trouble, _ := s.lacking([]string{"a"}); !strings.Contains(trouble, "a (it belongs to the data folder") {
		t.Errorf("trouble %q, want the file and its reason", trouble)
	}
}

// A name changes between a public and a private file or folder while it is opened.
func TestOpenFile_ChecksWhatItOpens(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, mode := range map[string]os.FileMode{"a": 0o644, "private": 0o600, "b/f": 0o644, "closed/f": 0o644} {
		put(t, name, mode)
	}
	must(t, os.Chmod("closed", 0o700))
	s := over(".")
	var swapping sync.WaitGroup
	defer swapping.Wait()
	swapping.Go(func() {
		for range 5000 {
			if err := errors.Join(unix.Renameat2(unix.AT_FDCWD, "a", unix.AT_FDCWD, "private", unix.RENAME_EXCHANGE),
				unix.Renameat2(unix.AT_FDCWD, "b", unix.AT_FDCWD, "closed", unix.RENAME_EXCHANGE)); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for range 5000 {
		for _, name := range []string{"a", "b/f"} {
			if f, _, err := s.open(name); err == nil {
				got, err := io.ReadAll(f)
				if must(t, errors.Join(err, f.Close())); string(got) != name {
					t.Fatalf("%s gave the file %s", name, got)
				}
			}
		}
	}
}

// over returns a server without sockets.
func over(folder string, secrets ...Secret) *Server {
	return New(Options{
		Folder: folder, Secrets: secrets, Log: slog.New(slog.DiscardHandler), Read: func(func(storage.View)) {},
	})
}

// publicDir returns a folder that everybody can reach.
func publicDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/tmp", "boot")
	must(t, errors.Join(err, os.Chmod(dir, 0o755)))
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	return dir
}

// read returns the contents of a requested file, or the reason for its refusal.
func read(t *testing.T, s *Server, name string) string {
	t.Helper()
	f, _, err := s.open(config.BootFileName(name))
	if err != nil {
		return err.Error()
	}
	got, err := io.ReadAll(f)
	must(t, errors.Join(err, f.Close()))
	return string(got)
}

func TestOpen_ServesTheTreeOfAnotherServer(t *testing.T) {
	dir := publicDir(t)
	t.Chdir(dir)
	for _, name := range []string{
		"home/tftp/a", "home/tftp/d/e/f", "home/tftp/d/g", "home/tftp/Boot/BCD", "home/tftp/boot/x", "home/notes",
		"home/tftp/twin", "home/tftp/TWIN", "home/tftp/Wim", "usr/lib/m.c32", "usr/other", "data/key",
	} {
		put(t, name, 0o644)
	}
	put(t, "usr/private", 0o640)
	must(t, errors.Join(os.Chmod("home", 0o750), os.Symlink("home/tftp", "alias"), os.Link("data/key", "usr/hard")))
	for name, target := range map[string]string{
		"full": dir + "/usr/lib/m.c32", "up": "../../usr/lib/m.c32", "lib": dir + "/usr/lib", "e": "d/e", "WIM": "Wim",
		"own": dir + "/home/tftp/d", "rooted": "/d/g", "notes": "../notes", "back": dir + "/home/tftp/../notes",
		"private": dir + "/usr/private", "key": dir + "/data/key", "hard": dir + "/usr/hard", "top": dir,
		"proc": "/proc/self/status", "sys": "/sys/kernel", "null": "/dev/null", "case": "A",
		"both": "/",
	} {
		must(t, os.Symlink(target, "home/tftp/"+name))
	}
	s := over(dir+"/alias", Secret{"the data folder", dir + "/data"})
	const out, closed = "leads out", `enter the folder "home"`
	for name, want := range map[string]string{
		"full": "usr/lib/m.c32", "up": "usr/lib/m.c32", "lib/m.c32": "usr/lib/m.c32", "own/g": "home/tftp/d/g",
		"rooted": "home/tftp/d/g", dir + "/alias/d/g": "home/tftp/d/g", "d/../a": "home/tftp/a",
		"e/../g": "home/tftp/d/g", "own/../a": "home/tftp/a",

		`\boot\bcd`: "home/tftp/Boot/BCD", `\BOOT\X`: "home/tftp/boot/x", "LIB/M.C32": "usr/lib/m.c32",
		"D/../A": "home/tftp/a", "twin": "home/tftp/twin", "TWIN": "home/tftp/TWIN", "wim": "home/tftp/Wim",
		"Twin": `both "TWIN" and "twin" fit`, "case": "no such", "PRIVATE": "(mode 0640)",

		"../a": "home/tftp/a", "lib/../other": out, "LIB/../other": "no such", "own/../../tftp/a": "no such",
		"top/home/tftp/../../usr/other": "no such", dir + "/alias/../usr/other": "no such", dir + "/usr/other": "no such",

		"notes": closed, "back": closed, "top/home/notes": closed, "private": "(mode 0640)", "key": "data folder",
		"hard": "data folder", "top/data/key": "data folder", "proc": "/proc or /sys", "sys/notes": "/proc or /sys",
		"null": "not a regular", "both/a": "exists both", "both" + dir + "/usr/other": "exists both",
	} {
		if got := read(t, s, name); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

// The lists of secrets and of names are kept between requests, but never beyond a change.
func TestOpen_NoticesChanges(t *testing.T) {
	dir := t.TempDir()
	put(t, dir+"/boot/a", 0o644)
	put(t, dir+"/data/raft/old", 0o644)
	s := over(dir+"/boot", Secret{"the data folder", dir + "/data"})
	for end := time.Now().Add(30 * time.Second); ; {
		before := s.folder.secrets.last.Load()
		if read(t, s, "new"); before == s.folder.secrets.last.Load() && len(s.folder.listings.known) > 0 {
			break
		} else if time.Now().After(end) {
			t.Fatal("every request lists the folders")
		}
	}
	put(t, dir+"/data/raft/new", 0o644)
	must(t, os.Link(dir+"/data/raft/new", dir+"/boot/NEW"))
	if got := read(t, s, "new"); !strings.Contains(got, "belongs to the data folder") {
		t.Errorf("got %q, want the new file found and refused", got)
	}
}

func BenchmarkOpen_Miss(b *testing.B) {
	dir := b.TempDir()
	for _, sub := range []string{"/boot/pxelinux.cfg/", "/data/"} {
		for i := range 5000 {
			if err := errors.Join(os.MkdirAll(dir+sub, 0o755), os.WriteFile(dir+sub+strconv.Itoa(i), nil, 0o644)); err != nil {
				b.Fatal(err)
			}
		}
	}
	s := over(dir+"/boot", Secret{"the data folder", dir + "/data"})
	for b.Loop() {
		_, _, _ = s.open("pxelinux.cfg/0A430015")
	}
}

func TestOverlaps(t *testing.T) {
	dir := t.TempDir()
	put(t, dir+"/volume/sub/a", 0o644)
	must(t, os.Symlink("volume/sub", dir+"/link"))
	for _, c := range []struct{ folder, data, want string }{
		{"/volume", "/volume/sub", "contains the data folder"},
		{"/volume", "/link/not/yet", "contains the data folder"},
		{"/new", "/new/data", "contains the data folder"},
		{"/volume", "/volume", "sends no files"},
		{"/link", "/volume", "sends no files"},
		{"/volume", "/volume2", ""},
	} {
		got := strings.Join(Overlaps(dir+c.folder, []Secret{{"the data folder", dir + c.data}, {"unset", ""}}), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s and %s: %q, want %q", c.folder, c.data, got, c.want)
		}
	}
}
