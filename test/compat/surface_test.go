package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// sample is a module: Go source by folder, and a protocol file as the text of its descriptor.
func sample() map[string]string {
	return map[string]string{
		"client":         "type Options struct{ Name string }\nfunc Dial(Options) {}",
		"storage":        "func Open() {}",
		"proto/admin/v1": "type LeasesClient interface{ List() }",
		"proto/peer/v1":  "func Tell() {}",
		"protocol": `package: "v1"
			message_type { name: "Lease" field { name: "address" json_name: "address" number: 1 type: TYPE_STRING }
				enum_type { name: "Status" value { name: "BOUND" number: 7 } } }
			service { name: "Leases" method { name: "Watch" output_type: ".v1.Lease" server_streaming: true } }`,
	}
}

func surfaceOf(t *testing.T, module map[string]string) *surface {
	t.Helper()
	var file descriptorpb.FileDescriptorProto
	if err := prototext.Unmarshal([]byte(module["protocol"]), &file); err != nil {
		t.Fatal(err)
	}
	raw, _ := proto.Marshal(&file)
	module["proto/peer/v1"] += fmt.Sprintf("\nconst file_v1_proto_rawDesc = %q", raw)
	delete(module, "protocol")
	root := t.TempDir()
	os.WriteFile(filepath.Join(root, "go.mod"), []byte("module port67\n"), 0o644)
	for dir, src := range module {
		os.MkdirAll(filepath.Join(root, dir), 0o755)
		os.WriteFile(filepath.Join(root, dir, "a.go"), []byte("package "+filepath.Base(dir)+"\n"+src), 0o644)
	}
	s, err := newLoader().load(root)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestCompare(t *testing.T) {
	old := surfaceOf(t, sample())
	for _, c := range []struct{ in, from, to, want string }{
		{"client", "Name string", "Name, Room string", ""},
		{"client", "func Dial", "func Connect", "Dial: removed"},
		{"client", "Name string", "Name string; Log func()", "old is comparable, new is not"},
		{"storage", "Open", "Start", ""},
		{"proto/peer/v1", "Tell", "Report", ""},
		{"proto/admin/v1", "List()", "List(); Count()", ""},
		{"proto/admin/v1", "List()", "Count()", "List: removed"},
		{"protocol", "number: 1", "number: 2", "v1.Lease.address: changed from (field 1,"},
		{"protocol", "TYPE_STRING", "TYPE_BYTES", "v1.Lease.address: changed"},
		{"protocol", `json_name: "address"`, `json_name: "ip"`, "v1.Lease.address: changed"},
		{"protocol", "number: 7", "number: 8", "v1.Lease.Status.BOUND: changed from 7 to 8"},
		{"protocol", "server_streaming: true", "", "v1.Leases.Watch: changed"},
		{"protocol", `"Watch"`, `"Follow"`, "v1.Leases.Watch: removed"},
	} {
		module := sample()
		module[c.in] = strings.Replace(module[c.in], c.from, c.to, 1)
		got := strings.Join(compare(old, surfaceOf(t, module)), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q → %q: got %q, want %q", c.in, c.from, c.to, got, c.want)
		}
	}
}

func TestLastRelease(t *testing.T) {
	for text, want := range map[string]string{"0.9.0 bbb 9\n0.8.0 aaa 8\n": "bbb", "0.9.0\n0.8.0 aaa 8\n": "", "": ""} {
		file := filepath.Join(t.TempDir(), "release")
		os.WriteFile(file, []byte(text), 0o644)
		if got, err := lastRelease(file); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}
