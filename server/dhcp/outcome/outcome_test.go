package outcome

import (
	"flag"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "regenerate docs/outcomes.md")

func TestOutcomes_EachHasAWordAndAnEntry(t *testing.T) {
	seen := map[string]bool{}
	for _, o := range All() {
		e := outcomes[o]
		if e.word == "" || e.is == "" || o.Remedy() == "" {
			t.Errorf("outcome %d: entry %+v is not complete", o, e)
		}
		if seen[e.word] {
			t.Errorf("outcome %s is listed twice", e.word)
		}
		seen[e.word] = true
		if strings.Trim(e.word, "abcdefghijklmnopqrstuvwxyz_") != "" {
			t.Errorf("outcome %q is not in snake case", e.word)
		}
	}
	if Outcome(0).String() != "outcome_0" || Outcome(255).String() != "outcome_255" {
		t.Error("an undefined outcome has a keyword")
	}
}

// Programs that import this package may have stored the values.
func TestOutcomes_KeepTheirValues(t *testing.T) {
	if AddressesInUse != 25 || Panicked != 68 || len(All()) != len(outcomes)-1 {
		t.Errorf("got %d and %d, want 25 and 68; All has %d outcomes", AddressesInUse, Panicked, len(All()))
	}
}

func TestOutcomes_Document(t *testing.T) {
	const path = "../../../docs/outcomes.md"
	if *update {
		if err := os.WriteFile(path, []byte(Document()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(path)
	if err != nil || string(b) != Document() {
		t.Errorf("%s is out of date (%v): run go test ./server/dhcp/outcome -run Document -update", path, err)
	}
}
