package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"strings"
	"sync"
)

// journalFile has the results of make verify, one entry per line.
const journalFile = "build/verify.jsonl"

// entry is a line of the journal.
type entry struct {
	Commit string `json:"commit"`
	Part   string `json:"part"`
	Name   string `json:"name"`
	Result string `json:"result"`           // the word of the output: ok, FAIL or skip
	Reason string `json:"reason,omitempty"` // why a test was skipped
}

// resultID names a result. The part belongs to the name, because the parts unit and race run the same tests.
type resultID struct{ part, name string }

// journal records each result on disk as soon as its test has ended, so that a later run can continue even
// after a power cut. A test without an entry has not run.
type journal struct {
	commit  string              // of this run
	earlier map[resultID]result // the passed and skipped results of the runs that this run continues
	// hostChanged is set if one of those runs has changed files of the machine.
	hostChanged bool

	mu   sync.Mutex
	file *os.File
	err  error // the first error of a write
}

// openJournal opens the journal for a run at a commit. It deletes the earlier results unless again is set.
func openJournal(path, commit string, again bool) (*journal, error) {
	j := &journal{commit: commit}
	flags := os.O_WRONLY | os.O_CREATE | os.O_TRUNC
	var text []byte
	var err error
	if again {
		flags = os.O_WRONLY | os.O_CREATE | os.O_APPEND
		text, err = os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	j.parse(text)
	j.file, err = os.OpenFile(path, flags, 0o644)
	if err != nil {
		return nil, err
	}
	if len(text) > 0 && !bytes.HasSuffix(text, []byte("\n")) {
		j.write([]byte("\n")) // A power cut has torn the last line.
	}
	return j, nil
}

// parse reads the results that need no further run. It ignores damaged lines.
func (j *journal) parse(text []byte) {
	j.earlier = map[resultID]result{}
	for line := range bytes.Lines(text) {
		var e entry
		if json.Unmarshal(line, &e) != nil {
			continue
		}
		s, keep := map[string]status{"ok": passed, "skip": skipped}[e.Result]
		if keep {
			j.earlier[resultID{e.Part, e.Name}] = result{
				name:   e.Name,
				status: s,
				output: e.Reason,
				commit: e.Commit,
				kept:   true,
			}
			continue
		}
		j.hostChanged = j.hostChanged || e.Part == hostPart
		// If a package fails outside of its tests, any of them may be the cause, so all of them run again.
		maps.DeleteFunc(j.earlier, func(id resultID, _ result) bool {
			return id.part == e.Part && (id.name == e.Name || strings.HasPrefix(id.name, e.Name+" "))
		})
	}
}

func (j *journal) write(line []byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	_, err := j.file.Write(line)
	j.err = cmp.Or(j.err, err, j.file.Sync())
}

// close returns an error if a result may be missing in the file.
func (j *journal) close() error { return errors.Join(j.err, j.file.Close()) }

// recorder is the access of one part to the journal. It travels in the context of the part, so that every
// part that calls go test records single tests. Outside of make verify, it has no journal.
type recorder struct {
	journal *journal
	part    string
}

type recorderKey struct{}

func withRecorder(ctx context.Context, r recorder) context.Context {
	return context.WithValue(ctx, recorderKey{}, r)
}

func recorderOf(ctx context.Context) recorder {
	r, _ := ctx.Value(recorderKey{}).(recorder)
	return r
}

// continues reports whether an earlier run has left results.
func (r recorder) continues() bool { return r.journal != nil && len(r.journal.earlier) > 0 }

// earlier returns the result of a test that an earlier run has passed or skipped.
func (r recorder) earlier(name string) (result, bool) {
	if r.journal == nil {
		return result{}, false
	}
	res, found := r.journal.earlier[resultID{r.part, name}]
	return res, found
}

// interruption is the reason for skipping a test that has not begun or not ended.
const interruption = "the run was interrupted"

func (r result) interrupted() bool { return r.output == interruption }

// settle makes a result final, and writes it to the journal. After an interruption, the signal may have
// decided the result, so the test counts as not run. A result that is already final stays unchanged.
func settle(ctx context.Context, res result) result {
	if res.settled || res.kept {
		return res
	}
	res.settled = true
	if ctx.Err() != nil {
		res.status = skipped
		res.output = interruption
		return res
	}
	r := recorderOf(ctx)
	if r.journal == nil {
		return res
	}
	e := entry{
		Commit: r.journal.commit,
		Part:   r.part,
		Name:   res.name,
		Result: count([]result{res}).word(),
	}
	if res.status == skipped {
		e.Reason = res.output
	}
	line, _ := json.Marshal(e) // An entry has only strings.
	r.journal.write(append(line, '\n'))
	return res
}

const (
	dirtyMark     = "-dirty"  // follows a commit if the tree has changed or new files
	unknownCommit = "unknown" // stands for the commit if git cannot read the tree, as in a source archive
)

// currentCommit returns the commit of the source tree in a folder.
func currentCommit(dir string) string {
	git := func(args ...string) ([]byte, error) {
		// Root runs in a clone of another user, and must not become the owner of its index.
		flags := []string{"-c", "safe.directory=*", "--no-optional-locks", "-C", dir}
		return exec.Command("git", append(flags, args...)...).Output()
	}
	head, err := git("rev-parse", "--short=12", "HEAD")
	if err != nil {
		return unknownCommit
	}
	changes, err := git("status", "--porcelain", "--untracked-files=normal")
	commit := strings.TrimSpace(string(head))
	if err != nil || len(changes) > 0 {
		return commit + dirtyMark
	}
	return commit
}
