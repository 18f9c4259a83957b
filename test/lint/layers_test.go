package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// layers gives the height of each top-level folder. A package imports only from its own top-level folder and
// from lower ones.
var layers = map[string]int{
	"docs":     0,
	"internal": 0,
	"proto":    0,
	"client":   1,
	"storage":  1,
	"cluster":  2,
	"server":   2,
	"ops":      3,
	"cmd":      4,
	"test":     5,
}

func TestLayers_ImportsPointDown(t *testing.T) {
	r := load(t)
	for _, from := range r.packages() {
		upper, _, _ := strings.Cut(from, "/")
		if _, known := layers[upper]; !known {
			t.Errorf("%s is in no layer", from)
		}
		for _, to := range ours(r.in(from)) {
			lower, _, _ := strings.Cut(to, "/")
			if upper != lower && layers[lower] >= layers[upper] {
				t.Errorf("%s imports %s, but %s is not below %s", from, to, lower, upper)
			}
		}
	}
}

func TestLayers_ConsoleHasNoCircles(t *testing.T) {
	files, _ := filepath.Glob("../../server/console/static/*.js")
	imports := map[string][]string{}
	for _, name := range files {
		src, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`from "\./(\w+\.js)"`).FindAllStringSubmatch(string(src), -1) {
			imports[filepath.Base(name)] = append(imports[filepath.Base(name)], m[1])
		}
	}
	if len(imports["main.js"]) == 0 {
		t.Fatal("main.js imports nothing: the pattern is probably broken")
	}
	var visit func(path ...string)
	visit = func(path ...string) {
		for _, next := range imports[path[len(path)-1]] {
			if slices.Contains(path, next) {
				t.Fatalf("a circle of imports: %s → %s", strings.Join(path, " → "), next)
			}
			visit(append(path, next)...)
		}
	}
	visit("main.js")
}
