package bootserver

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

const (
	// entriesMax and surveyMax limit a survey, because a link can lead to a whole disk. The next survey keeps
	// the digests that are known.
	entriesMax, surveyMax = 250_000, 10 * time.Minute
	// reportMax is the approximate maximum size of a result in bytes. Other nodes accept messages of 4 MiB.
	reportMax = 3 << 20
	// digestsMax is the number of entries from which BootFolder.digests is truncated.
	digestsMax = 4096
	// wholeFileMax is the maximum size of a file that is hashed whole, and that BootFolder.digests lists.
	wholeFileMax = 32 << 20
	// sample is the number of bytes that are hashed at each end of a larger file.
	sample = 4 << 20
)

var (
	errBackslash = errors.New("the name contains a backslash, which separates folders in a request")
	errUnlisted  = errors.New("the node cannot list the folder, so its files are not checked")
)

// survey is one check of all files in boot.folder.
type survey struct {
	*Server
	began  time.Time
	done   chan struct{}
	result atomic.Pointer[adminv1.BootFolder] // what is known so far
	listed atomic.Bool                        // result has all refusals
	conf   atomic.Pointer[config.Compiled]    // nil until it is read

	secret  inodes
	known   map[version]string // the digests of the previous survey, and in the end those of this survey
	out     adminv1.BootFolder
	groups  map[string]*adminv1.BootRefusal
	files   []surveyed
	entries int
	direct  int // the entries that are not behind a link
	room    int // the bytes that are left of reportMax
}

// surveyed is a file that the node can serve. plain is true if it belongs in BootFolder.digests.
type surveyed struct {
	name string
	version
	plain bool
}

// newSurvey returns a survey that has not begun. previous may be nil.
func newSurvey(s *Server, previous *survey) *survey {
	v := &survey{
		Server: s, began: time.Now(), done: make(chan struct{}), groups: map[string]*adminv1.BootRefusal{},
		room: reportMax,
	}
	if previous != nil {
		v.known = previous.known
	}
	v.result.Store(&adminv1.BootFolder{Truncated: true, Unfinished: "the node is still listing them"})
	return v
}

func (v *survey) run() {
	defer func() {
		if cause := recover(); cause != nil { // The check must not stop DHCP.
			v.opt.Log.Error("the boot files cannot be checked", "cause", cause, "stack", string(debug.Stack()))
			v.result.Store(&adminv1.BootFolder{
				Truncated: true, Unfinished: "a fault of Port67 has stopped the check: report it with the node's log",
			})
		}
	}()
	v.conf.Store(v.config())
	v.check()
	wanted, alarming := v.wanted()
	for named := 0; len(wanted) > 0; wanted = wanted[1:] {
		if err := v.try(wanted[0]); err != nil && named < troubleNames && slices.Contains(alarming, wanted[0]) {
			named++ // Trouble names it.
		} else if err != nil {
			v.add(&v.out.Lacking, wanted[0], err.Error(), v.copyRemedy()+limitRemedy)
		}
	}
	v.secret = v.folder.secrets.current(v.opt.Secrets)
	v.visit(".", nil, true)
	early := proto.CloneOf(&v.out)
	early.Truncated, early.Unfinished = true, "the node is still reading them, to compare them with other nodes"
	v.result.Store(early)
	v.listed.Store(true)
	v.compare()
	v.files, v.groups = nil, nil
	v.result.Store(&v.out)
}

// over reports whether the survey has reached a limit.
func (v *survey) over() bool {
	if v.entries > entriesMax {
		v.out.Unfinished = fmt.Sprintf("there are more than %d files", entriesMax)
	} else if time.Since(v.began) > surveyMax {
		v.out.Unfinished = "the node could not read all of them in 10 minutes"
	}
	return v.out.GetUnfinished() != ""
}

