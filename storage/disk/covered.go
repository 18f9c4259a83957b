package disk

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

// metaSum is the file with a checksum of a snapshot's metadata, for which the library has no checksum.
const metaSum = "meta.sum"

// snapshotCoverage identifies the newest readable snapshot, and the log position that it covers.
type snapshotCoverage struct {
	id          string
	index, term uint64
	damaged     []string // snapshots that cannot be read, newest first
}

// snapshotMeta is the metadata that the library writes to meta.json.
type snapshotMeta struct {
	raft.SnapshotMeta
	CRC []byte
}

// covered returns the newest readable snapshot. The check is needed because the library trusts meta.json,
// even if the file claims a higher index than the snapshot has.
func (f *Folder) covered() (out snapshotCoverage, err error) {
	entries, err := os.ReadDir(f.Path(snapshotsDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return out, err
	}
	var metas []snapshotMeta
	for _, e := range entries {
		meta := snapshotMeta{SnapshotMeta: raft.SnapshotMeta{ID: e.Name()}}
		if _, err := fmt.Sscanf(e.Name(), "%d-%d-", &meta.Term, &meta.Index); err == nil && e.IsDir() &&
			!strings.HasSuffix(e.Name(), ".tmp") {
			metas = append(metas, meta)
		}
	}
	slices.SortFunc(metas, func(a, b snapshotMeta) int {
		return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index), cmp.Compare(b.ID, a.ID))
	})
	for _, named := range metas {
		meta, ok := f.readMeta(named)
		if ok && out.index == 0 {
			ok = f.stateIntact(meta)
		}
		switch {
		case !ok:
			out.damaged = append(out.damaged, named.ID)
		case out.index == 0:
			out.id, out.index, out.term = meta.ID, meta.Index, meta.Term
		}
	}
	return out, nil
}

// readMeta reads the metadata of the named snapshot. ok is false if the metadata is damaged.
func (f *Folder) readMeta(named snapshotMeta) (meta snapshotMeta, ok bool) {
	dir := f.Path(snapshotsDir + "/" + named.ID)
	text, err := os.ReadFile(filepath.Join(dir, "meta.json"))
	if err != nil || json.Unmarshal(text, &meta) != nil {
		return meta, false
	}
	sum, err := os.ReadFile(filepath.Join(dir, metaSum)) // Snapshots of earlier releases have none.
	if err == nil && string(sum) != sumText(text) {
		return meta, false
	}
	return meta, meta.ID == named.ID && meta.Index == named.Index && meta.Term == named.Term
}

// stateIntact reports whether the state file of a snapshot matches its checksum.
func (f *Folder) stateIntact(meta snapshotMeta) bool {
	file, err := os.Open(f.Path(snapshotsDir + "/" + meta.ID + "/state.bin"))
	if err != nil {
		return false
	}
	defer file.Close()
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	_, err = io.Copy(sum, file)
	return err == nil && bytes.Equal(sum.Sum(nil), meta.CRC)
}

func sumText(b []byte) string {
	return fmt.Sprintf("%016x\n", crc64.Checksum(b, crc64.MakeTable(crc64.ECMA)))
}

// sumMeta writes the checksum of a new snapshot's metadata.
func (f *Folder) sumMeta(id string) error {
	dir := f.Path(snapshotsDir + "/" + id)
	text, err := os.ReadFile(filepath.Join(dir, "meta.json"))
	if err != nil {
		return err
	}
	file, err := os.OpenFile(filepath.Join(dir, metaSum), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return writeSynced(file, []byte(sumText(text)))
}
