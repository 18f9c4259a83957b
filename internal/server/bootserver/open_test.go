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
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"port67/internal/server/boot"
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
	if got := slices.Sorted(maps.Keys(s.Folder().GetDigests())); !slices.Equal(got, public) {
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
			if f, _, err := openFile(".", name, nil); err == nil {
				got, err := io.ReadAll(f)
				if must(t, errors.Join(err, f.Close())); string(got) != name {
					t.Fatalf("%s gave the file %s", name, got)
				}
			}
		}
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
