package kea_test

import (
	"strings"
	"testing"

	"port67/ops/importer/kea"
	"port67/storage/config"
)

// As in Kea, a required class has the lowest precedence, but its other sub-options still apply. A class's
// preferred lifetime overrides that of the subnet.
func TestImport_PrecedenceOfClasses6(t *testing.T) {
	const src = `{"Dhcp6": {"valid-lifetime": 4000, "preferred-lifetime": 2000, "client-classes": [
		{"name": "a", "test": "option[15].exists", "valid-lifetime": 6000, "preferred-lifetime": 3000,
			"option-data": [{"name": "bootfile-url", "data": "first"}]},
		{"name": "late", "test": "option[16].exists", "only-if-required": true, "option-data": [
			{"name": "bootfile-url", "data": "late"}, {"space": "vendor-7", "code": 1, "data": "0a"},
			{"space": "vendor-7", "code": 2, "data": "0b"}]}],
		"subnet6": [{"id": 1, "subnet": "2001:db8:5::/64", "preferred-lifetime": 1000,
			"require-client-classes": ["late"], "option-data": [{"space": "vendor-7", "code": 2, "data": "0c"}]}]}}`
	out, err := kea.Import("kea.conf", []byte(src), nil)
	if err != nil {
		t.Fatal(err)
	}
	c, _ := config.Compile(out.Config)
	e := c.EffectiveFor(c.Subnets()[0], nil, nil, []string{"a", "late"})
	var got string
	for _, o := range e.Options6.Options {
		_, value := o.Describe()
		got += value + "; "
	}
	if want := "7: {1: hex:0a, 2: hex:0c}; first; "; got != want {
		t.Errorf("got the options %s, want %s", got, want)
	}
	if share := out.Config.Classes[0].Lease.Preferred; share == nil || *share != 500 {
		t.Errorf("got the preferred lifetime %v for the class, want half of the lease time", share)
	}
}

// The boot file of a class that a shared network requires precedes that of a subnet.
func TestImport_RequiredClassBootsInEverySubnet(t *testing.T) {
	const src = `{"Dhcp4": {
		"client-classes": [{"name": "late", "test": "option[77].exists", "only-if-required": true, "boot-file-name": "late"}],
		"shared-networks": [{"name": "n", "require-client-classes": ["late"],
			"subnet4": [{"id": 1, "subnet": "10.5.0.0/24", "boot-file-name": "own"}]}]}}`
	out, err := kea.Import("kea.conf", []byte(src), nil)
	if err != nil {
		t.Fatal(err)
	}
	c, _ := config.Compile(out.Config)
	for classes, want := range map[string]string{"late": "late", "": "own"} {
		if got := c.EffectiveFor(c.Subnets()[0], nil, nil, strings.Fields(classes)).BootFile; got != want {
			t.Errorf("classes %q: got the boot file %q, want %q", classes, got, want)
		}
	}
}
