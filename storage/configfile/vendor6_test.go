package configfile

import (
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
)

// Each sub-option of option 17 comes from the innermost level that sets it.
func TestVendorOptions6_AreMergedBySubOption(t *testing.T) {
	const text = `
options6:
  vendor-opts:
    - {value: {7: {1: hex:c1, 2: hex:c2}}, classes: [guarded]}
    - {value: {7: {1: hex:a1, 2: hex:a2}, 8: {1: hex:b1}, 9: hex:ff}}
classes:
  - {name: guarded, test: "false"}
  - {name: first, test: "false", options6: {vendor-opts: {7: {3: hex:d3}}}}
  - {name: second, test: "false", options6: {vendor-opts: {7: {3: hex:e3, 4: hex:e4}, 8: hex:ee}}}
subnets:
  - {prefix: "2001:db8:5::/64", options6: {vendor-opts: {7: {2: hex:f2}, 9: {1: hex:f1}}}}
`
	c, problems := Decode("dhcp.yaml", []byte(text))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	const before = feature.VendorSubOptions - 1
	for _, k := range []struct {
		level   uint32
		classes []string
		want    string
	}{
		{feature.Latest, nil, "{7: {1: hex:a1, 2: hex:f2}, 8: {1: hex:b1}, 9: {1: hex:f1}}"},
		{feature.Latest, []string{"guarded"}, "{7: {1: hex:c1, 2: hex:f2}, 8: {1: hex:b1}, 9: {1: hex:f1}}"},
		{feature.Latest, []string{"first", "second"},
			"{7: {1: hex:a1, 2: hex:f2, 3: hex:d3, 4: hex:e4}, 8: hex:ee, 9: {1: hex:f1}}"},
		{before, nil, "{7: {2: hex:f2}, 8: {1: hex:b1}, 9: {1: hex:f1}}"},
		{before, []string{"guarded"}, "{7: {2: hex:f2}, 8: {1: hex:b1}, 9: {1: hex:f1}}"},
		{before, []string{"first", "second"}, "{7: {3: hex:d3}, 8: hex:ee, 9: {1: hex:f1}}"},
	} {
		compiled, _ := config.CompileAt(c, k.level)
		e := compiled.EffectiveFor(compiled.Subnets()[0], nil, nil, k.classes)
		if _, got := e.Options6.Options[0].Describe(); "{"+got+"}" != k.want {
			t.Errorf("level %d, classes %v: got %s, want %s", k.level, k.classes, got, k.want)
		}
	}
}
