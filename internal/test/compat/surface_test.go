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
		"storage":        "const Level = 4\ntype Options struct{ Name string }\nfunc Open(Options) {}",
		"internal/cache": "func Get() {}",
		"proto/v1":       "type LeasesClient interface{ List() }",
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
	module["proto/v1"] += fmt.Sprintf("\nconst file_v1_proto_rawDesc = %q", raw)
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
		{"storage", "Level = 4", "Level = 5", ""},
		{"storage", "Name string", "Name, Room string", ""},
		{"storage", "func Open", "func Start", "Open: removed"},
		{"storage", "Name string", "Name string; Log func()", "old is comparable, new is not"},
		{"internal/cache", "Get", "Fetch", ""},
		{"storage/internal/index", "", "func Find() {}", ""},
		{"proto/v1", "List()", "List(); Count()", ""},
		{"proto/v1", "List()", "Count()", "List: removed"},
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

// A type may move below an internal folder if an alias remains. Its fields are still promised.
func TestCompare_MovedType(t *testing.T) {
	old := surfaceOf(t, sample())
	for field, want := range map[string]string{"Name": "", "Title": "./storage.Options.Name: removed"} {
		module := sample()
		module["storage/internal/part"] = "type Options struct{ " + field + " string }"
		module["storage"] = "import \"port67/storage/internal/part\"\n" +
			strings.Replace(module["storage"], "struct{ Name string }", "= part.Options", 1)
		if got := strings.Join(compare(old, surfaceOf(t, module)), "\n"); got != want {
			t.Errorf("with the field %s: got %q, want %q", field, got, want)
		}
	}
}

func TestAdditions(t *testing.T) {
	module := func() map[string]string {
		m := sample()
		m["client"] = "func Dial() {}"
		m["proto/v1"] += "\ntype Lease struct{ Address string }"
		m["internal/cache"] += "\ntype Entry struct{ Key string }"
		m["server"] = `import ("port67/internal/cache"; "port67/proto/v1")
			type Item = cache.Entry
			type Port interface{ Send() }
			type base struct{ *base; ID int }
			type Node struct{ base; *v1.Lease; Limits struct{ Rate int } }`
		return m
	}
	old := surfaceOf(t, module())
	for _, c := range []struct{ in, from, to, listed, want string }{
		{"storage", "const", "const Max = 1\nconst", "", "storage.Max: a new"},
		{"storage", "const", "var Err error\nconst", "", "storage.Err: a new"},
		{"storage", "const", "func Close() {}\nconst", "", "storage.Close: a new"},
		{"storage", "const", "type Row struct{ A, B int }\nconst", "", "storage.Row: a new"},
		{"storage", "const", "func (*Options) Check() {}\nconst", "", "storage.Options.Check: a new"},
		{"storage", "Name string", "Name, Room string", "", "storage.Options.Room: a new"},
		{"storage/index", "", "func Find() {}", "", "storage/index: a new"},
		{"clients", "", "func Find() {}", "", "clients: a new"},
		{"server", "Send()", "Send(); Flush()", "", "server.Port.Flush: a new"},
		{"server", "ID int", "ID, Age int", "", "server.Node.Age: a new"},
		{"server", "Rate int", "Rate, Burst int", "", "server.Node.Limits.Burst: a new"},
		{"internal/cache", "Key string", "Key, Value string", "", "server.Item.Value: a new"},

		{"storage", "Name string", "Name, room string", "", ""},
		{"storage/internal/index", "", "func Find() {}", "", ""},
		{"client", "func", "func Close() {}\nfunc", "", ""},
		{"client/pool", "", "func Get() {}", "", ""},
		{"proto/v1", "Address string", "Address, Name string", "", ""},

		{"storage", "const", "type Row struct{ A, B int }\nconst", "storage.Row", ""},
		{"storage", "", "", "storage.Row", "storage.Row: not a new"},
		{"storage", "", "", "storage.Open", "storage.Open: not a new"},
	} {
		m, reasons := module(), map[string]string{}
		m[c.in] = strings.Replace(m[c.in], c.from, c.to, 1)
		if c.listed != "" {
			reasons["port67/"+c.listed] = "a reason"
		}
		got := additions(old, surfaceOf(t, m), reasons)
		if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.HasPrefix(got[0], "port67/"+c.want)) {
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
