package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Capture is a running dumpcap that writes the packets of an interface to a file. tshark would start the same
// program, but only after spending more than a second of CPU time on its dissectors.
type Capture struct {
	File string // pcapng
	cmd  *exec.Cmd
}

// StartCapture captures the DHCP and RARP packets on interface ifname of h until Stop is called.
func (l *Lab) StartCapture(ctx context.Context, h *Host, ifname string) (*Capture, error) {
	file := filepath.Join(l.dir, fmt.Sprintf("%s-%s.pcapng", h.Name, ifname))
	return l.startCapture(ctx, h.Space, ifname, file)
}

// CaptureLink captures all DHCP and RARP packets on a link, regardless of sender and destination, until Stop
// is called.
func (l *Lab) CaptureLink(ctx context.Context, link Link) (*Capture, error) {
	file := filepath.Join(l.dir, string(link)+".pcapng")
	return l.startCapture(ctx, l.switchSpace(), string(link), file)
}

func (l *Lab) startCapture(ctx context.Context, space, ifname, file string) (*Capture, error) {
	h := &Host{Name: space, Space: space, lab: l}
	// In promiscuous mode, a bridge interface also receives the frames that the bridge forwards between its
	// ports. The buffer of 16 MB holds the messages of some thousand clients while dumpcap waits for a processor.
	cmd := h.Command(context.WithoutCancel(ctx), "dumpcap", "-q", "-B", "16", "-i", ifname, "-w", file,
		"-f", "udp port 67 or udp port 68 or udp port 546 or udp port 547 or rarp")
	var said syncBuffer
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("dumpcap: %w (Debian package tshark)", err)
	}
	err := Poll(ctx, "capture on "+ifname, 20*time.Second, func(context.Context) error {
		if text := said.String(); !strings.Contains(text, "File: ") {
			return fmt.Errorf("dumpcap said %q", text)
		}
		return nil
	})
	if err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return nil, err
	}
	return &Capture{File: file, cmd: cmd}, nil
}

// quietLooks is the number of consecutive checks in which the file must not grow before Stop considers it
// complete. The kernel delivers captured packets in blocks, up to a quarter of a second late.
const quietLooks = 6

// Stop ends the capture once all received packets are written, and waits until the file is complete.
func (c *Capture) Stop() error {
	size, quiet := int64(-1), 0
	err := Poll(context.Background(), "the end of "+c.File, 20*time.Second, func(context.Context) error {
		info, err := os.Stat(c.File)
		switch {
		case err != nil:
			return err
		case info.Size() != size:
			size, quiet = info.Size(), 0
		default:
			quiet++
		}
		if quiet < quietLooks {
			return fmt.Errorf("still growing, %d octets", size)
		}
		return nil
	})
	if stopped := c.cmd.Process.Signal(syscall.SIGINT); stopped != nil {
		return stopped
	}
	return errors.Join(err, c.cmd.Wait())
}

// Filter returns one line for each captured packet that matches a tshark display filter. The line has the
// given fields, or tshark's summary if no fields are given.
func (c *Capture) Filter(ctx context.Context, filter string, fields ...string) ([]string, error) {
	args := []string{"-n", "-r", c.File, "-Y", filter}
	if len(fields) > 0 {
		args = append(args, "-T", "fields")
		for _, f := range fields {
			args = append(args, "-e", f)
		}
	}
	out, err := exec.CommandContext(ctx, "tshark", args...).Output()
	if err != nil {
		return nil, fmt.Errorf("tshark -Y %q: %w", filter, err)
	}
	var lines []string
	for line := range strings.Lines(string(out)) {
		lines = append(lines, strings.TrimRight(line, "\n"))
	}
	return lines, nil
}
