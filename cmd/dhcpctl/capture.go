package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/ops/capture"
	adminv1 "port67/proto/admin/v1"
)

// captureCommand returns the command that shows the messages a node receives and sends.
func captureCommand(inv *invocation.Invocation) *cobra.Command {
	req := &adminv1.CaptureMessagesRequest{}
	var node, file string
	var count int
	var all bool
	c := &cobra.Command{
		Use:   "capture",
		Short: "Show the DHCP messages that a node receives and sends",
		Long: `Show the DHCP messages that a node receives and sends, one per line, until you press
Ctrl-C. With -w, write them to a pcapng file for Wireshark. Use this command to find out
whether a client's messages arrive and why the client gets no answer. The last column is
the outcome of the exchange (see docs/outcomes.md); in the file, the outcome is the
packet comment. Replies of other DHCP servers are shown if the node receives them.

Usually one node answers each client, and the other nodes report handled_elsewhere.
--all-nodes shows the messages of all nodes, sorted by time, with a delay of 2 seconds.

The node never waits for the capture. If messages arrive faster than they can be shown,
some are dropped and counted.

In the file, each interface name starts with the node's name, as in n1:eth0. The file is
readable only by its owner. RARP is not captured.`,
		Example: `  dhcpctl capture --hardware 02:67:00:00:00:01
  dhcpctl capture -w dhcp.pcapng --count 1000
  dhcpctl --context lab capture --node n2 -w - | wireshark -k -i -
  dhcpctl --context lab capture --all-nodes -w dhcp.pcapng`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if count < 0 {
				return cli.Usagef(c, "--count %d: must not be negative", count)
			}
			if all && node != "" {
				return cli.Usagef(c, "--all-nodes and --node cannot be used together")
			}
			if err := switchToNode(inv, c, node); err != nil {
				return err
			}
			ctx, stop := untilStopped(c)
			defer stop()
			streams, err := startCaptures(inv, ctx, c, req, all)
			if err != nil {
				return err
			}
			return runCapture(inv, ctx, streams, file, count)
		},
	}
	f := c.Flags()
	f.StringVarP(&file, "write", "w", "", "write the messages to this pcapng file; - is standard output")
	f.IntVar(&count, "count", 0, "stop after this many messages (default never)")
	f.StringVar(&req.Hardware, "hardware", "",
		"only messages to or from the client with this hardware address")
	f.StringVar(&req.ClientId, "client-id", "",
		"only messages with this client identifier (option 61): hex digits with the type octet, or text:NAME")
	f.StringVar(&req.Address, "address", "",
		"only messages whose source, destination or client address is this IPv4 or IPv6 address")
	f.StringVar(&req.Interface, "interface", "", "only messages on this interface of the node")
	f.StringVar(&node, "node", "", "capture on this node (default: the node that dhcpctl is connected to)")
	f.BoolVar(&all, "all-nodes", false, "capture on all nodes; requires --server or --context")
	return invocation.AboutOneNode(c)
}

// runCapture prints the captured messages or writes them to a file. It stops after the given number of
// messages; 0 means no limit.
func runCapture(inv *invocation.Invocation, ctx context.Context, streams []*captureStream, file string,
	messages int) error {
	var names []string
	var sources []capture.Source
	for _, s := range streams {
		names = append(names, s.node)
		for _, name := range s.interfaces {
			sources = append(sources, capture.Source{Node: s.node, Interface: name})
		}
		if len(s.interfaces) == 0 {
			sources = append(sources, capture.Source{Node: s.node})
		}
	}
	fmt.Fprintf(inv.Err, "capturing on %s, press Ctrl-C to stop\n", output.Join(names))
	if file == "" {
		return followCapture(inv, ctx, streams, messages, func(node string, m *adminv1.CapturedMessage) error {
			if len(streams) > 1 {
				m.Interface = node + ":" + m.GetInterface()
			}
			return showMessage(inv, m)
		})
	}
	out := output.Raw(inv.Out)
	closeFile := func() error { return nil }
	if file != "-" {
		f, err := createPrivate(file)
		if err != nil {
			return err
		}
		out, closeFile = f, f.Close
	}
	w, err := capture.NewWriter(out, "dhcpctl "+version(), sources, time.Now())
	if err == nil {
		err = errors.Join(followCapture(inv, ctx, streams, messages, w.Write), w.Close())
	}
	return errors.Join(err, closeFile())
}

// createPrivate is like os.Create, but only the user can read the file, even if it existed before. A capture
// contains personal data, and nonces that clients trust. A pipe or a device keeps its mode.
func createPrivate(name string) (*os.File, error) {
	if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
		if err := os.Chmod(name, 0o600); err != nil {
			return nil, err
		}
	}
	return os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
}

// showMessage prints one message.
func showMessage(inv *invocation.Invocation, m *adminv1.CapturedMessage) error {
	return inv.ShowOne(m, func() error {
		way := "heard"
		if m.GetSent() {
			way = "sent"
		}
		_, err := fmt.Fprintf(inv.Out, "%s  %-5s  %-8s  %-8s  %-17s  %s > %s  %s\n",
			m.GetTime().AsTime().Local().Format("15:04:05.000000"), way, m.GetInterface(), m.GetType(),
			output.OrNone(m.GetHardware()), m.GetSource(), m.GetDestination(), m.GetOutcome())
		return err
	})
}

const (
	// captureStartMax is the timeout for a node to start a capture.
	captureStartMax = 5 * time.Second
	// reorderWindow is the time for which a message is buffered so that older messages from other nodes can be
	// shown first. A node delays a message by up to a second, until it knows the outcome of the exchange.
	reorderWindow = 2 * time.Second
)

