package change

import (
	"fmt"
	"testing"
	"time"

	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/storagetest"
	"port67/test/bulk"
)

// neighbour is a part whose settings and classes would change every answer, if they applied outside of it.
const neighbour = `part: neighbour
lease: 7m
options: {domain-name-servers: [10.200.0.53]}
options6: {dns-servers: ["2001:db8:200::53"]}
classes:
  - {name: all, test: "true", lease: 9m, boot-file-name: other.efi}
  - {name: none, test: "true", ignore: on}
subnets: [{prefix: 10.200.0.0/24, pools: [10.200.0.10-10.200.0.19]}]
`

// inParts returns the site c as a part next to the neighbour, or nil if c needs its global reservations.
func inParts(t *testing.T, c *config.Config) *config.Config {
	t.Helper()
	part, main := c.AsPart("site")
	if len(main.Reservations) > 0 {
		return nil
	}
	site := configfile.Site{Config: config.Join(main, part)}
	joined, problems := site.Decode([]configfile.File{{Name: "neighbour", Text: neighbour}}, nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return joined
}

func stageOf(t *testing.T, c *config.Config) *rehearsal.Stage {
	t.Helper()
	alone := storagetest.New()
	if err := alone.Found("site", storagetest.Member("n1", "10.0.0.2")); err != nil {
		t.Fatal(err)
	}
	node, err := rehearsal.StageOn(alone.State, c, time.Unix(1_800_000_000, 0))
	if err != nil {
		t.Fatal(err)
	}
	return node
}

// playOnBoth returns the answer of the first node, and fails if the second node answers differently.
func playOnBoth(t *testing.T, seed int, single, parts *rehearsal.Stage, m *rehearsal.Message,
) rehearsal.Answer {
	t.Helper()
	describe := func(a rehearsal.Answer) string {
		return fmt.Sprint(a.Kind, a.Leases, a.LeaseTime, a.BootFile, a.NextServer, a.Options)
	}
	single.Advance(single.Now().Add(2 * time.Second))
	parts.Advance(parts.Now().Add(2 * time.Second))
	want := single.Play(m)
	if got := parts.Play(m); describe(got) != describe(want) {
		t.Fatalf("seed %d:\nwith parts  %s\nin one file %s", seed, describe(got), describe(want))
	}
	return want
}

func TestParts_AnswerLikeOneFile(t *testing.T) {
	granted := 0
	for seed := range bulk.Size(300, 40) {
		d := &drawing{seed: seed}
		file := d.config()
		if file == nil {
			continue
		}
		// On other links, the copy of a global reservation has no address. So its name follows the device to more
		// links, and the lease time of a pool does not limit its own.
		for i := range file.Reservations {
			r := &file.Reservations[i]
			r.Hostname = ""
			r.Lease = config.LeaseTimes{}
			r.ByClass = nil
		}
		joined := inParts(t, file)
		if joined == nil {
			continue
		}
		single := stageOf(t, file)
		parts := stageOf(t, joined)
		highest := parts.View().Config().Ceilings.Highest()
		if want := single.View().Config().Ceilings.Highest(); highest.Max(want) != highest {
			t.Errorf("seed %d: the ceiling is %v with parts, and %v in one file", seed, highest, want)
		}
		for n := range 3 * drawnCards {
			m := d.start(single, n)
			offer := playOnBoth(t, seed, single, parts, &m)
			if !offer.HasAddress() {
				continue
			}
			m = single.Accept(&m, &offer)
			if got := playOnBoth(t, seed, single, parts, &m); got.HasAddress() {
				granted++
				playOnBoth(t, seed, single, parts, new(single.Renewal(&m, got.Leases[0].Addr)))
			}
		}
	}
	if granted < 100 {
		t.Errorf("only %d clients got an address", granted)
	}
}

func TestParts_ExpressionsNameTheRenamedClasses(t *testing.T) {
	part, _ := decode(t, `classes: [{name: a, test: "true"}, `+
		`{name: b, test: "member( 'a') && !member(\"known\") || member(\"a\")"}]`).AsPart("site")
	want := `member( 'site-a') && !member("known") || member("site-a")`
	if got := part.Classes[1].Test; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
