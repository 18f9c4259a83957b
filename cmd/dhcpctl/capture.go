package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"port67/ops/capture"
	adminv1 "port67/proto/admin/v1"
)

// captureCommand returns the command that shows the messages a node receives and sends.
func (t *tool) captureCommand() *cobra.Command {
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
some are dropped and counted.`,
		Example: `  dhcpctl capture --hardware 02:67:00:00:00:01
  dhcpctl capture -w dhcp.pcapng --count 1000
  dhcpctl --context lab capture --node n2 -w - | wireshark -k -i -
  dhcpctl --context lab capture --all-nodes -w dhcp.pcapng`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if count < 0 {
				return usagef(c, "--count %d: must not be negative", count)
			}
			if all && node != "" {
				return usagef(c, "--all-nodes and --node cannot be used together")
			}
			if err := t.switchToNode(c, node); err != nil {
				return err
			}
			ctx, stop := untilStopped(c)
			defer stop()
			streams, err := t.startCaptures(ctx, c, req, all)
			if err != nil {
				return err
			}
			return t.capture(ctx, streams, file, count)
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
	return aboutOneNode(c)
}

// capture prints the captured messages or writes them to a file. It stops after the given number of messages;
// 0 means no limit.
func (t *tool) capture(ctx context.Context, streams []*captureStream, file string, messages int) error {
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
	fmt.Fprintf(t.err, "capturing on %s, press Ctrl-C to stop\n", joinList(names))
	if file == "" {
		return t.follow(ctx, streams, messages, func(node string, m *adminv1.CapturedMessage) error {
			if len(streams) > 1 {
				m.Interface = node + ":" + m.GetInterface()
			}
			return t.showMessage(m)
		})
	}
	out := raw(t.out)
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
		err = errors.Join(t.follow(ctx, streams, messages, w.Write), w.Close())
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
func (t *tool) showMessage(m *adminv1.CapturedMessage) error {
	return t.showOne(m, func() error {
		way := "heard"
		if m.GetSent() {
			way = "sent"
		}
		_, err := fmt.Fprintf(t.out, "%s  %-5s  %-8s  %-8s  %-17s  %s > %s  %s\n",
			m.GetTime().AsTime().Local().Format("15:04:05.000000"), way, m.GetInterface(), m.GetType(),
			orNone(m.GetHardware()), m.GetSource(), m.GetDestination(), m.GetOutcome())
		return err
	})
}
