package classify

import (
	"fmt"
	"runtime"
	"testing"

	"port67/storage/config"
)

// dependent returns a configuration whose last two tests need a definition and a class.
func dependent() *config.Config {
	c := one(config.Class{Name: "first", Test: `pkt.has(60)`})
	c.Classes = append(c.Classes,
		config.Class{Name: "defined", Test: `pkt.has("acme")`},
		config.Class{Name: "second", Test: `member("first")`})
	return c
}

func TestNewAfter_CompilesOnlyNewTests(t *testing.T) {
	previous := compile(t, dependent())
	next := dependent()
	next.Classes[0].Test = `pkt.has(61)`
	set := compileAfter(t, previous, next)
	for i, want := range []bool{false, true, false} {
		if got := set.classes[i].program == previous.classes[i].program; got != want {
			t.Errorf("class %s: reused is %v, want %v", set.classes[i].name, got, want)
		}
	}
}

// An unchanged test becomes invalid if its definition or its class is removed.
func TestKnownTests_AreCheckedAgainIfTheirBasisChanges(t *testing.T) {
	first := NewMemo(nil)
	if problems := first.Check(dependent()); len(problems) > 0 {
		t.Fatal(problems)
	}
	for name, edit := range map[string]func(*config.Config){
		"definition": func(c *config.Config) { c.OptionDefinitions = nil },
		"class":      func(c *config.Config) { c.Classes = c.Classes[1:] },
		"test":       func(c *config.Config) { c.Classes[0].Test = "pkt.has(" },
	} {
		next := dependent()
		edit(next)
		if got := CheckAfter(dependent(), next); len(got) != 1 {
			t.Errorf("%s: CheckAfter: got %v, want one problem", name, got)
		}
		memo := NewMemo(first.Bytes())
		for range 2 { // The memo must not learn the invalid test.
			if got := memo.Check(next); len(got) != 1 {
				t.Errorf("%s: Memo: got %v, want one problem", name, got)
			}
		}
	}
}

func TestMemo_SavesTheCompilation(t *testing.T) {
	c := one(config.Class{Name: "first", Test: `pkt.has(60) && pkt.has(61) && pkt.has(77)`})
	for range 20 {
		c.Classes = append(c.Classes, c.Classes[0])
	}
	memo := NewMemo(nil)
	memo.Check(c)
	first := testing.AllocsPerRun(1, func() { NewMemo(nil).Check(c) })
	again := testing.AllocsPerRun(1, func() { NewMemo(memo.Bytes()).Check(c) })
	if again > first/2 {
		t.Errorf("%.0f allocations with the memo, and %.0f without it; want at most half", again, first)
	}
}

// A provisioning system adds its hosts one at a time. Their tests must then need no more memory than if they
// had been compiled together.
func TestNewAfter_KeepsNothingOfEarlierConfigurations(t *testing.T) {
	const hosts = 60
	withHosts := func(n int) *config.Config {
		c := dependent()
		for i := range n {
			c.Classes = append(c.Classes,
				config.Class{Name: fmt.Sprint("host", i), Test: fmt.Sprintf(`pkt.has(%d)`, i+1)})
		}
		return c
	}
	liveBytes := func() int64 {
		runtime.GC()
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	set := compile(t, withHosts(0))
	before := liveBytes()
	for n := range hosts {
		set = compileAfter(t, set, withHosts(n+1))
	}
	if each := (liveBytes() - before) / hosts; each > 20<<10 {
		t.Errorf("each added test keeps %d bytes, want at most 20 KiB", each)
	}
	runtime.KeepAlive(set)
}
