package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"port67/cmd/port67d/demo"
	"port67/internal/wallclock"
)

// devState is the answer to every call of the controls.
type devState struct {
	Nodes   []devNodeState `json:"nodes"`
	Lines   []devLineState `json:"lines"`
	Devices demo.Figures   `json:"devices"`
	// Failover is set if the last action has stopped the leader.
	Failover *devFailover `json:"failover"`
}

// devFailover describes the end of a leader.
type devFailover struct {
	Stopped   string  `json:"stopped"`
	Successor string  `json:"successor"` // empty until another node leads
	Seconds   float64 `json:"seconds"`
}

type devNodeState struct {
	Name    string `json:"name"`
	Running bool   `json:"running"`
	Leader  bool   `json:"leader"`
	Failure string `json:"failure"` // why the node has stopped by itself
}

type devLineState struct {
	Between [2]string `json:"between"`
	Cut     bool      `json:"cut"`
}

// controls returns the handler for the controls of the simulation (see package cmd/port67d/demo). Nodes that
// it starts run until ctx ends.
func (c *devCluster) controls(ctx context.Context) http.Handler {
	mux := http.NewServeMux()
	answer := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_ = json.NewEncoder(w).Encode(c.state()) // A write fails only if the client has disconnected.
	}
	action := func(path string, act func(*http.Request) error) {
		mux.HandleFunc("POST /dev/"+path, func(w http.ResponseWriter, r *http.Request) {
			c.acting.Lock()
			defer c.acting.Unlock()
			err, former, began := ctx.Err(), c.leader(), time.Now()
			if err == nil {
				err = act(r)
			}
			if err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
				return
			}
			c.site.ForgetWaits()
			if c.failover.Store(nil); former != nil && former.running.Load() == nil {
				c.watchFailover(ctx, former, began)
			}
			c.choose()
			answer(w, r)
		})
	}
	mux.HandleFunc("GET /dev/state", answer)
	action("nodes/{name}/stop", func(r *http.Request) error { return c.stop(r.PathValue("name")) })
	action("nodes/{name}/start", func(r *http.Request) error {
		d, err := c.node(r.PathValue("name"))
		if err != nil {
			return err
		}
		return d.start(ctx)
	})
	action("lines/{a}/{b}/cut", func(r *http.Request) error { return c.cut(r, true) })
	action("lines/{a}/{b}/mend", func(r *http.Request) error { return c.cut(r, false) })
	action("faults", func(*http.Request) error {
		c.site.PlantFaults()
		return nil
	})
	action("devices", func(r *http.Request) error {
		count := cmp.Or(r.URL.Query().Get("count"), strconv.Itoa(demo.Crowd))
		n, err := strconv.Atoi(count)
		if err != nil {
			return fmt.Errorf("count: %q is not a number of devices", count)
		}
		return c.site.SwitchOn(n)
	})
	return mux
}

// watchFailover measures the time until another node leads. The next action ends the measurement.
func (c *devCluster) watchFailover(ctx context.Context, former *devNode, stopped time.Time) {
	pending := &devFailover{Stopped: former.settings.Name}
	c.failover.Store(pending)
	go func() {
		for c.failover.Load() == pending && wallclock.Sleep(ctx, 10*time.Millisecond) {
			if next := c.leader(); next != nil {
				c.failover.CompareAndSwap(pending,
					&devFailover{pending.Stopped, next.settings.Name, time.Since(stopped).Seconds()})
			}
		}
	}()
}

func (c *devCluster) state() devState {
	s := devState{Lines: []devLineState{}, Devices: c.site.Figures(), Failover: c.failover.Load()}
	leader := c.leader()
	for _, d := range c.nodes {
		failure, _ := d.failure.Load().(string)
		s.Nodes = append(s.Nodes, devNodeState{d.settings.Name, d.running.Load() != nil, d == leader, failure})
	}
	for _, l := range c.lines {
		s.Lines = append(s.Lines, devLineState{l.between, l.IsCut()})
	}
	return s
}

// leader returns the running node that leads in the highest term, or nil.
func (c *devCluster) leader() (leader *devNode) {
	var term uint64
	for _, d := range c.nodes {
		if n := d.running.Load(); n != nil {
			if s := n.Cluster().Status(); s.Leader == s.Self && s.Term > term {
				leader, term = d, s.Term
			}
		}
	}
	return leader
}

// node returns the node with a name. The name "leader" selects the leader.
func (c *devCluster) node(name string) (*devNode, error) {
	for _, d := range c.nodes {
		if d.settings.Name == name || name == "leader" && d == c.leader() {
			return d, nil
		}
	}
	if name == "leader" {
		return nil, errors.New("no node is the leader at the moment")
	}
	return nil, fmt.Errorf("no node has the name %q", name)
}

// stop makes a node crash, unless it is the last running node.
func (c *devCluster) stop(name string) error {
	d, err := c.node(name)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(c.nodes, func(o *devNode) bool { return o != d && o.running.Load() != nil }) {
		return fmt.Errorf("%s is the last running node, and the console needs a node", d.settings.Name)
	}
	d.stop()
	return nil
}

// cut cuts or mends the line that a request names.
func (c *devCluster) cut(r *http.Request, cut bool) error {
	a, b := r.PathValue("a"), r.PathValue("b")
	for _, l := range c.lines {
		if l.between == [2]string{min(a, b), max(a, b)} {
			l.SetCut(cut)
			return nil
		}
	}
	return fmt.Errorf("no line connects %q and %q", a, b)
}
