package storage

import (
	"fmt"
	"strings"
	"testing"

	"port67/internal/feature"
)

func (w *world) write(author, source string) uint64 {
	w.t.Helper()
	return w.must(SetConfig{Expected: w.s.revision, Config: office(), Source: source, Author: author}).Revision
}

func (w *world) editOften(n int) {
	w.t.Helper()
	for range n {
		w.write("ada", fmt.Sprint("# after ", w.s.revision))
	}
}

func (w *world) wantLastFile(want LastFile) {
	w.t.Helper()
	if got, _ := w.view().Part("").LastFile(want.Author); got.Revision != want.Revision || got.Edited != want.Edited {
		w.t.Fatalf("got the last file %+v, want %+v", got, want)
	}
}

func TestLastFile_OutlivesTheHistory(t *testing.T) {
	w := newWorld(t, office())
	file := w.write("job", FileMark+"# one")
	w.must(NoteFile{Author: "twin", Revision: file})
	w.write("guard", FileMark+"# one") // A repeat is neither a file nor an edit.
	edit := w.write("twin", "# edited")
	w.editOften(40)
	w.s = w.s.clone()
	if w.s == nil {
		t.Fatal("the snapshot cannot be restored")
	}
	w.wantLastFile(LastFile{Author: "job", Revision: file})
	w.wantLastFile(LastFile{Author: "twin", Revision: file, Edited: edit})
	w.wantLastFile(LastFile{Author: "guard"})
	if got := w.view().Part("").DroppedFiles(); len(got) != 1 || got[0].Source != FileMark+"# one" {
		t.Errorf("got %v, want the text once", got)
	}
	w.want(WrongRevision, NoteFile{Author: "late", Revision: edit})

	next := w.write("job", FileMark+"# two")
	w.must(NoteFile{Author: "twin", Revision: next})
	w.must(NoteFile{Author: "twin", Revision: next - 1})
	w.wantLastFile(LastFile{Author: "twin", Revision: next})
	if got := w.view().Part("").DroppedFiles(); len(got) != 0 {
		t.Errorf("got %v, want no text that no account needs", got)
	}
}

func TestLastFile_MemoryIsBounded(t *testing.T) {
	w := newWorld(t, office())
	for n := range lastFilesKept + 1 {
		w.must(NoteFile{Author: fmt.Sprint("job", n), Revision: w.s.revision})
	}
	w.wantLastFile(LastFile{Author: "job0"})
	w.wantLastFile(LastFile{Author: "job1", Revision: w.s.revision})

	w = newWorld(t, office())
	large := FileMark + strings.Repeat(" ", lastFileTextsMax/2)
	w.write("older", large+"1")
	newer := w.write("newer", large+"2")
	untrimmed := w.s.main.history
	w.s.main.history = nil // Hashing both texts for 32 further revisions would take seconds.
	w.s.main.trimLastFiles(untrimmed)
	w.wantLastFile(LastFile{Author: "older"})
	w.wantLastFile(LastFile{Author: "newer", Revision: newer})
}

func TestLastFile_BeginsWithTheActiveFile(t *testing.T) {
	w := newWorldAt(t, feature.LastFiles-1, office())
	w.write("earlier", FileMark+"# one")
	active := w.write("job", FileMark+"# two")
	w.write("guard", FileMark+"# two")
	w.want(WrongLevel, NoteFile{Author: "job", Revision: active})
	w.wantLastFile(LastFile{Author: "job"})
	for _, n := range w.view().Nodes() {
		n.Level = feature.LastFiles
		w.must(PutNode{Node: n})
	}
	w.must(SetLevel{Level: feature.LastFiles})
	w.wantLastFile(LastFile{Author: "job", Revision: active})
	w.wantLastFile(LastFile{Author: "earlier"})
	w.wantLastFile(LastFile{Author: "guard"})
}
