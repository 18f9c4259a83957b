package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/ops/capture"
	adminv1 "port67/proto/admin/v1"
)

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
	link       *link
	stream     grpc.ServerStreamingClient[adminv1.CaptureMessagesResponse]
}

// startCaptures starts a capture on the node that dhcpctl is connected to, or on all nodes. If some nodes
// cannot capture, it prints their errors and continues with the other nodes.
func (t *tool) startCaptures(ctx context.Context, c *cobra.Command, req *adminv1.CaptureMessagesRequest,
	all bool,
) ([]*captureStream, error) {
	conn, err := t.dial(c)
	if err != nil {
		return nil, err
	}
	if !all {
		one, err := t.startCapture(ctx, t.link, conn, req)
		return []*captureStream{one}, err
	}
	members, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
		adminv1.ClusterServiceClient.ListNodes, &adminv1.ListNodesRequest{})
	if err != nil {
		return nil, err
	}
	streams := make([]*captureStream, len(members.GetNodes()))
	failures := make([]string, len(streams)) // the error of each node; empty if the node is capturing
	var asked sync.WaitGroup
	for i, n := range members.GetNodes() {
		asked.Go(func() {
			there, err := t.link.to(n)
			if err != nil {
				failures[i] = err.Error()
				return
			}
			conn, err := there.connect()
			if err == nil {
				context.AfterFunc(ctx, func() { _ = conn.Close() })
				streams[i], err = t.startCapture(ctx, there, conn, req)
			}
			if err != nil {
				failures[i] = fmt.Sprintf("node %s: %s", n.GetName(), there.describeError(err))
			}
		})
	}
	asked.Wait()
	for _, why := range failures {
		if why != "" {
			fmt.Fprintf(t.err, "not captured: %s\n", why)
		}
	}
	streams = slices.DeleteFunc(streams, func(s *captureStream) bool { return s == nil })
	if len(streams) == 0 {
		return nil, &doneError{exitUnreachable}
	}
	return streams, nil
}

// startCapture starts a capture on a node, and returns when the node has confirmed the start.
func (t *tool) startCapture(ctx context.Context, l *link, conn *grpc.ClientConn,
	req *adminv1.CaptureMessagesRequest,
) (*captureStream, error) {
	ctx, cancel := context.WithCancel(ctx)
	timeout := time.AfterFunc(cmp.Or(t.wait, captureStartMax), cancel)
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

// follow merges the streams and passes their messages to show, sorted by time. It stops after the given
// number of messages (0: no limit), when the user interrupts it, or when all streams have ended. Then it
// prints the number of messages.
func (t *tool) follow(ctx context.Context, streams []*captureStream, messages int,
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
				failed = t.streamEnded(m, open)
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
	fmt.Fprintf(t.err, "%s, %d more dropped\n", count(uint64(total), "message"), missing)
	return nil
}

// streamEnded reports that a node has stopped capturing, if other streams are still open. For the last stream
// it returns the error instead, or nil if the node closed the stream normally.
func (t *tool) streamEnded(last captureItem, open int) error {
	switch {
	case open > 0:
		fmt.Fprintf(t.err, "capture stopped: node %s: %s\n", last.from.node, last.from.link.describeError(last.err))
		return nil
	case errors.Is(last.err, io.EOF):
		return nil
	}
	return last.err
}
