package disk

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/types"
	"go.etcd.io/bbolt"

	"port67/internal/atomicfile"
)

// buckets is the content of a small bbolt database, by bucket and key.
type buckets map[string]map[string][]byte

// errBolt means that a small bbolt database cannot be read.
var errBolt = fmt.Errorf("database: %w", ErrDamaged)

// readBolt reads a small database that may be damaged anywhere. It does not use bbolt, because the pages have
// no checksums and bbolt follows their references blindly: beyond the end of the file, or in a cycle until
// memory is exhausted.
func readBolt(path string) (buckets, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	r := &boltReader{file: b}
	root, ok := r.begin()
	if !ok {
		return nil, fmt.Errorf("%s: %w", path, errBolt)
	}
	all := buckets{}
	err = r.page(root, func(name string, value []byte, isBucket bool) error {
		if !isBucket || len(value) < 16 {
			return errBolt
		}
		values := map[string][]byte{}
		all[name] = values
		keep := func(key string, value []byte, _ bool) error {
			values[key] = value
			return nil
		}
		if at := binary.LittleEndian.Uint64(value); at != 0 {
			return r.page(at, keep)
		}
		return r.elements(value[16:], keep)
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return all, nil
}

// boltReader reads the pages of a database. All numbers are little-endian. A page begins with its number, its
// kind, its number of elements and its number of overflow pages.
type boltReader struct {
	file []byte
	size uint64 // page size
	read int    // pages read so far; more than the file has means a cycle
}

const (
	boltPageHead = 16
	boltBranch   = 1
	boltLeaf     = 2
	boltMagic    = 0xED0CDAED
)

// begin returns the number of the root page, from the newer of the two meta pages with a valid checksum.
func (r *boltReader) begin() (root uint64, ok bool) {
	newest := uint64(0)
	for _, at := range []int{0, 4 << 10, 8 << 10, 16 << 10, 64 << 10} { // The page size varies.
		if at+80 > len(r.file) {
			break
		}
		meta := r.file[at+boltPageHead : at+80]
		sum := fnv.New64a()
		_, _ = sum.Write(meta[:56])
		change := binary.LittleEndian.Uint64(meta[48:])
		if binary.LittleEndian.Uint32(meta) == boltMagic && sum.Sum64() == binary.LittleEndian.Uint64(meta[56:]) &&
			(!ok || change > newest) {
			r.size, root = uint64(binary.LittleEndian.Uint32(meta[8:])), binary.LittleEndian.Uint64(meta[16:])
			newest, ok = change, true
		}
	}
	return root, ok
}

// page calls yield for the elements below a page.
func (r *boltReader) page(number uint64, yield func(key string, value []byte, isBucket bool) error) error {
	from, all := number*r.size, uint64(len(r.file))
	if r.read++; number > all || from+r.size > all || uint64(r.read) > all/r.size {
		return errBolt
	}
	pages := 1 + uint64(binary.LittleEndian.Uint32(r.file[from+12:]))
	if binary.LittleEndian.Uint64(r.file[from:]) != number || from+pages*r.size > all {
		return errBolt
	}
	return r.elements(r.file[from:from+pages*r.size], yield)
}

// elements is like page, for a page that is already in memory.
func (r *boltReader) elements(b []byte, yield func(key string, value []byte, isBucket bool) error) error {
	if len(b) < boltPageHead {
		return errBolt
	}
	kind, count := binary.LittleEndian.Uint16(b[8:]), int(binary.LittleEndian.Uint16(b[10:]))
	if kind != boltLeaf && kind != boltBranch || boltPageHead*(1+count) > len(b) {
		return errBolt
	}
	for i := range count {
		e := b[boltPageHead*(1+i):]
		word := func(n int) uint64 { return uint64(binary.LittleEndian.Uint32(e[4*n:])) }
		if kind == boltBranch {
			if err := r.page(binary.LittleEndian.Uint64(e[8:]), yield); err != nil {
				return err
			}
			continue
		}
		key, value := word(1), word(1)+word(2)
		end := value + word(3)
		if word(0) > 1 || key < boltPageHead || end > uint64(len(e)) {
			return errBolt
		}
		if err := yield(string(e[key:value]), e[value:end], word(0) == 1); err != nil {
			return err
		}
	}
	return nil
}

// writeBolt atomically creates or replaces a small database.
func writeBolt(path string, all buckets) error {
	temp := path + ".new"
	if err := os.RemoveAll(temp); err != nil {
		return err
	}
	db, err := bbolt.Open(temp, 0o600, &bbolt.Options{NoSync: true})
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		for name, values := range all {
			b, err := tx.CreateBucket([]byte(name))
			if err != nil {
				return err
			}
			for k, v := range values {
				if err := b.Put([]byte(k), v); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err == nil {
		err = db.Sync()
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return err
	}
	if err := os.Rename(temp, path); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}

// readList returns the list of segments of the log in dir, or nil if the list is damaged, and the other
// values that the library stores in the same file. An intact file is rewritten, so that damage in unread
// pages does no harm later.
func readList(dir string) (list *types.PersistentState, kept map[string][]byte, err error) {
	path := filepath.Join(dir, metadb.FileName)
	if _, err := os.Stat(path); err != nil {
		return nil, nil, err
	}
	all, err := readBolt(path)
	if err != nil {
		return nil, nil, err
	}
	kept = all[metadb.StableBucket]
	list = &types.PersistentState{}
	if text, ok := all[metadb.MetaBucket][metadb.MetaKey]; ok {
		if err := json.Unmarshal(text, list); err != nil {
			return nil, kept, fmt.Errorf("%s: %w: %w", path, ErrDamaged, err)
		}
	}
	if all[metadb.MetaBucket] == nil || kept == nil {
		return nil, kept, fmt.Errorf("%s: %w", path, ErrDamaged)
	}
	return list, kept, writeBolt(path, all)
}
