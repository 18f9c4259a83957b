package configs

import (
	"reflect"
	"strings"
	"testing"

	"port67/server/dhcp/classify"
	"port67/storage/configfile"
)

func TestAcceptAfter_FindsTheProblemsOfAccept(t *testing.T) {
	const text = `
option-definitions: [{name: rack, code: 224, type: text}]
classes:
  - {name: first, test: "pkt.has('rack')"}
  - {name: second, test: "member('first')"}
  - {name: third, test: "pkt.hops == 1"}
`
	old, problems := configfile.Decode("dhcp.yaml", []byte(text), classify.Accept)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	for _, edit := range [][2]string{{"name: rack", "name: row"}, {"name: first", "name: other"}, {"hops", "hop"}} {
		next := []byte(strings.Replace(text, edit[0], edit[1], 1))
		_, got := configfile.Decode("dhcp.yaml", next, AcceptAfter(old))
		_, want := configfile.Decode("dhcp.yaml", next, classify.Accept)
		if len(want) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %v, want %v", edit, got, want)
		}
	}
}
