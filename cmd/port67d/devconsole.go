package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"

	"port67/client"
	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
)

const (
	// linkWait is the time for which port67d dev waits for its node to create the console link.
	linkWait = 30 * time.Second
	// linkPause is the pause between two attempts.
	linkPause = 200 * time.Millisecond
)

// showConsole waits for the node to start, and prints a one-time login link for its console.
func showConsole(ctx context.Context, socket string, out io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, linkWait)
	defer cancel()
	conn, err := client.Dial(client.Options{Socket: socket})
	if err != nil {
		fmt.Fprintf(out, "The web console cannot be opened: %v\n", err)
		return
	}
	defer conn.Close()
	for {
		resp, err := adminv1.NewAccessServiceClient(conn).CreateLoginLink(ctx, &adminv1.CreateLoginLinkRequest{},
			grpc.WaitForReady(true))
		if err == nil && !resp.GetReadOnly() {
			fmt.Fprintf(out, "Open the web console with this link, which works once within ten minutes:\n  %s\n", resp.GetUrl())
			return
		}
		if !wallclock.Sleep(ctx, linkPause) {
			return // The node was stopped, or did not start in time.
		}
	}
}
