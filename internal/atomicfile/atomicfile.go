// Package atomicfile replaces files, so that readers see either the old content or the new.
//
// This package is a shell.
package atomicfile

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// TempSuffix follows the name of a file in the name of its temporary file.
const TempSuffix = ".new"

// Options changes how a file is replaced. With the zero value, only the owner can read the new file, and the
// file survives a power cut.
type Options struct {
	// Mode is the mode of the new file, before the umask. It is 0600 by default and with Concurrent.
	Mode fs.FileMode
	// Concurrent allows several writers at once, by giving each a temporary file with a random name. Otherwise
	// the name is fixed, so that the next writer reuses the file that a crash has left.
	Concurrent bool
	// NoSync does not wait for the disk, so a power cut can leave the file empty or incomplete.
	NoSync bool
}

// Write replaces the file at path with content.
func Write(path string, content []byte, o Options) error {
	return Replace(path, o, func(f *os.File) error {
		_, err := f.Write(content)
		return err
	})
}

// Replace replaces the file at path with the content that write puts into a temporary file. After an error,
// the old file is unchanged, unless only the sync of the folder has failed.
func Replace(path string, o Options, write func(*os.File) error) error {
	temp, err := o.create(path)
	if err != nil {
		return err
	}
	err = write(temp)
	if err == nil && !o.NoSync {
		err = temp.Sync()
	}
	err = errors.Join(err, temp.Close())
	if err == nil {
		err = os.Rename(temp.Name(), path)
	}
	if err != nil {
		_ = os.Remove(temp.Name()) // Only the first error is reported.
		return err
	}
	if o.NoSync {
		return nil
	}
	return SyncDir(filepath.Dir(path))
}

func (o Options) create(path string) (*os.File, error) {
	if o.Concurrent {
		return os.CreateTemp(filepath.Dir(path), filepath.Base(path)+TempSuffix+"-*")
	}
	return os.OpenFile(path+TempSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, cmp.Or(o.Mode, 0o600))
}

// SyncDir makes the names in a folder durable. It does nothing on Windows, which cannot sync a folder.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	folder, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer folder.Close()
	return folder.Sync()
}
