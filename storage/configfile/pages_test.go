package configfile

import (
	"os"
	"strings"
	"testing"

	"port67/storage/config"
)

// The examples on the pages about network boot and relay agents are valid configurations.
func TestPages_Examples(t *testing.T) {
	var blocks []string
	for _, name := range []string{"netboot", "relays"} {
		page, err := os.ReadFile("../../docs/operations/" + name + ".md")
		if err != nil {
			t.Fatal(err)
		}
		blocks = append(blocks, strings.Split(string(page), "```yaml\n")[1:]...)
	}
	if len(blocks) < 8 {
		t.Errorf("got %d examples, want at least 8", len(blocks))
	}
	for _, b := range blocks {
		text, _, _ := strings.Cut(b, "```")
		if _, problems := config.Compile(decode(t, text)); len(problems) > 0 {
			t.Error(problems)
		}
	}
}
