//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"port67/server/admin/admintest"
	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/access"
	"port67/test/bulk"
)

const namedSource = "ddns: {domain: example.org}\n" + admintest.Source + admintest.Source6

// oldSite returns the sample cluster after five years of use.
func oldSite(t testing.TB) *admintest.Cluster {
	t.Helper()
	c, err := admintest.Old()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// answersOf returns the answers of a site about its present, before and after a restore. Each begins with its
// question.
func answersOf(t *testing.T, site func(testing.TB) *admintest.Cluster) (all []string) {
	c := troubledFrom(t, site)
	c.configure(namedSource)
	c.must(storage.Audited{Command: storage.Tick{}, Origin: access.Origin{
		Method: "BackupService/CreateBackup", Wall: time.Now().Unix(),
	}})
	c.Receive("n1", time.Now(), "10.68.0.1", admintest.Relayed(8, "10.68.0.1", "\x35\x01", "\x37\x0f"))
	c.answers.LastMessages, c.answers.Explainer = c.LastMessages, c.Explainer()
	v, edited := c.views(), filepath.Join(t.TempDir(), "dhcp.yaml")
	edit := strings.NewReplacer("name: example.org", "name: lan.example.org", "10.67.1.0-", "10.67.1.50-")
	if err := os.WriteFile(edited, []byte(edit.Replace(namedSource)), 0o600); err != nil {
		t.Fatal(err)
	}
	const whole, firstKey = `(?s).+`, `"key": "[^"]+"`
	times := regexp.MustCompile(`\d{4}-\d\d-\d\d[ T][\d:]+|revision \d+|>?\b(\d+ ?(h|min|m|s))+\b`)
	for range 2 {
		for _, q := range [][2]string{ // a question, and the part of its answer that is compared
			{"device laptop -o json", firstKey}, {"device lap -o json", firstKey},
			{"device camera -o json", firstKey}, {"device printer -o json", firstKey},
			{"__complete lease show 10.6", `10\.68\.0\.11`},
			{"lease show laptop", whole}, {"lease show camera", whole}, {"lease list --status bound", whole},
			{"device laptop", whole}, {"device camera", whole}, {"device printer", whole},
			{"device list --limit 2", whole}, {"lease history laptop", whole}, {"lease history camera", whole},
			{"lease release laptop --dry-run", whole},
			{"device reserve laptop camera --dry-run", whole},
			{"name list", whole}, {"subnet list", whole}, {"node list", whole}, {"config diff EDITED", whole},
			{"status", whole}, {"alarm list", whole}, {"check pools", whole},
		} {
			out, code := v.run(strings.Fields(strings.Replace(q[0], "EDITED", edited, 1))...)
			out = regexp.MustCompile(q[1]).FindString(strings.ReplaceAll(out, edited, "EDITED"))
			if code != 0 {
				t.Errorf("%s: exit code %d", q[0], code)
			}
			out = strings.Join(strings.Fields(times.ReplaceAllString(out, "")), " ")
			all = append(all, q[0]+": "+out)
		}
		c.Read(func(v storage.View) {
			all = append(all, fmt.Sprint("DNS: ", names.Addresses(v, "laptop", "example.org")))
		})
		c.Restore()
		v = c.views()
	}
	return all
}

func TestOldSite_AnswersLikeAYoungSite(t *testing.T) {
	t.Parallel()
	old := answersOf(t, oldSite)
	for i, young := range answersOf(t, admintest.Sample) {
		if old[i] != young {
			t.Errorf("got  %s\nwant %s", old[i], young)
		}
	}
}

func TestOldSite_RaisesEveryKindOfAlarm(t *testing.T) {
	bulk.Postpone(t)
	agreeOnEveryKind(t, oldSite)
}