// captureStream is the stream of messages that one node captures.
type captureStream struct {
	node       string
	interfaces []string
	link       *invocation.Link
	stream     grpc.ServerStreamingClient[adminv1.CaptureMessagesResponse]
}

// startCaptures starts a capture on the node that dhcpctl is connected to, or on all nodes. If some nodes
// cannot capture, it prints their errors and continues with the other nodes.
func startCaptures(inv *invocation.Invocation, ctx context.Context, c *cobra.Command,
	req *adminv1.CaptureMessagesRequest,
	all bool,
) ([]*captureStream, error) {
	conn, err := inv.Dial(c)
	if err != nil {
		return nil, err
	}
	if !all {
		one, err := startCapture(inv, ctx, inv.Link, conn, req)
		return []*captureStream{one}, err
	}
	members, err := inv.API(c).ListNodes(c.Context(), &adminv1.ListNodesRequest{})
	if err != nil {
		return nil, err
	}
	streams := make([]*captureStream, len(members.GetNodes()))
	failures := make([]string, len(streams)) // the error of each node; empty if the node is capturing
	var asked sync.WaitGroup
	for i, n := range members.GetNodes() {
		asked.Go(func() {
			there, err := inv.Link.To(n)
			if err != nil {
				failures[i] = err.Error()
				return
			}
			conn, err := there.Connect()
			if err == nil {
				context.AfterFunc(ctx, func() { _ = conn.Close() })
				streams[i], err = startCapture(inv, ctx, there, conn, req)
			}
			if err != nil {
				failures[i] = fmt.Sprintf("node %s: %s", n.GetName(), there.DescribeError(err))
			}
		})
	}
	asked.Wait()
	for _, why := range failures {
		if why != "" {
			fmt.Fprintf(inv.Err, "not captured: %s\n", why)
		}
	}
	streams = slices.DeleteFunc(streams, func(s *captureStream) bool { return s == nil })
	if len(streams) == 0 {
		return nil, invocation.Exit(invocation.ExitUnreachable)
	}
	return streams, nil
}

// startCapture starts a capture on a node, and returns when the node has confirmed the start.
func startCapture(inv *invocation.Invocation, ctx context.Context, l *invocation.Link, conn *grpc.ClientConn,
	req *adminv1.CaptureMessagesRequest,
) (*captureStream, error) {
	ctx, cancel := context.WithCancel(ctx)
	timeout := time.AfterFunc(cmp.Or(inv.Timeout, captureStartMax), cancel)
	stream, err := adminv1.NewCaptureServiceClient(conn).CaptureMessages(ctx, req)
	var first *adminv1.CaptureMessagesResponse
	if err == nil {
		first, err = stream.Recv()
	}
	if !timeout.Stop() {
		err = status.Error(codes.DeadlineExceeded, "no answer in time")
	}
	if err != nil {
		cancel()
		return nil, err
	}
	return &captureStream{first.GetNodeName(), first.GetInterfaces(), l, stream}, nil
}

// captureItem is a message from a stream, or the error that ended the stream.
type captureItem struct {
	from    *captureStream
	message *adminv1.CapturedMessage
	err     error
}

// receive sends the messages of the stream to a channel until the stream or ctx ends.
func (s *captureStream) receive(ctx context.Context, to chan<- captureItem) {
	for {
		resp, err := s.stream.Recv()
		select {
		case to <- captureItem{s, resp.GetMessage(), err}:
		case <-ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}

// followCapture merges the streams and passes their messages to show, sorted by time. It stops after the
// given number of messages (0: no limit), when the user interrupts it, or when all streams have ended. Then
// it prints the number of messages.
func followCapture(inv *invocation.Invocation, ctx context.Context, streams []*captureStream, messages int,
	show func(node string, m *adminv1.CapturedMessage) error,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	received := make(chan captureItem)
	for _, s := range streams {
		go s.receive(ctx, received)
	}
	wait := reorderWindow
	if len(streams) == 1 {
		wait = 0
	}
	tick := time.NewTicker(reorderWindow / 20)
	defer tick.Stop()
	var queue capture.Queue
	var failed error
	total, dropped := 0, make(map[capture.Source]uint64)
	for open := len(streams); open > 0 && (messages == 0 || total < messages) && ctx.Err() == nil; {
		select {
		case <-ctx.Done():
		case <-tick.C:
		case m := <-received:
			switch {
			case ctx.Err() != nil:
			case m.err != nil:
				open--
				failed = streamEnded(inv, m, open)
			default:
				total++
				dropped[capture.Source{Node: m.from.node, Interface: m.message.GetInterface()}] = m.message.GetDropped()
				queue.Add(m.from.node, m.message, time.Now())
			}
		}
		if err := queue.Pass(time.Now().Add(-wait), show); err != nil {
			return err
		}
	}
	if err := errors.Join(queue.Pass(time.Now(), show), failed); err != nil {
		return err
	}
	missing := uint64(0)
	for _, n := range dropped {
		missing += n
	}
	fmt.Fprintf(inv.Err, "%s, %d more dropped\n", output.Count(uint64(total), "message"), missing)
	return nil
}

// streamEnded reports that a node has stopped capturing, if other streams are still open. For the last stream
// it returns the error instead, or nil if the node closed the stream normally.
func streamEnded(inv *invocation.Invocation, last captureItem, open int) error {
	switch {
	case open > 0:
		fmt.Fprintf(inv.Err, "capture stopped: node %s: %s\n", last.from.node,
			last.from.link.DescribeError(last.err))
		return nil
	case errors.Is(last.err, io.EOF):
		return nil
	}
	return last.err
}
