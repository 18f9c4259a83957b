package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"time"
)

// Ctl runs dhcpctl on node i and returns its standard output. dhcpctl connects to the node's admin socket,
// unless args contain --server.
func (l *Lab) Ctl(ctx context.Context, i int, args ...string) (string, error) {
	n := l.Node(i)
	argv := args
	if !slices.Contains(args, "--server") {
		argv = append([]string{"--socket", n.Socket()}, args...)
	}
	out, err := n.Command(ctx, l.opts.Ctl, argv...).Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return string(out), &CtlError{Node: n.Name, Args: args, Code: exit.ExitCode(), Text: string(exit.Stderr)}
	}
	return string(out), err
}

// CtlError reports that dhcpctl exited with a nonzero status.
type CtlError struct {
	Node string
	Args []string
	Code int
	Text string // standard error
}

// Error returns the command, its exit status and its error output.
func (e *CtlError) Error() string {
	return fmt.Sprintf("dhcpctl %q on %s: exit status %d: %s", e.Args, e.Node, e.Code, e.Text)
}

// Status is the part of a node's cluster status that the lab uses.
type Status struct {
	Leader  string // name of the leader; empty if no leader is known
	Term    uint64
	Members []Member
}

// Member is a cluster member as listed in a Status.
type Member struct {
	Name    string
	Voter   bool
	Alive   bool
	Witness bool
	Buckets int
	Trouble string
}

// Status returns node i's view of the cluster. It also works without a quorum.
func (l *Lab) Status(ctx context.Context, i int) (Status, error) {
	out, err := l.Ctl(ctx, i, "cluster", "status", "-o", "json")
	if err != nil {
		return Status{}, err
	}
	return parseStatus([]byte(out))
}

func parseStatus(b []byte) (Status, error) {
	var raw struct {
		LeaderName string `json:"leader_name"`
		Term       uint64 `json:"term"`
		Nodes      []struct {
			Name    string `json:"name"`
			Role    string `json:"role"`
			Alive   bool   `json:"alive"`
			Witness bool   `json:"witness"`
			Buckets int    `json:"buckets"`
			Trouble string `json:"trouble"`
		} `json:"nodes"`
	}
	if err := json.Unmarshal(b, &raw); err != nil {
		return Status{}, fmt.Errorf("cluster status: %w: %s", err, b)
	}
	s := Status{Leader: raw.LeaderName, Term: raw.Term}
	for _, m := range raw.Nodes {
		s.Members = append(s.Members, Member{
			Name: m.Name, Voter: m.Role == "NODE_ROLE_LEADER" || m.Role == "NODE_ROLE_FOLLOWER",
			Alive: m.Alive, Witness: m.Witness, Buckets: m.Buckets, Trouble: m.Trouble,
		})
	}
	return s, nil
}

// Leader returns the index of the leader, as reported by the running nodes. If there is no leader, it waits
// for an election.
func (l *Lab) Leader(ctx context.Context) (int, error) {
	leader := 0
	err := Poll(ctx, "a leader", l.patience(20*time.Second), func(ctx context.Context) error {
		last := errors.New("no node runs")
		for _, n := range l.nodes {
			if !n.Running() {
				continue
			}
			s, err := l.Status(ctx, n.Index)
			if err != nil {
				last = err
				continue
			}
			for _, m := range l.nodes {
				if m.Name == s.Leader && m.Running() {
					leader = m.Index
					return nil
				}
			}
			last = fmt.Errorf("%s knows of no leader that runs", n.Name)
		}
		return last
	})
	return leader, err
}

// Follower returns the index of a running node that is not the leader.
func (l *Lab) Follower(ctx context.Context) (int, error) {
	leader, err := l.Leader(ctx)
	if err != nil {
		return 0, err
	}
	for _, n := range l.nodes {
		if n.Index != leader && n.Running() {
			return n.Index, nil
		}
	}
	return 0, errors.New("no running follower")
}

// patience returns the timeout for a step that takes at most usual on an idle machine.
func (l *Lab) patience(usual time.Duration) time.Duration { return max(usual, l.opts.Patience) }

// WaitServing waits until node i reports on /readyz that it serves clients.
func (l *Lab) WaitServing(ctx context.Context, i int) error {
	n := l.Node(i)
	return Poll(ctx, n.Name+" serves", l.patience(30*time.Second), func(ctx context.Context) error {
		if !n.Running() {
			return ErrStopped
		}
		text, err := n.get(ctx, n.MetricsURL()+"/readyz")
		if err != nil {
			return fmt.Errorf("%w %s", err, text)
		}
		return nil
	})
}

// WaitVoters waits until node i sees exactly want voters that are alive, and own buckets or are witnesses.
func (l *Lab) WaitVoters(ctx context.Context, i, want int) error {
	what := fmt.Sprintf("n%d sees %d voters", i, want)
	return Poll(ctx, what, l.patience(time.Minute), func(ctx context.Context) error {
		s, err := l.Status(ctx, i)
		if err != nil {
			return err
		}
		voters := 0
		for _, m := range s.Members {
			if m.Voter && m.Alive && (m.Buckets > 0 || m.Witness) {
				voters++
			}
		}
		if voters != want {
			return fmt.Errorf("it sees %d: %+v", voters, s)
		}
		return nil
	})
}

// WaitDead waits until node i reports that the node with the index dead is not alive and owns no buckets.
func (l *Lab) WaitDead(ctx context.Context, i, dead int) error {
	name := l.Node(dead).Name
	return Poll(ctx, fmt.Sprintf("n%d sees that %s is dead", i, name), l.patience(30*time.Second),
		func(ctx context.Context) error {
			s, err := l.Status(ctx, i)
			if err != nil {
				return err
			}
			for _, m := range s.Members {
				if m.Name == name && (m.Alive || m.Buckets > 0) {
					return fmt.Errorf("it sees %+v", m)
				}
			}
			return nil
		})
}
