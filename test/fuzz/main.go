// Command inputs runs the repository's fuzz targets on mutations of the inputs that fuzzing has found. The
// same seed gives the same mutations. Unlike fuzzing, the command needs no instrumented build, so it is
// quick.
//
// main.go finds and runs the targets. input.go reads, mutates and writes an input.
//
// This package is test machinery.
package main

import (
	"cmp"
	"crypto/sha256"
	"flag"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

func main() {
	seed := flag.Uint64("seed", 1, "seed of the mutations")
	count := flag.Int("count", 300, "number of inputs per target")
	corpora := flag.String("corpora", "", "`folder` with the corpus of go test -fuzz: PACKAGE/TARGET/NAME")
	flag.Parse()
	if err := run(*corpora, *seed, *count); err != nil {
		fmt.Fprintln(os.Stderr, "inputs:", err)
		os.Exit(1)
	}
}

// prefix is the prefix of the generated file names. go test uses the files in testdata/fuzz as inputs.
const prefix = "changed-"

var (
	target = regexp.MustCompile(`(?m)^func (Fuzz\w*)\(`)
	// told matches the subtest name that go test gives to a generated input.
	told = regexp.MustCompile(`Fuzz\w*/` + prefix + `[0-9a-f]+`)
)

// generatedFiles maps the names of subtests to the generated files.
type generatedFiles map[string]string

// remove removes the generated files, and any folders that become empty.
func (m generatedFiles) remove() {
	for _, file := range m {
		_ = os.Remove(file)
	}
	for _, file := range m {
		_ = os.Remove(filepath.Dir(file))
		_ = os.Remove(filepath.Dir(filepath.Dir(file)))
	}
}

// run generates the inputs, tests all packages that have targets, and removes the inputs that did not fail.
func run(corpora string, seed uint64, count int) error {
	targets, err := find()
	if err != nil {
		return err
	}
	files := generatedFiles{}
	defer files.remove()
	args := []string{"test", "-vet=off", "-count", "1", "-timeout", "10m", "-run", "^Fuzz"}
	for _, dir := range slices.Sorted(maps.Keys(targets)) {
		args = append(args, "./"+dir)
		for _, name := range targets[dir] {
			folder := filepath.Join(dir, "testdata/fuzz", name)
			known, err := inputs(filepath.Join(corpora, dir, name), folder)
			if err != nil {
				return err
			}
			r := rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(dir+name)))))
			if err := files.write(folder, known, r, count); err != nil {
				return err
			}
		}
	}
	out, err := exec.Command(cmp.Or(os.Getenv("GO"), "go"), args...).CombinedOutput()
	fmt.Print(string(out))
	if err == nil {
		return nil
	}
	for _, name := range told.FindAllString(string(out), -1) {
		if file, ok := files[name]; ok {
			dir := filepath.Join(file, "../../../..")
			fmt.Printf("input:  %s\nreplay: go test ./%s -run '^%s$'\n", file, dir, name)
			delete(files, name)
		}
	}
	return fmt.Errorf("go test: %w", err)
}

// find returns the fuzz targets of the module, by the folder of their package.
func find() (map[string][]string, error) {
	found := map[string][]string{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && path != "." {
			if _, err := os.Stat(filepath.Join(path, "go.mod")); err == nil || strings.HasPrefix(d.Name(), ".") {
				return filepath.SkipDir
			}
		}
		if !strings.HasSuffix(path, "_test.go") {
			return nil
		}
		src, err := os.ReadFile(path)
		for _, m := range target.FindAllSubmatch(src, -1) {
			found[filepath.Dir(path)] = append(found[filepath.Dir(path)], string(m[1]))
		}
		return err
	})
	return found, err
}

// inputs reads the inputs of a target from the folders.
func inputs(folders ...string) (known []input, err error) {
	for _, folder := range folders {
		files, err := filepath.Glob(filepath.Join(folder, "*"))
		if err != nil {
			return nil, err
		}
		for _, f := range files {
			if strings.HasPrefix(filepath.Base(f), prefix) {
				continue
			}
			text, err := os.ReadFile(f)
			if err != nil {
				return nil, err
			}
			in, err := read(string(text))
			if err != nil {
				return nil, fmt.Errorf("%s: %w", f, err)
			}
			known = append(known, in)
		}
	}
	if len(known) == 0 {
		return nil, fmt.Errorf("no input in %s: make fuzz finds some, make corpora keeps them", folders[0])
	}
	return known, nil
}

// write writes count mutations of the known inputs to the folder dir.
func (m generatedFiles) write(dir string, known []input, r *rand.Rand, count int) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for range count {
		text := change(r, known).String()
		name := fmt.Sprintf("%s%x", prefix, sha256.Sum256([]byte(dir+text)))[:len(prefix)+16]
		m[filepath.Base(dir)+"/"+name] = filepath.Join(dir, name)
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
