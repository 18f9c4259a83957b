package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
)

// topCommand returns the command that shows a continuously updated overview.
func topCommand(inv *invocation.Invocation) *cobra.Command {
	var every time.Duration
	var node string
	count := 0
	c := &cobra.Command{
		Use:   "top",
		Short: "Show messages, nodes and subnets live",
		Long: `Show a live view of the nodes, the fullest subnets, and the received messages with their
outcomes, until you press Ctrl-C. The messages come from one node; choose another node
with --node.`,
		Example: "  dhcpctl top\n  dhcpctl --context lab top --node n2 --every 10s",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if every <= 0 || count < 0 {
				return cli.Usagef(c, "%s: --every must be more than 0, and --count must not be negative", c.CommandPath())
			}
			if err := switchToNode(inv, c, node); err != nil {
				return err
			}
			return watchTop(inv, c, every, count)
		},
	}
	c.Flags().DurationVar(&every, "every", 2*time.Second, "time between two updates")
	c.Flags().IntVar(&count, "count", 0, "stop after this many updates (default never)")
	c.Flags().StringVar(&node, "node", "",
		"show the messages of this node (default: the node that dhcpctl is connected to)")
	return invocation.AboutOneNode(c)
}

// traffic is a snapshot of a node's message counters.
type traffic struct {
	at       time.Time
	messages []*adminv1.Traffic
}

// before returns the number of messages with the type and outcome of m.
func (f *traffic) before(m *adminv1.Traffic) uint64 {
	i := slices.IndexFunc(f.messages, func(o *adminv1.Traffic) bool {
		return o.GetType() == m.GetType() && o.GetOutcome() == m.GetOutcome()
	})
	if i < 0 {
		return 0
	}
	return f.messages[i].GetMessages()
}

// The terminal escape sequences that switch to the alternate screen, switch back, and clear the screen.
const (
	screenOwn  = "\x1b[?1049h\x1b[?25l"
	screenBack = "\x1b[?25h\x1b[?1049l"
	screenHome = "\x1b[H\x1b[J"
)

// watchTop updates the display until the user stops it or the number of updates is reached.
func watchTop(inv *invocation.Invocation, c *cobra.Command, every time.Duration, looks int) error {
	ctx, stop := untilStopped(c)
	defer stop()
	terminal, isFile := output.Raw(inv.Out).(*os.File)
	full := isFile && isTerminal(terminal) && inv.Format != "json" && inv.Format != "yaml"
	if full {
		fmt.Fprint(terminal, screenOwn)
		defer fmt.Fprint(terminal, screenBack)
	}
	tick := time.NewTicker(every)
	defer tick.Stop()
	last := &traffic{}
	for n := 1; ; n++ {
		var width, height int // 0: not known
		if full {
			width, height, _ = term.GetSize(int(terminal.Fd()))
		}
		page, next, err := renderTop(inv, c, last, height)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		case full:
			page = screenHome + cutToSize(page, width, height)
		}
		if _, err := io.WriteString(output.Raw(inv.Out), page); err != nil {
			return err
		}
		if n == looks {
			return nil
		}
		last = next
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// renderTop queries a node and returns one screen of output. rows is the height of the terminal, or 0 if
// unknown.
func renderTop(inv *invocation.Invocation, c *cobra.Command, last *traffic, rows int,
) (string, *traffic, error) {
	status, err := inv.Status(c)
	if err != nil {
		return "", nil, err
	}
	heard, err := inv.API(c).GetTraffic(c.Context(), &adminv1.GetTrafficRequest{})
	if err != nil {
		return "", nil, err
	}
	now := &traffic{time.Now(), heard.GetTraffic()}
	subnets, err := allSubnets(inv, c, true)
	if err != nil {
		return "", nil, err
	}
	list := subnets.GetSubnets()
	slices.SortStableFunc(list, func(a, b *adminv1.Subnet) int { return cmp.Compare(fullness(b), fullness(a)) })

	out, page := inv.Out, &bytes.Buffer{}
	inv.Out = output.Inert(page) // The tables are printed to inv.Out.
	defer func() { inv.Out = out }()
	err = inv.Show(heard, func(wide bool) error {
		fmt.Fprintf(page, "%s  %s  leader %s  %s\n\n", now.at.Format(time.TimeOnly), heard.GetNodeName(),
			output.OrNone(status.GetLeaderName()), status.GetQuorumMargin())
		if err := trafficTable(now, last, trafficRows(rows, len(status.GetNodes()))).Print(page, wide); err != nil {
			return err
		}
		fmt.Fprintln(page)
		if err := nodeTable(inv, status.GetNodes(), wide); err != nil {
			return err
		}
		fmt.Fprintln(page)
		return subnetTable(inv, list, wide)
	})
	return page.String(), now, err
}

// fullness returns the usage of a subnet in thousandths.
func fullness(s *adminv1.Subnet) uint64 {
	return s.GetUsage().GetUsed() * 1000 / max(s.GetUsage().GetSize(), 1)
}

// trafficRows returns the number of rows in the message table. On a terminal it is half of the space left by
// the headings and nodes, so that the fullest subnets are also visible.
func trafficRows(rows, nodes int) int {
	const titles = 7 // including blank lines
	if rows == 0 {
		return 12
	}
	return max(3, (rows-titles-nodes)/2)
}

// trafficTable lists the most frequent message types and outcomes, with their rates since the last update.
func trafficTable(now, last *traffic, most int) *output.Table {
	table := &output.Table{Columns: []string{"MESSAGE", "OUTCOME", "PER SECOND", "SINCE START"}}
	type line struct {
		*adminv1.Traffic
		rate float64
	}
	var lines []line
	for _, m := range now.messages {
		l := line{Traffic: m}
		if before := last.before(m); !last.at.IsZero() && m.GetMessages() >= before {
			l.rate = float64(m.GetMessages()-before) / now.at.Sub(last.at).Seconds()
		}
		lines = append(lines, l)
	}
	slices.SortStableFunc(lines, func(a, b line) int {
		return cmp.Or(cmp.Compare(b.rate, a.rate), cmp.Compare(b.GetMessages(), a.GetMessages()))
	})
	for _, l := range lines[:min(len(lines), most)] {
		rate := output.None
		if !last.at.IsZero() {
			rate = fmt.Sprintf("%.1f", l.rate)
		}
		table.Add(l.GetType(), l.GetOutcome(), rate, l.GetMessages())
	}
	return table
}

// cutToSize cuts off what does not fit on a terminal.
func cutToSize(page string, width, height int) string {
	if height == 0 || width == 0 {
		return page
	}
	lines := strings.Split(strings.TrimSuffix(page, "\n"), "\n")
	lines = lines[:min(len(lines), height)]
	for i, l := range lines {
		if runes := []rune(l); len(runes) > width {
			lines[i] = string(runes[:width])
		}
	}
	return strings.Join(lines, "\n")
}
