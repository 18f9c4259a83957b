package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"

	"port67/client"
	adminv1 "port67/proto/admin/v1"
)

const (
	// linkWait is how long port67d dev waits for its node before it gives up the link to the console.
	linkWait = 30 * time.Second
	// linkPause is how long it rests between two attempts.
	linkPause = 200 * time.Millisecond
)

// showConsole writes a link that opens the console of a node that is about to start, and logs in once.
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
		if err == nil {
			fmt.Fprintf(out, "Open the web console with this link, which works once within ten minutes:\n  %s\n", resp.GetUrl())
			return
		}
		select {
		case <-time.After(linkPause):
		case <-ctx.Done():
			return // Who has ended the node needs no link.
		}
	}
}
