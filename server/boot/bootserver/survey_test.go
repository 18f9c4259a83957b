package bootserver

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
	"port67/storage/storagetest"
)

func TestSurvey_NamesWhatTheNodeRefuses(t *testing.T) {
	dir := publicDir(t)
	t.Chdir(dir)
	for _, name := range []string{"b/..2026_1/d/a", "b/closed/a", "b/large", `b/x\y`, "b/data/key", "b/plain", "out"} {
		put(t, name, 0o644)
	}
	put(t, "b/private", 0o600)
	must(t, errors.Join(os.Chmod("b/closed", 0o700), os.Truncate("b/large", wholeFileMax+1),
		os.Symlink("..2026_1", "b/..data"), os.Symlink("..data/d", "b/d"), os.Symlink("..data/d/a", "b/a"),
		os.Symlink("../out", "b/out"), os.Symlink(".", "b/self"), os.Symlink("gone", "b/dangling")))
	s := over(dir+"/b", Secret{"the data folder", dir + "/b/data"})
	got := s.surveyed(time.Minute)
	var refused []string
	for _, g := range got.GetRefused() {
		refused = append(refused, fmt.Sprintf("%s: %.20s", g.GetFiles(), g.GetReason()))
	}
	if want := []string{
		"[closed closed/a]: not everybody can en", "[dangling]: the link leads to no", "[data]: it belongs to the da",
		"[private]: not everybody can re", `[x\y]: the name contains a `,
	}; !slices.Equal(refused, want) {
		t.Errorf("refused %q, want %q", refused, want)
	}
	names := func(m map[string]string) string { return strings.Join(slices.Sorted(maps.Keys(m)), " ") }
	if all, plain := names(got.GetContents()), names(got.GetDigests()); all != "a d/a large out plain" || plain != "a plain" {
		t.Errorf("the files are %q, and those in digests %q", all, plain)
	}
	if size, err := func() (int64, error) { f, n, err := s.open("large"); f.Close(); return n, err }(); size <= wholeFileMax {
		t.Errorf("the large file has %d bytes: %v", size, err)
	}
	must(t, os.WriteFile("out", []byte("new"), 0o644))
	if s.surveyed(time.Minute).GetContents()["out"] == got.GetContents()["out"] {
		t.Error("a changed file has kept its digest")
	}
}

func TestSurvey_SaysThatItIsUnfinished(t *testing.T) {
	s, hangs := over(t.TempDir()), make(chan struct{})
	s.opt.Read = func(func(storage.View)) { <-hangs }
	if got := s.surveyed(0); got.GetUnfinished() == "" || !got.GetTruncated() {
		t.Errorf("got %v while the survey hangs", got)
	}
	close(hangs)
	if got := s.surveyed(time.Minute); got.GetUnfinished() != "" || got.GetTruncated() {
		t.Errorf("got %v in the end", got)
	}
}

func TestSurvey_FitsIntoAMessage(t *testing.T) {
	v, digests := newSurvey(over(""), nil), map[string]string{}
	const files = 100_000
	for i := range files {
		name := fmt.Sprintf("images/%d/a-package-with-a-long-name-%d.rpm", i%100, i)
		digests[name] = "0123456789abcdef"
		v.refuse(name, errNotRegular)
	}
	counted := 0
	for _, g := range v.out.GetRefused() {
		counted += len(g.GetFiles()) + int(g.GetOmitted())
	}
	if size := proto.Size(&v.out); counted != files || size > reportMax+1000 {
		t.Errorf("%d refusals in %d bytes", counted, size)
	}
	before := condensed(digests, reportMax)
	digests["images/7/a-package-with-a-long-name-7.rpm"] = "other"
	after := condensed(digests, reportMax)
	maps.DeleteFunc(after, func(name, digest string) bool { return before[name] == digest })
	if len(before) != 100 || len(after) != 1 || after["images/7/"] == "" {
		t.Errorf("%d digests, of which these have changed: %v", len(before), after)
	}
}

func TestFolder_NamesTheFilesOfANodeWithoutAFolder(t *testing.T) {
	if hasOtherServer() {
		t.Skip("this machine has a TFTP server")
	}
	a, s := storagetest.New(), over("")
	conf := &config.Config{Subnets: []config.Subnet{{Prefix: netip.MustParsePrefix("10.67.0.0/24")}}}
	conf.BootFile = "pxelinux.0"
	must(t, errors.Join(a.Found("c", storagetest.Member("n1", "10.67.0.2")), a.Must(storage.SetConfig{Config: conf})))
	s.opt.Read = func(f func(storage.View)) { f(storage.ViewOf(a.State)) }
	if got := s.Folder().GetLacking(); len(got) != 1 || !slices.Equal(got[0].GetFiles(), []string{"pxelinux.0"}) {
		t.Errorf("got %v, want pxelinux.0", got)
	}
}

