package conformance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"port67/test/lab"
)

// Match is a table of vectors that is played over a link to port67d, and to other servers on the same host
// and with the same network.
type Match struct {
	Protocol  string
	Node      lab.Options // the options of port67d
	Peers     []Peer
	Questions []Question
	// Notes has the notes for vectors that have no note of their own, but at which a server differs. The key
	// is the vector's title or its first rule.
	Notes map[string]string
	// Play waits until the server on host at answers, and plays the table to it from host end. ours means
	// that the server is port67d.
	Play func(ctx context.Context, end, at *lab.Host, ours bool) ([]Verdict, error)
	// PlayAlone plays a vector to the core in this process.
	PlayAlone func(i int) (seen []string, err error)
}

// Ours plays the table to a single port67d node. The function then is called before the lab is closed.
func (m *Match) Ours(ctx context.Context, then func(l *lab.Lab, end *lab.Host) error) (c Column, err error) {
	o := m.Node
	o.Nodes = 1
	l, err := lab.New(ctx, o)
	if err != nil {
		return c, err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	end, err := l.AddHost(ctx, "", lab.LAN, "")
	if err != nil {
		return c, err
	}
	c = Column{Name: "Port67", Version: "this"}
	if c.Verdicts, err = m.Play(ctx, end, l.Node(1).Host, true); err == nil {
		err = then(l, end)
	}
	if err != nil {
		err = fmt.Errorf("%w; the node's log:\n%s", err, l.Node(1).Log())
	}
	return c, err
}

// Wrong returns the vectors at which port67d shows neither the expected nor the known behaviour.
func (m *Match) Wrong(ours *Column) []string {
	var list []string
	for i, v := range ours.Verdicts {
		if q := m.Questions[i]; v.Err != nil || strings.Join(v.Seen, "; ") != q.Known {
			list = append(list, fmt.Sprintf("%s\nseen: %v, %v; known is %q", q.Title(), v.Seen, v.Err, q.Known))
		}
	}
	return list
}

// Write plays the table to all servers, and writes the results into the repository at root. It returns the
// vectors at which port67d fails, in which case nothing is written, or else the vectors at which a server
// differs without a note.
func (m *Match) Write(ctx context.Context, root string) (wrong []string, err error) {
	var theirs []Column
	var missing []string
	ours, err := m.Ours(ctx, func(l *lab.Lab, end *lab.Host) error {
		at := l.Node(1)
		if err := at.Kill(); err != nil {
			return err
		}
		theirs, missing, err = Compare(ctx, m.Peers, at.Host, l.Dir(), func() ([]Verdict, error) {
			return m.Play(ctx, end, at.Host, false)
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	for i, q := range m.Questions {
		if v := &ours.Verdicts[i]; q.Only == InProcess {
			v.Played = true
			v.Seen, v.Err = m.PlayAlone(i)
		}
	}
	if wrong = m.Wrong(&ours); wrong != nil {
		return wrong, nil
	}
	columns := append([]Column{ours}, theirs...)
	questions := slices.Clone(m.Questions)
	for i := range questions {
		q := &questions[i]
		row, _, _ := strings.Cut(q.Rows, " ")
		if differs(columns, i) {
			q.Note = cmp.Or(q.Note, m.Notes[q.Title()], m.Notes[row])
		}
	}
	return Unexplained(questions, columns), WriteResults(root, m.Protocol, questions, columns, missing)
}
