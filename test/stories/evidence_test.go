package stories

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"
	"google.golang.org/grpc"
)

// The files that explain a failed world. A second run of its story may pass.
const (
	storyFile   = "world.story"
	failureFile = "failure.txt"
	// logFile has the events of nodes, clients and operators. They share one file, because many events have the
	// same virtual time, so only their lines show their order.
	logFile = "events.log"
)

// openLog creates the log of the world in dir. The log has no buffer, so it is complete even after a panic.
func openLog(dir string) (*slog.Logger, error) {
	file, err := os.Create(filepath.Join(dir, logFile))
	if err != nil {
		return nil, err
	}
	return slog.New(slog.NewTextHandler(file, &slog.HandlerOptions{Level: slog.LevelDebug})), nil
}

// saveEvidence saves the files of the world that has failed in dir, and returns the text that says where.
func saveEvidence(dir, story, failure string) string {
	events, readErr := os.ReadFile(filepath.Join(dir, logFile))
	to, err := os.MkdirTemp("", "port67-failed-world-")
	if err != nil {
		return fmt.Sprintf("the world is not saved: %v\n", err)
	}
	save := func(name string, content []byte) error { return os.WriteFile(filepath.Join(to, name), content, 0o600) }
	err = errors.Join(readErr, save(storyFile, []byte(story)), save(failureFile, []byte(failure)), save(logFile, events))
	text := fmt.Sprintf("the story and the log are saved in %s\n", to)
	if err != nil {
		text += fmt.Sprintf("but not completely: %v\n", err)
	}
	if *logs {
		text += string(events)
	}
	return text
}

// logMessage4 logs a DHCPv4 message of the client, or a reply to it.
func (c *client) logMessage4(event string, m *dhcpv4.DHCPv4, attrs ...any) {
	attrs = append(attrs, "client", c.card.String(), "type", m.MessageType(), "xid", xid(m.TransactionID[:]))
	if m.OpCode == dhcpv4.OpcodeBootRequest {
		attrs = append(attrs, "ciaddr", m.ClientIPAddr, "requested", m.RequestedIPAddress())
	} else {
		attrs = append(attrs, "yiaddr", m.YourIPAddr)
	}
	c.w.log.Info(event, append(attrs, "lease", m.IPAddressLeaseTime(0), "server", m.ServerIdentifier())...)
}

// logMessage6 logs a DHCPv6 message of the client, or a reply to it.
func (c *client) logMessage6(event string, m *dhcpv6.Message, attrs ...any) {
	attrs = append(attrs, "client", c.card.String(), "type", m.MessageType, "xid", xid(m.TransactionID[:]))
	statuses := m.Options.Get(dhcpv6.OptionStatusCode)
	for _, ia := range m.Options.IANA() {
		statuses = append(statuses, ia.Options.Get(dhcpv6.OptionStatusCode)...)
	}
	for _, ia := range m.Options.IAPD() {
		statuses = append(statuses, ia.Options.Get(dhcpv6.OptionStatusCode)...)
	}
	c.w.log.Info(event, append(attrs, "leases", lifetimes(m), "statuses", statuses)...)
}

// receivers names the nodes that a message is sent to.
func receivers(only netip.Addr) string {
	if only.IsValid() {
		return only.String()
	}
	return "all"
}

// xid returns a transaction ID as the number that the nodes log.
func xid(octets []byte) (number uint32) {
	for _, octet := range octets {
		number = number<<8 | uint32(octet)
	}
	return number
}

// logCall logs a call of the admin API with its result.
func (p *process) logCall(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption,
) error {
	log := p.m.w.log.With("machine", p.m.name, "method", method)
	log.Info("CALLS", "request", request)
	err := invoke(ctx, method, request, reply, conn, options...)
	log.Info("CALLED", "error", err)
	return err
}

// String describes the plan for the log.
func (p *plan) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "pool %d-%d, mask %d, prefixes /%d, lease %v, own times %v, factor %t", p.first, p.last,
		p.mask, p.delegated, p.lease, p.own, p.hasFactor)
	for i, c := range p.residents {
		if p.reserved[i] != 0 {
			fmt.Fprintf(&b, ", %v for %v", officeAddr(c.six, p.reserved[i]), c.card)
		}
	}
	return b.String()
}

// briefStory has clients of both families and a change of the administrator.
const briefStory = "office 12s\nfound n1\ntenant\nwait 3s\n"

func TestFailedWorld_IsSaved(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	const story = briefStory + "stop n2\n"
	v, _ := playApart(t, story)
	place := regexp.MustCompile(`saved in (.+)`).FindStringSubmatch(v.Failure)
	if place == nil {
		t.Fatalf("got the failure %q, want one that names a folder", v.Failure)
	}
	for file, patterns := range map[string][]string{
		storyFile:   {"^" + story + "$"},
		failureFile: {`^line 5 \(stop n2\): the node is down`},
		logFile: {
			`STEP line 5`,
			`msg=exchange machine=n1 .*outcome=`,
			`msg=SENDS .*type=DISCOVER`,
			`msg=SENDS .*type=SOLICIT`,
			`msg=GETS machine=n1 .*type=ACK .*yiaddr=10\.4\.0\.\d+ lease=12s`,
			`msg=GETS machine=n1 .*type=REPLY .*2001:db8:4::\w+/128:12s`,
			`CHANGE .*plan="pool \d+-\d+`,
			`msg=CALLS machine=n1 .*ApplyConfig request=.*subnets:`,
		},
	} {
		content, err := os.ReadFile(filepath.Join(place[1], file))
		if err != nil {
			t.Fatal(err)
		}
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).Match(content) {
				t.Errorf("%s has no match for %q", file, pattern)
			}
		}
	}
}

func TestPassedWorld_LeavesNothing(t *testing.T) {
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	if v, _ := playApart(t, "empty\nfound n1\n"); v.Failure != "" {
		t.Fatal(v.Failure)
	}
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Errorf("got %v, %v in the temporary folder, want nothing", left, err)
	}
}
