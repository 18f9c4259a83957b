package stories

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"golang.org/x/tools/txtar"
	"google.golang.org/grpc"

	adminclient "port67/client"
	"port67/cluster"
	"port67/cluster/trust"
	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/membership"
)

// patience is the time for which the operator waits for anything.
const patience = time.Minute

// insist repeats a command until it succeeds. The last attempt may finish, so that its error names the cause.
func insist(command func(context.Context) error) error { return insistFor(patience, command) }

func insistFor(limit time.Duration, command func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit+time.Second)
	defer cancel()
	for began := time.Now(); ; pass(230 * time.Millisecond) {
		if err := command(ctx); err == nil || time.Since(began) >= limit {
			return err
		}
	}
}

// onLeader insists on a command on the machine that leads. A machine that is being removed does not count if
// another one leads too.
func (w *world) onLeader(command func(context.Context, *process) error) error {
	return insist(func(ctx context.Context) error {
		var leader *process
		for _, m := range w.machines {
			p := m.running.Load()
			if p != nil && !m.spare && p.Cluster().Leads() && (leader == nil || leader.m.leaving.Load()) {
				leader = p
			}
		}
		if leader == nil {
			return errors.New("no node leads")
		}
		return command(ctx, leader)
	})
}

// call connects to the admin port for one command. The operator sits at the machine, so no cut is in the way.
func (p *process) call(command func(*grpc.ClientConn) error) error {
	if p == nil {
		return errDown
	}
	cert, err := tls.X509KeyPair(p.m.admin.AdminCert, p.m.admin.AdminKey)
	if err != nil {
		return err
	}
	inMemory := grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
		return p.admin.dial(ctx, p.admin.addr)
	})
	options := adminclient.Options{Servers: []string{p.admin.addr}, CA: p.m.admin.CACert, Certificate: &cert}
	conn, err := adminclient.Dial(options, inMemory, grpc.WithChainUnaryInterceptor(p.logCall))
	if err != nil {
		return err
	}
	defer conn.Close()
	return command(conn)
}

// seenBy returns the machine's row in the status of a node. The row is empty if the machine is not a member.
func (m *machine) seenBy(p *process) membership.Member {
	for _, row := range p.Cluster().Status().Members {
		if row.Node.Name == m.name && !row.Node.Removed {
			return row
		}
	}
	return membership.Member{}
}

func (m *machine) found() (err error) {
	var first plan
	if m.w.office != nil {
		first = m.w.office.done
	}
	c, source := m.w.config(first)
	m.settings.Data = m.w.newFolder()
	m.admin, err = cluster.Found(m.settings.Data, m.info(), &cluster.FirstConfig{Config: c, Source: source})
	if err != nil {
		return err
	}
	m.w.switchOnClients()
	return m.start()
}

func (m *machine) join() error {
	m.leaving.Store(false)
	m.settings.Data = m.w.newFolder()
	own := m.w.net.listen(m.settings.PeerListen.String())
	own.Close()
	err := m.w.onLeader(func(ctx context.Context, p *process) error {
		token, err := p.Cluster().CreateToken(ctx, time.Hour)
		if err != nil {
			return err
		}
		m.admin = p.m.admin
		return cluster.Join(trust.WithDialer(ctx, own.dial), m.settings.Data, m.info(), p.peer.addr, token)
	})
	if err != nil {
		return err
	}
	return m.start()
}

func (m *machine) lead() error {
	return m.w.onLeader(func(ctx context.Context, p *process) error {
		if p == m.running.Load() {
			m.w.ledTerm = p.Cluster().Status().Term
			return nil
		}
		return errors.Join(errors.New("another node leads"), p.Cluster().Transfer(ctx, m.seenBy(p).Node.ID))
	})
}

func (m *machine) drain(drained bool) error {
	m.drained = drained
	return m.w.onLeader(func(ctx context.Context, p *process) error {
		return p.call(func(conn *grpc.ClientConn) (err error) {
			if api := adminv1.NewClusterServiceClient(conn); drained {
				_, err = api.DrainNode(ctx, &adminv1.DrainNodeRequest{Node: m.name})
			} else {
				_, err = api.UndrainNode(ctx, &adminv1.UndrainNodeRequest{Node: m.name})
			}
			return err
		})
	})
}

func (m *machine) remove() error {
	m.leaving.Store(true)
	return m.w.onLeader(func(ctx context.Context, p *process) error {
		if m.seenBy(p).Node.ID == "" {
			return nil
		}
		return p.remove(ctx, m.name)
	})
}

func (p *process) remove(ctx context.Context, name string) error {
	return p.call(func(conn *grpc.ClientConn) error {
		_, err := adminv1.NewClusterServiceClient(conn).RemoveNode(ctx, &adminv1.RemoveNodeRequest{Node: name})
		return err
	})
}

