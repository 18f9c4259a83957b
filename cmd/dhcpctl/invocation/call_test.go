package invocation

import (
	"errors"
	"slices"
	"testing"
)

func TestPages(t *testing.T) {
	var asked []string
	err := Pages(func(token string) (string, error) {
		asked = append(asked, token)
		return map[string]string{"": "b", "b": "c"}[token], nil
	})
	if want := []string{"", "b", "c"}; err != nil || !slices.Equal(asked, want) {
		t.Errorf("asked for pages %q, %v; want %q", asked, err, want)
	}
	broken := errors.New("broken")
	if err := Pages(func(string) (string, error) { return "b", broken }); !errors.Is(err, broken) {
		t.Errorf("an error on the first page: %v", err)
	}
}
