package logcodec_test

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"port67/storage/config"
	"port67/storage/configfile"
)

// sequenceFolder holds the sequences, their saved results, and a README.md with the notation of both.
const sequenceFolder = "../testdata/sequences"

// sequence is a list of steps that is played once for each feature level.
type sequence struct {
	name    string
	steps   []step
	configs map[string]string         // YAML by name
	decoded map[string]*config.Config // the configurations that steps have used
	// fingerprint identifies the steps and the configurations, without comments and empty lines.
	fingerprint string
}

// step is one line of a sequence.
type step struct {
	place string   // file and line
	text  string   // as written
	words []string // with the definitions filled in
}

// paragraph is a line of a sequence with the indented lines that follow it.
type paragraph struct {
	step
	indented string
}

func readSequences(t *testing.T) (out []*sequence) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(sequenceFolder, "*.steps"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%d sequences, %v", len(files), err)
	}
	for _, file := range files {
		out = append(out, readSequence(t, file))
	}
	return out
}

func readSequence(t *testing.T, file string) *sequence {
	t.Helper()
	q := &sequence{
		name:    strings.TrimSuffix(filepath.Base(file), ".steps"),
		configs: map[string]string{},
		decoded: map[string]*config.Config{},
	}
	definitions := map[string][]string{}
	var content []byte
	for _, p := range readParagraphs(t, file) {
		words := strings.Fields(p.text + p.indented)
		content = fmt.Appendln(content, words)
		switch heading := strings.Fields(p.text); {
		case words[0] == "define" && len(words) > 2:
			definitions[words[1]] = expand(words[2:], definitions)
		case words[0] == "config" && len(heading) > 1:
			name := heading[1]
			for _, base := range heading[2:] {
				if q.configs[base] == "" {
					t.Fatalf("%s: there is no configuration %s", p.place, base)
				}
				q.configs[name] += q.configs[base]
			}
			q.configs[name] += p.indented
		default:
			q.steps = append(q.steps, step{p.place, strings.Join(words, " "), expand(words, definitions)})
		}
	}
	q.fingerprint = fmt.Sprintf("%.8x", sha256.Sum256(content))
	return q
}

func readParagraphs(t *testing.T, file string) (out []paragraph) {
	t.Helper()
	for i, line := range strings.Split(string(read(t, file)), "\n") {
		switch trimmed := strings.TrimSpace(line); {
		case trimmed == "" || strings.HasPrefix(trimmed, "#"):
		case strings.HasPrefix(line, " ") && len(out) > 0:
			out[len(out)-1].indented += line + "\n"
		default:
			out = append(out, paragraph{step: step{place: fmt.Sprintf("%s:%d", file, i+1), text: line}})
		}
	}
	return out
}

// expand replaces the defined words, except the name of a configuration.
func expand(words []string, definitions map[string][]string) (out []string) {
	for i, word := range words {
		namesConfig := i > 0 && words[i-1] == "SetConfig"
		if meaning, ok := definitions[word]; ok && !namesConfig {
			out = append(out, meaning...)
		} else {
			out = append(out, word)
		}
	}
	return out
}

// config returns a configuration of q. The caller must not modify it.
func (q *sequence) config(name string) (*config.Config, error) {
	if q.decoded[name] == nil {
		c, problems := configfile.Decode(name, []byte(q.configs[name]))
		if c == nil {
			return nil, fmt.Errorf("%v", problems)
		}
		q.decoded[name] = c
	}
	return q.decoded[name], nil
}