// visit checks a file or a folder as a request would. above lists the folders on the way, and direct is true
// if none of them is a link.
func (v *survey) visit(name string, above []inode, direct bool) {
	f, left, err := reach(v.opt.Folder, name, v.secret)
	if err != nil {
		v.refuseAll(name, err)
		return
	}
	defer f.Close()
	if !f.opened.IsDir() {
		v.note(name, f.opened, direct && !left)
		return
	}
	if slices.Contains(above, inodeOf(f.opened)) { // a link such as "ubuntu -> ."
		return
	}
	names, err := namesIn(f)
	if err != nil {
		v.refuse(name, errUnlisted)
	}
	above = append(above, inodeOf(f.opened))
	self, _ := os.Lstat(v.opt.Folder + "/" + name)
	direct = direct && self != nil && self.IsDir()
	for _, n := range names {
		if v.entries++; v.over() {
			return
		}
		if direct {
			v.direct++
		}
		child := path.Join(name, n)
		switch info, _ := os.Lstat(v.opt.Folder + "/" + child); {
		// The kubelet keeps the files of a volume in folders such as "..data", whose names differ between pods.
		case strings.HasPrefix(n, ".."), n == "lost+found":
		case strings.Contains(n, `\`):
			v.refuse(child, errBackslash)
		case info != nil && info.Mode().IsRegular(): // It needs no walk, because its folder has passed.
			v.note(child, info, direct)
		default:
			v.visit(child, above, direct)
		}
	}
}

// note records a file that everybody can reach.
func (v *survey) note(name string, info fs.FileInfo, plain bool) {
	if err := v.secret.check(info); err != nil {
		v.refuse(name, err)
	} else if err := checkFile(info); err != nil {
		v.refuse(name, err)
	} else {
		plain = plain && info.Size() <= wholeFileMax && v.direct < digestsMax
		v.files = append(v.files, surveyed{name, versionOf(info), plain})
	}
}

// refuseAll is refuse for a name and, if it is a closed folder, for the files in it that the node can see.
func (v *survey) refuseAll(name string, err error) {
	v.refuse(name, err)
	info, _ := os.Lstat(v.opt.Folder + "/" + name)
	if info == nil || !info.IsDir() || info.Mode()&0o001 != 0 || v.secret.check(info) != nil {
		return
	}
	entries, _ := os.ReadDir(v.opt.Folder + "/" + name)
	for _, e := range entries {
		if v.entries++; v.over() {
			return
		}
		v.refuseAll(path.Join(name, e.Name()), err)
	}
}

// refuse records a file or a folder that the node does not send.
func (v *survey) refuse(name string, err error) {
	w, ok := errors.AsType[withheld](err)
	switch {
	case ok:
	case errors.Is(err, errMissing):
		w = withheld{"the link leads to no file", "install the target, or remove the link; " + hiddenFolders}
	case errors.Is(err, errUnlisted):
		w = withheld{err.Error(), "run chmod o+r on the folder"}
	case name == "." || errors.Is(err, fs.ErrPermission):
		w = withheld{err.Error(), "check that the path exists, and its permissions; " + hiddenFolders}
	default:
		w = withheld{err.Error(), "if it is a boot file, replace it with a regular file that has a plain name"}
	}
	v.add(&v.out.Refused, name, w.reason, w.remedy)
}

const limitRemedy = "; if a template or script names files for machines that need none, use a label in it"

const hiddenFolders = "under systemd, the node cannot see /home, /root, /tmp and /var/tmp"

// add puts a name into the group for its reason, which it appends to list if the group is new.
func (v *survey) add(list *[]*adminv1.BootRefusal, name, reason, remedy string) {
	if v.room -= len(name) + 4; v.room < 0 {
		reason = "" // Reasons can name folders, so they need room, too.
	}
	g := v.groups[reason+remedy]
	if g == nil {
		g = &adminv1.BootRefusal{Reason: valid(reason), Remedy: valid(remedy)}
		v.groups[reason+remedy], *list, v.room = g, append(*list, g), v.room-proto.Size(g)
	}
	if reason == "" {
		g.Omitted++
	} else {
		g.Files = append(g.Files, valid(name))
	}
}

func valid(text string) string { return strings.ToValidUTF8(text, "?") }

// compare adds the digests of all files to the result.
func (v *survey) compare() {
	contents, digests, seen := map[string]string{}, map[string]string{}, map[version]string{}
	for _, f := range v.files {
		if seen[f.version] == "" {
			seen[f.version] = v.known[f.version]
		}
		if seen[f.version] == "" && !v.over() {
			var err error
			if seen[f.version], err = v.digest(f.name); err != nil {
				v.refuse(f.name, err)
				continue
			}
		}
		contents[valid(f.name)] = seen[f.version]
		if f.plain {
			digests[valid(f.name)] = seen[f.version]
			v.room -= len(f.name) + entrySize
		}
	}
	v.known, v.out.Truncated = seen, v.direct >= digestsMax || v.out.GetUnfinished() != ""
	if v.out.GetUnfinished() == "" {
		v.out.Digests, v.out.Contents = digests, condensed(contents, v.room)
	}
}

// digest returns the beginning of the hash of a file. Of a large file, it hashes only the size and both ends,
// because reading whole images would compete with the log for the disk.
func (v *survey) digest(name string) (string, error) {
	f, _, err := reach(v.opt.Folder, name, v.secret)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	content := io.LimitReader(f.File, wholeFileMax)
	if size := f.opened.Size(); size > wholeFileMax {
		content = io.MultiReader(strings.NewReader(fmt.Sprint(size)), io.NewSectionReader(f.File, 0, sample),
			io.NewSectionReader(f.File, size-sample, sample))
	}
	if _, err := io.Copy(h, content); err != nil {
		return "", err
	}
	return hex.EncodeToString(h.Sum(nil)[:8]), nil
}

// entrySize is the size of an entry in a map of digests without its name, in bytes.
const entrySize = 24

// condensed replaces the entries of digests by those of their folders, until they fit into room bytes.
func condensed(digests map[string]string, room int) map[string]string {
	size := 0
	for name := range digests {
		size += len(name) + entrySize
	}
	if size <= room || len(digests) <= 1 {
		return digests
	}
	folders := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(digests)) {
		folder := path.Dir(strings.TrimSuffix(name, "/")) + "/"
		sum := sha256.Sum256([]byte(folders[folder] + name + digests[name]))
		folders[folder] = hex.EncodeToString(sum[:8])
	}
	return condensed(folders, room)
}