// beginRemoval asks for a removal once, and returns as soon as the leader's status shows its first effect.
func (m *machine) beginRemoval() error {
	m.leaving.Store(true)
	return m.w.onLeader(func(ctx context.Context, p *process) error {
		go p.remove(context.Background(), m.name)
		for row := m.seenBy(p); row.Voter && !row.Node.Drained; row = m.seenBy(p) {
			if !wallclock.Sleep(ctx, m.w.net.delay/2) {
				return errors.New("the removal does not begin")
			}
		}
		return nil
	})
}

// askRemoval asks for a removal once, and does not wait.
func (m *machine) askRemoval() error {
	m.leaving.Store(true)
	return m.w.onLeader(func(_ context.Context, p *process) error {
		go p.remove(context.Background(), m.name)
		return nil
	})
}

// takeOver insists on a take-over, unless the node has done one already.
func (m *machine) takeOver() error { return m.takeOverWithin(pairPatience) }

// takeOverAtOnce requires that the command does not wait for the other node to stop asking.
func (m *machine) takeOverAtOnce() error { return m.takeOverWithin(servedWithin) }

func (m *machine) takeOverWithin(limit time.Duration) error {
	return insistFor(limit, func(ctx context.Context) error {
		if p := m.running.Load(); m.w.arbiter != nil && m.leads() && m.isOnlyVoter() || hasTakenOver(p) {
			return nil
		}
		return m.running.Load().call(func(conn *grpc.ClientConn) error {
			_, err := adminv1.NewClusterServiceClient(conn).TakeOver(ctx, &adminv1.TakeOverRequest{})
			return err
		})
	})
}

// apply replaces the configuration with a file of the story.
func (w *world) apply(name string) error {
	i := slices.IndexFunc(w.files, func(f txtar.File) bool { return f.Name == name })
	if i < 0 {
		return fmt.Errorf("the story has no such file: append it after a line -- %s --", name)
	}
	files := []configfile.File{{Name: name, Text: string(w.files[i].Data)}}
	if c, problems := (configfile.Site{}).Decode(files, nil); c == nil {
		return fmt.Errorf("%v", problems)
	}
	request := &adminv1.ApplyConfigRequest{Name: name, Source: string(w.files[i].Data)}
	return w.onLeader(func(ctx context.Context, p *process) error {
		return p.call(func(conn *grpc.ClientConn) error {
			_, err := adminv1.NewConfigServiceClient(conn).ApplyConfig(ctx, request)
			return err
		})
	})
}

func (m *machine) backUp() error {
	p := m.running.Load()
	if p == nil {
		return errDown
	}
	var b bytes.Buffer
	_, err := p.Cluster().Freeze(func(storage.View) {}).WriteTo(&b)
	if err == nil {
		m.w.backup, err = storage.Restore(&b)
	}
	return err
}

func (m *machine) salvage() error {
	read, err := cluster.ReadFolder(m.settings.Data)
	m.w.backup = read.State
	return err
}

func (m *machine) restore() (err error) {
	m.settings.Data = m.w.newFolder()
	if m.admin, err = cluster.Revive(m.settings.Data, m.info(), nil, m.w.backup); err != nil {
		return err
	}
	return m.start()
}

// settle waits until the status of every node shows the cluster that the operator has asked for.
func (w *world) settle() error {
	members := slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool {
		return m.spare || m.settings.Data == "" || m.leaving.Load()
	})
	return insist(func(context.Context) error {
		for _, m := range members {
			if err := m.checkStatus(members); err != nil {
				return fmt.Errorf("the status of %s: %w", m.name, err)
			}
		}
		return nil
	})
}

func (m *machine) checkStatus(members []*machine) error {
	p := m.running.Load()
	if p == nil {
		return errDown
	}
	rows := slices.DeleteFunc(p.Cluster().Status().Members, func(r membership.Member) bool { return r.Node.Removed })
	for _, row := range rows {
		name := row.Node.Name
		switch i := slices.IndexFunc(members, func(k *machine) bool { return k.name == name }); {
		case i < 0:
			return fmt.Errorf("%s is still a member", name)
		case row.Trouble != "":
			return fmt.Errorf("%s: %s", name, row.Trouble)
		case !row.Alive || !row.Voter || row.Node.Drained != (members[i].drained || members[i].settings.Witness):
			return fmt.Errorf("%s: alive %t, voter %t, drained %t", name, row.Alive, row.Voter, row.Node.Drained)
		}
	}
	if len(rows) != len(members) || !p.Cluster().InTouch() {
		return fmt.Errorf("%d of %d members, quorum %t", len(rows), len(members), p.Cluster().InTouch())
	}
	return nil
}