// A container engine creates a folder if it is told to mount a file that is missing.
func TestTrouble_OnlyAScriptMayNameAFolder(t *testing.T) {
	dir := publicDir(t)
	put(t, dir+"/snponly.efi/x", 0o644)
	put(t, dir+"/Rocky9/x", 0o644)
	a, s := storagetest.New(), over(dir)
	conf := &config.Config{
		Subnets:     []config.Subnet{{Prefix: netip.MustParsePrefix("10.67.0.0/24")}},
		BootScripts: []config.BootScript{{Name: "s", Text: "kernel k inst.repo=http://{{node}}/rocky9\n"}},
	}
	conf.NextNode, conf.BootFile = true, "snponly.efi"
	must(t, errors.Join(a.Found("c", storagetest.Member("n1", "10.67.0.2")), a.Must(storage.SetConfig{Config: conf})))
	s.opt.Read = func(f func(storage.View)) { f(storage.ViewOf(a.State)) }
	if got, _ := s.check(); !strings.HasSuffix(got, ": snponly.efi (not a regular file)") {
		t.Errorf("got %q, want only snponly.efi", got)
	}
}

func TestSurvey_SurvivesAPanic(t *testing.T) {
	s := over(t.TempDir())
	s.opt.Read = func(func(storage.View)) { panic("planted") }
	if got := s.surveyed(time.Minute); !strings.Contains(got.GetUnfinished(), "a fault of Port67") {
		t.Errorf("got %v", got)
	}
}

// A script names the folder of each reservation's files, and one of these folders is missing.
func TestSurvey_NamesTheFilesOfReservations(t *testing.T) {
	dir := publicDir(t)
	put(t, dir+"/a/linux", 0o644)
	a, s := storagetest.New(), over(dir)
	conf := &config.Config{
		Subnets:     []config.Subnet{{Prefix: netip.MustParsePrefix("10.67.0.0/24")}},
		BootScripts: []config.BootScript{{Name: "s", Text: "set base http://{{node}}/{{hostname}}\n"}},
	}
	conf.NextNode = true
	var add storage.ChangeReservations
	for i, name := range []string{"a", "b"} {
		add.Changes = append(add.Changes, storage.ReservationChange{Record: reservation.Record{
			Subnet: conf.Subnets[0].Prefix, Address: netip.AddrFrom4([4]byte{10, 67, 0, 21 + byte(i)}),
			Hardware: [][]byte{{2, 0x67, 0, 0, 0, byte(i)}}, Hostname: name,
		}})
	}
	must(t, errors.Join(a.Found("c", storagetest.Member("n1", "10.67.0.2")), a.Must(storage.SetConfig{Config: conf}),
		a.Must(add)))
	s.opt.Read = func(f func(storage.View)) { f(storage.ViewOf(a.State)) }
	if got := s.surveyed(time.Minute).GetLacking(); len(got) != 1 || !slices.Equal(got[0].GetFiles(), []string{"b"}) {
		t.Errorf("got %v, want b", got)
	}
}

func TestSurvey_ForgetsTheResultForAnotherConfiguration(t *testing.T) {
	a, s, reads, hangs := storagetest.New(), over(publicDir(t)), make(chan struct{}), make(chan struct{})
	must(t, a.Found("c", storagetest.Member("n1", "10.67.0.2")))
	s.opt.Read = func(f func(storage.View)) { f(storage.ViewOf(a.State)) }
	s.surveyed(time.Minute)
	must(t, a.Must(storage.SetConfig{Config: &config.Config{}}))
	s.opt.Read = func(f func(storage.View)) {
		select {
		case reads <- struct{}{}:
		case <-hangs:
		}
		f(storage.ViewOf(a.State))
	}
	s.surveyed(0)
	<-reads
	<-reads // The survey has its configuration, and will hang at its next read.
	if got := s.surveyed(0); got.GetUnfinished() == "" {
		t.Errorf("got %v, want no result yet", got)
	}
	close(hangs)
	s.surveyed(time.Minute)
}
