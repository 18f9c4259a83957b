package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestOf(t *testing.T) {
	for _, tt := range []struct {
		args       string
		want, lack string
	}{
		{"--version", "tool 1.2.3\n", "Usage"},
		{"-v", "tool 1.2.3\n", "Usage"},
		{"--help", "Usage:\n  tool [command]\n", "\n  tool [flags]"},
		{"noun --help", "Usage:\n  tool noun [command]\n", "\n  tool noun [flags]"},
		{"noun verb --help", "Usage:\n  tool noun verb [flags]\n", "[command]"},
		{"", "ran", "Usage"},
	} {
		run := func(c *cobra.Command, _ []string) error { c.Println("ran"); return nil }
		root, noun := &cobra.Command{Use: "tool", RunE: run}, &cobra.Command{Use: "noun", RunE: run}
		noun.AddCommand(&cobra.Command{Use: "verb", RunE: run})
		root.AddCommand(noun)
		SetUsage(root, "1.2.3")
		var out bytes.Buffer
		root.SetOut(&out)
		root.SetErr(&out)
		root.SetArgs(strings.Fields(tt.args))
		if err := root.Execute(); err != nil || !strings.Contains(out.String(), tt.want) || strings.Contains(out.String(), tt.lack) {
			t.Errorf("%s: %v\n%s\nwant %q, not %q", tt.args, err, out.String(), tt.want, tt.lack)
		}
	}
}
