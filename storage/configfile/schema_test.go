package configfile_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"

	"port67/storage/configfile"
)

// validator returns a function that checks a text as an editor would.
func validator(t *testing.T) func(text string) error {
	t.Helper()
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(configfile.Schema()))
	if err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	if err := c.AddResource("schema.json", document); err != nil {
		t.Fatal(err)
	}
	compiled, err := c.Compile("schema.json")
	if err != nil {
		t.Fatal(err)
	}
	return func(text string) error {
		var value any
		if err := yaml.Unmarshal([]byte(text), &value); err != nil {
			t.Fatal(err)
		}
		return compiled.Validate(asJSON(value))
	}
}

// asJSON converts the keys and the times of a YAML value to strings, as YAML 1.2 and JSON have them.
func asJSON(value any) any {
	switch v := value.(type) {
	case time.Time:
		return v.String()
	case []any:
		for i := range v {
			v[i] = asJSON(v[i])
		}
	case map[string]any:
		for key := range v {
			v[key] = asJSON(v[key])
		}
	case map[any]any:
		out := map[string]any{}
		for key := range v {
			out[fmt.Sprint(key)] = asJSON(v[key])
		}
		return out
	}
	return value
}

// The reference file has every key. The other texts are the examples of the manual.
func TestJSON_AcceptsValidFiles(t *testing.T) {
	reference, err := os.ReadFile("../../storage/configfile/reference.yaml")
	if err != nil {
		t.Fatal(err)
	}
	texts := []string{string(reference), "renewals: LOCAL\nauthoritative: Yes"}
	pages, _ := filepath.Glob("../../docs/operations/*.md") // The pattern is valid.
	for _, name := range pages {
		page, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range strings.Split(string(page), "```yaml\n")[1:] {
			text, _, _ := strings.Cut(block, "```")
			if _, problems := configfile.Decode(name, []byte(text)); len(problems) == 0 {
				texts = append(texts, text)
			}
		}
	}
	if len(texts) < 20 {
		t.Errorf("%d texts, want at least 20", len(texts))
	}
	validate := validator(t)
	for _, text := range texts {
		if err := validate(text); err != nil {
			t.Errorf("%v\n%.500s", err, text)
		}
	}
}

func TestJSON_RefusesMistakes(t *testing.T) {
	validate := validator(t)
	for _, text := range []string{
		"subnet: []", "lease: [8h]", "lease: {defualt: 8h}", "subnets: {prefix: 10.0.0.0/24}", "renewals: remote",
		"subnets: [{prefix: 10.0.0.0/24, pools: [{rnage: 10.0.0.0/25}]}]", "authoritative: maybe",
		"subnets: [{prefix: 10.0.0.0/24, reservations: [{mac: '02:67:00:00:00:01'}]}]",
	} {
		if validate(text) == nil {
			t.Errorf("%s: accepted", text)
		}
	}
}
