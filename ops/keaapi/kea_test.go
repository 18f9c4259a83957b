package keaapi_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
)

// recorded is a command with the answer of Kea 2.2. Kea had the subnets, subnet IDs, reservations and leases
// of the sample cluster.
type recorded struct {
	service, command, arguments string
	answer                      answer
}

// recording reads testdata/kea-2.2.txt: a line with ### and the command, and one with the answer.
func recording(t *testing.T) (out []recorded) {
	t.Helper()
	text, err := os.ReadFile("testdata/kea-2.2.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range strings.Split(string(text), "### ")[1:] {
		asked, said, _ := strings.Cut(part, "\n")
		words := strings.SplitN(asked, " ", 3)
		var answers []answer
		if err := json.Unmarshal([]byte(said), &answers); err != nil || len(answers) != 1 {
			t.Fatalf("%s: %v, %d answers", asked, err, len(answers))
		}
		r := recorded{service: words[0], command: words[1], answer: answers[0]}
		if len(words) == 3 {
			r.arguments = words[2]
		}
		out = append(out, r)
	}
	return out
}

// volatile lists the values of which only the type has to match: times, process information, values that were
// set up differently (lease_cmds does not add its leases to the cumulative count), and pools, which Kea
// writes as prefixes if it can.
var volatile = map[string]bool{
	"cltt": true, "valid-lft": true, "preferred-lft": true, "timestamp": true, "pid": true, "uptime": true,
	"reload": true, "extended": true, "rows": true, "interfaces": true, "hooks-libraries": true, "pool": true,
	"t2-percent": true,
}

// differences compares one of our values with Kea's. It must have the same type and, unless it is volatile,
// the same value. If some is true, keys of Kea's may be missing from ours.
func differences(at string, kea, ours any, some bool) (out []string) {
	if k, o := fmt.Sprintf("%T", kea), fmt.Sprintf("%T", ours); k != o {
		return []string{fmt.Sprintf("%s: got %s %v, want %s %v", at, o, ours, k, kea)}
	}
	switch k := kea.(type) {
	case map[string]any:
		o := ours.(map[string]any)
		for name, v := range o {
			// Later releases of Kea number the pools and have statistics for each.
			later := name == "pool-id" || strings.Contains(name, "pool[")
			if _, known := k[name]; !known && !later {
				out = append(out, fmt.Sprintf("%s.%s: got %v, Kea has no such field", at, name, v))
			}
		}
		for name, v := range k {
			own, there := o[name]
			if !there && !some {
				out = append(out, fmt.Sprintf("%s.%s: missing, Kea has %v", at, name, v))
			}
			if there && !(volatile[name] && fmt.Sprintf("%T", v) == fmt.Sprintf("%T", own)) {
				out = append(out, differences(at+"."+name, v, own, some)...)
			}
		}
	case []any:
		o := ours.([]any)
		if len(o) != len(k) {
			return []string{fmt.Sprintf("%s: got %v, want %v", at, ours, kea)}
		}
		for i := range k {
			out = append(out, differences(fmt.Sprintf("%s[%d]", at, i), k[i], o[i], some)...)
		}
	default:
		if kea != ours {
			out = append(out, fmt.Sprintf("%s: got %v, want %v", at, ours, kea))
		}
	}
	return out
}

// The answers match the recorded answers of Kea.
func TestKea_Answers(t *testing.T) {
	n := serve(t)
	for _, r := range recording(t) {
		got := n.ask(t, r.service, r.command, r.arguments)
		at := strings.TrimSpace(r.service + " " + r.command + " " + r.arguments)
		if got.Result != r.answer.Result || got.Text != r.answer.Text {
			t.Errorf("%s: got %d %q, want %d %q", at, got.Result, got.Text, r.answer.Result, r.answer.Text)
		}
		if r.command == "statistic-get-all" {
			latest(r.answer.Arguments)
			latest(got.Arguments)
		}
		some := r.command == "config-get" || r.command == "statistic-get-all"
		for _, text := range differences(at, r.answer.Arguments, got.Arguments, some) {
			t.Error(text)
		}
	}
}

// latest reduces each statistic to its latest sample, without the value and with only the length of the time.
func latest(figures any) {
	for name, samples := range figures.(map[string]any) {
		sample := samples.([]any)[0].([]any)
		_, isNumber := sample[0].(float64)
		figures.(map[string]any)[name] = []any{isNumber, float64(len(sample[1].(string)))}
	}
}
