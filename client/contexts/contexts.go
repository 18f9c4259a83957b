// Package contexts reads and writes the connections to clusters that a user has saved with dhcpctl context.
// They are stored in $XDG_CONFIG_HOME/port67/contexts.yaml, by default under ~/.config, and on Windows
// under %AppData%.
//
// This package is a shell.
package contexts

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/goccy/go-yaml"

	"port67/internal/atomicfile"
	"port67/internal/readtext"
	"port67/internal/textfile"
)

// Local is the name of the built-in context, which uses the socket of the local node.
const Local = "local"

// ErrNoHome is returned if the user has no configuration folder in which to store contexts.
var ErrNoHome = errors.New("contexts: neither XDG_CONFIG_HOME nor HOME is set: set one of them")

// Context is a named set of connection settings for a cluster.
type Context struct {
	Name    string   `yaml:"name"`
	Servers []string `yaml:"servers,omitempty"`
	CA      string   `yaml:"ca,omitempty"`
	Cert    string   `yaml:"cert,omitempty"`
	Key     string   `yaml:"key,omitempty"`
	Token   string   `yaml:"token-file,omitempty"`
	Socket  string   `yaml:"socket,omitempty"`
}

// File holds all saved contexts of a user.
type File struct {
	// Current is the default context. If it is empty, the local socket is used.
	Current  string    `yaml:"current,omitempty"`
	Contexts []Context `yaml:"contexts,omitempty"`
}

// path returns the path of port67/contexts.yaml in the user's configuration folder.
func path(getenv func(string) string) (string, error) {
	dir := getenv("XDG_CONFIG_HOME")
	if dir == "" && runtime.GOOS == "windows" {
		dir = getenv("AppData")
	}
	if dir == "" {
		home := getenv("HOME")
		if home == "" {
			return "", ErrNoHome
		}
		dir = filepath.Join(home, ".config")
	}
	return filepath.Join(dir, "port67", "contexts.yaml"), nil
}

// Read reads the saved contexts. A missing file yields no contexts and no error.
func Read(getenv func(string) string) (File, error) {
	var f File
	path, err := path(getenv)
	if err != nil {
		return f, err
	}
	b, err := readtext.Bytes(path, readtext.Small)
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err != nil {
		return f, fmt.Errorf("contexts: %w", err)
	}
	source, err := textfile.Decode(b)
	if err != nil {
		return f, fmt.Errorf("contexts: %s: %w", path, err)
	}
	if err := yaml.UnmarshalWithOptions([]byte(source), &f, yaml.Strict()); err != nil {
		return f, fmt.Errorf("contexts: %s: %s\ncorrect the file, or remove it and add the contexts again", path,
			yaml.FormatError(err, false, true))
	}
	return f, nil
}

// Write saves the contexts atomically, in a file that only the user can read.
func (f *File) Write(getenv func(string) string) error {
	path, err := path(getenv)
	if err != nil {
		return err
	}
	text, err := yaml.Marshal(f)
	if err != nil {
		return fmt.Errorf("contexts: %w", err)
	}
	return WritePrivate(path, text)
}

// Folder returns the folder that has the saved contexts, and the files that dhcpctl login has written.
func Folder(getenv func(string) string) (string, error) {
	path, err := path(getenv)
	if err != nil {
		return "", err
	}
	return filepath.Abs(filepath.Dir(path))
}

// WritePrivate replaces a file atomically with a file that only the user can read.
func WritePrivate(path string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("contexts: %w", err)
	}
	if err := atomicfile.Write(path, text, atomicfile.Options{Concurrent: true, NoSync: true}); err != nil {
		return fmt.Errorf("contexts: %w", err)
	}
	return nil
}

// Find returns the index of the named context, or -1 if there is none.
func (f *File) Find(name string) int {
	return slices.IndexFunc(f.Contexts, func(s Context) bool { return s.Name == name })
}

// Names returns the names of all contexts, the local one included.
func (f *File) Names() []string {
	names := []string{Local}
	for _, s := range f.Contexts {
		names = append(names, s.Name)
	}
	return names
}
