package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"port67/internal/atomicfile"
)

// ReadFile reads one of the small files.
func (f *Folder) ReadFile(name string) ([]byte, error) {
	b, err := os.ReadFile(f.Path(name))
	if err != nil {
		return nil, fmt.Errorf("data folder: %w", err)
	}
	return b, nil
}

// WriteFile atomically writes one of the small files, readable only by the owner. The content is durable when
// WriteFile returns.
func (f *Folder) WriteFile(name string, content []byte) error {
	f.made(name)
	if err := atomicfile.Write(f.Path(name), content, atomicfile.Options{Concurrent: true}); err != nil {
		return fmt.Errorf("data folder: %s: %w", name, err)
	}
	return nil
}

// UpdateFile is WriteFile for a file that often changes only at its end. It overwrites the file if that is
// atomic, because replacing a file costs two commits of the file system's journal.
func (f *Folder) UpdateFile(name string, content []byte) error {
	old, err := f.ReadFile(name)
	if err != nil || !differsInLastSector(old, content) {
		return f.WriteFile(name, content)
	}
	file, err := os.OpenFile(f.Path(name), os.O_WRONLY, 0)
	if err == nil {
		err = writeSynced(file, content)
	}
	if err != nil {
		return fmt.Errorf("data folder: %w", err)
	}
	return nil
}

// differsInLastSector reports whether next can overwrite old so that a crash leaves one of them. A disk
// writes each sector whole or not at all.
func differsInLastSector(old, next []byte) bool {
	const sector = 512
	last := len(next) / sector * sector
	return len(old) == len(next) && slices.Equal(old[:last], next[:last])
}

// Remove removes one of the small files. A missing file is not an error.
func (f *Folder) Remove(name string) error {
	if err := os.Remove(f.Path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("data folder: %w", err)
	}
	return f.sync()
}

// Has reports whether the folder contains the named file.
func (f *Folder) Has(name string) bool {
	_, err := os.Stat(f.Path(name))
	return err == nil
}
