package stories

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"port67/test/bulk"
	"port67/test/testenv"
)

var (
	worlds  = flag.Uint64("worlds", 0, "number of worlds that each test of worlds draws")
	from    = flag.Uint64("from", 1, "seed of the first world")
	stories = flag.String("stories", "testdata/*.story", "files that TestStories plays")
	logs    = flag.Bool("logs", false, "print the log of the nodes and clients of a failed world")
	folder  = flag.String("folder", "", "play the story on the standard input in this process, in this folder")
)

func TestStories(t *testing.T) {
	if *folder != "" {
		playHere(t)
	}
	files, _ := filepath.Glob(*stories)
	if len(files) == 0 {
		t.Fatalf("no file matches %s", *stories)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			bulk.OneIn(t, 4)
			t.Parallel()
			story, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if v, _ := playApart(t, string(story)); v.Failure != "" {
				t.Errorf("%s\n%s", v.Failure, story)
			}
		})
	}
}

func TestWorlds(t *testing.T) { playWorlds(t, draw) }

// TestPairs plays short worlds of two nodes with an arbiter.
func TestPairs(t *testing.T) { playWorlds(t, drawPair) }

// TestMinorities plays short worlds in which fewer than half of the nodes take over.
func TestMinorities(t *testing.T) { playWorlds(t, drawMinority) }

func playWorlds(t *testing.T, draw func(seed uint64) string) {
	count := *worlds
	if count == 0 {
		count = bulk.Size[uint64](8, 2)
	}
	sum := summary{steps: map[string]int{}}
	var players errgroup.Group
	players.SetLimit(runtime.GOMAXPROCS(0))
	failFast := flag.Lookup("test.failfast").Value.String() == "true"
	for seed := *from; seed < *from+count; seed++ {
		players.Go(func() error {
			if failFast && t.Failed() {
				return nil
			}
			story := draw(seed)
			v, cost := playApart(t, story)
			if v.Failure != "" {
				t.Errorf("world %d: %s\n%s", seed, v.Failure, story)
			}
			sum.add(story, v, cost)
			return nil
		})
	}
	players.Wait()
	t.Logf("%d worlds from seed %d: %d failed; %v of virtual time in %v of processor time", count, *from,
		sum.failed, sum.Lasted.Round(time.Second), sum.cost.Round(time.Second))
	t.Logf("%d ACKs; addresses changed hands %d times, in %d worlds", sum.Acks, sum.Reuses, sum.reusing)
	t.Logf("steps: %v", sum.steps)
}

// summary adds up the verdicts of many worlds.
type summary struct {
	mu sync.Mutex
	verdict
	failed, reusing int
	cost            time.Duration
	steps           map[string]int
}

func (s *summary) add(story string, v verdict, cost time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Lasted += v.Lasted
	s.Acks += v.Acks
	s.Reuses += v.Reuses
	s.cost += cost
	if v.Failure != "" {
		s.failed++
	}
	if v.Reuses > 0 {
		s.reusing++
	}
	for what, n := range v.Counts {
		s.steps["("+what+")"] += n
	}
	for line := range strings.Lines(story) {
		s.steps[strings.Fields(line)[0]]++
	}
}

// playApart plays a story in its own process, because the libraries leave goroutines behind, and because a
// frozen world cannot be stopped otherwise. It saves the evidence of a failure. cost is the processor time.
func playApart(t *testing.T, story string) (v verdict, cost time.Duration) {
	dir, err := os.MkdirTemp(testenv.RAMDisk(), "port67-whole-")
	if err != nil {
		return verdict{Failure: err.Error()}, 0
	}
	defer os.RemoveAll(dir)
	var stderr bytes.Buffer
	player := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestStories$", "-folder", dir)
	player.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=400", "GODEBUG=tlsmlkem=0,memprofilerate=0")
	player.Stdin, player.Stderr = strings.NewReader(story), &stderr
	out, err := player.Output()
	if err == nil {
		err = json.Unmarshal(out, &v)
	}
	if err != nil {
		v = verdict{Failure: fmt.Sprintf("no verdict: %v\n%s", err, out)}
	} else {
		cost = player.ProcessState.UserTime() + player.ProcessState.SystemTime()
	}
	if v.Failure != "" {
		v.Failure += "\n" + stderr.String()
		v.Failure += saveEvidence(dir, story, v.Failure)
	}
	return v, cost
}

// playHere plays the story on the standard input, prints the verdict, and exits.
func playHere(t *testing.T) {
	story, err := io.ReadAll(os.Stdin)
	if err != nil {
		t.Fatal(err)
	}
	log, err := openLog(*folder)
	if err != nil {
		t.Fatal(err)
	}
	w := &world{dir: *folder, log: log, exit: exit}
	var moved atomic.Bool
	go watchTime(&moved)
	testenv.Bubble(t, func(*testing.T) {
		go func() {
			for range time.Tick(100 * time.Millisecond) {
				moved.Store(true)
			}
		}()
		w.play(string(story))
	})
}

// watchTime ends a world whose virtual time stands still. It counts its own turns instead of the real time,
// so a process that gets no processor does not look frozen.
func watchTime(moved *atomic.Bool) {
	ticks := time.Tick(100 * time.Millisecond)
	for turns := 0; turns < 200; turns++ {
		<-ticks
		if moved.Swap(false) {
			turns = 0
		}
	}
	pprof.Lookup("goroutine").WriteTo(os.Stderr, 1)
	exit(verdict{Failure: "frozen: a goroutine spins, or waits for a mutex whose holder waits for the time"})
}

func exit(v verdict) {
	pprof.StopCPUProfile()
	json.NewEncoder(os.Stdout).Encode(v)
	os.Exit(0)
}
