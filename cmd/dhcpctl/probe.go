package main

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/ops/load"
	"port67/storage/configfile"
	"port67/storage/option"
)

// probe holds the flags of the probe command.
type probe struct {
	load.Probe
	clientLocation
	hardware string
}

// clientLocation holds the flags that locate the simulated clients: on a link, or behind a relay agent.
type clientLocation struct {
	link, relay string
	ask         []string
}

func (s *clientLocation) flags(f *pflag.FlagSet) {
	f.StringVar(&s.link, "interface", "", "send as a client on the link of this interface")
	f.StringVar(&s.relay, "relay", "", "send as a relay agent with this local address (giaddr)")
	f.StringSliceVar(&s.ask, "dhcp-server", nil, "send to these DHCP servers, with --relay")
}

// complete returns the interface or the relay agent.
func (s *clientLocation) complete(c *cobra.Command) (link string, agent load.Relay, err error) {
	if (s.link == "") == (s.relay == "") {
		return "", agent, cli.Usagef(c, "%s: either --interface or --relay is required", c.CommandPath())
	}
	if (s.relay == "") != (len(s.ask) == 0) {
		return "", agent, cli.Usagef(c, "--relay and --dhcp-server must be used together: they specify the relay "+
			"agent and the servers that it sends to")
	}
	if s.link != "" {
		if _, err := net.InterfaceByName(s.link); err != nil {
			return "", agent, fmt.Errorf("interface %s: %w: see ip link", s.link, err)
		}
		return s.link, agent, nil
	}
	if agent.GIAddr, err = netip.ParseAddr(s.relay); err != nil || !agent.GIAddr.Is4() {
		return "", agent, cli.Usagef(c, "--relay %s: must be an IPv4 address", s.relay)
	}
	for _, text := range s.ask {
		a, err := netip.ParseAddr(text)
		if err != nil || !a.Is4() {
			return "", agent, cli.Usagef(c, "--dhcp-server %s: must be an IPv4 address", text)
		}
		agent.Servers = append(agent.Servers, a)
	}
	return "", agent, nil
}

// probeCommand returns the command that simulates one client.
func probeCommand(inv *invocation.Invocation) *cobra.Command {
	var p probe
	c := &cobra.Command{
		Use:   "probe",
		Short: "Send a DHCPDISCOVER, and show which servers answer",
		Long: `Send a DHCPDISCOVER as a client would, and show all answers with their options. Use this
command to check which DHCP servers answer on a link, including rogue servers. It needs
root, but no access to the cluster.

With --interface the client is on the link of that interface. With --relay the command
acts as a relay agent, and sends to each --dhcp-server; the relay address must belong to
this machine and lie in a configured subnet. Run the command on a machine that is not a
node: a node does not receive messages from itself.

By default the client accepts no offer, so it gets no lease. With --bind, the client
accepts the first offer, and releases the address at once. The exit code is 1 if no
server answers.`,
		Example: `  dhcpctl probe --interface eth0
  dhcpctl probe --interface eth0 --bind
  dhcpctl probe --relay 10.68.0.1 --dhcp-server 10.67.0.2,10.67.0.3 --circuit-id port-7`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := p.complete(c); err != nil {
				return err
			}
			if p.Bind && p.hardware != "" {
				if err := inv.Confirm(c, "If %s has a lease, this releases it. Continue?", p.hardware); err != nil {
					return err
				}
			}
			return runProbe(inv, c, &p)
		},
	}
	f := c.Flags()
	p.clientLocation.flags(f)
	f.StringVar(&p.Circuit, "circuit-id", "", "circuit ID that the relay agent adds (option 82), as text")
	cli.Requires(f, "circuit-id", "relay")
	f.StringVar(&p.hardware, "hardware", "",
		"hardware address of the client (default: derived from this machine's address)")
	f.BoolVar(&p.Bind, "bind", false, "accept the first offer, and release the address at once")
	f.DurationVar(&p.Wait, "wait", 2*time.Second, "how long to wait for answers")
	f.BoolVarP(&inv.Yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// complete validates the flags, and fills in the fields that no flag sets directly.
func (p *probe) complete(c *cobra.Command) (err error) {
	if p.Interface, p.Relay, err = p.clientLocation.complete(c); err != nil {
		return err
	}
	made := net.HardwareAddr{0x02, 0x67, 0, 0, 0, 0}
	if p.Interface == "" {
		copy(made[2:], p.Relay.GIAddr.AsSlice())
	} else if at, err := net.InterfaceByName(p.Interface); err == nil && len(at.HardwareAddr) == 6 {
		copy(made[2:], at.HardwareAddr[2:])
	}
	if p.hardware != "" {
		hw, err := configfile.ParseHardware(p.hardware)
		if err != nil || len(hw) != 6 {
			return cli.Usagef(c, "--hardware %s: must be an Ethernet address, as in 02:67:00:00:00:01", p.hardware)
		}
		made = hw
	}
	p.Hardware = [6]byte(made)
	return nil
}

// runProbe runs the simulated client. It prints each message as it is sent or received, or all messages at
// the end for JSON and YAML output.
func runProbe(inv *invocation.Invocation, c *cobra.Command, p *probe) error {
	ctx, stop := untilStopped(c)
	defer stop()
	people := !slices.Contains([]string{"json", "yaml"}, inv.Format)
	var messages []any
	err := p.Run(ctx, func(s load.ProbeMessage) {
		if people {
			printMessage(inv, s, net.HardwareAddr(p.Hardware[:]).String())
			return
		}
		messages = append(messages, messageFields(s))
	})
	if !people {
		if err := inv.ShowFields([]output.Field{{Name: "messages", Value: messages}}, nil); err != nil {
			return err
		}
	}
	if errors.Is(err, load.ErrNoAnswer) {
		return fmt.Errorf("%w within %v: dhcpctl capture --hardware %v shows whether a node receives the message",
			err, p.Wait, net.HardwareAddr(p.Hardware[:]))
	}
	return err
}

// printMessage prints one message.
func printMessage(inv *invocation.Invocation, s load.ProbeMessage, client string) {
	address := ""
	if s.Address.IsValid() {
		address = " " + s.Address.String()
	}
	if !s.From.IsValid() {
		fmt.Fprintf(inv.Out, "%s%s from %s\n", s.Type, address, client)
		return
	}
	after := s.After.Round(10 * time.Microsecond)
	fmt.Fprintf(inv.Out, "%s%s by %v after %v\n", s.Type, address, s.From, after)
	for _, o := range s.Options {
		name, value := formatOption(o)
		fmt.Fprintf(inv.Out, "  %-3d %-26s %s\n", o.Code, name, value)
	}
}

// formatOption returns an option's name and value in the notation of the configuration file. Where possible,
// the client library decodes the value, so that the server's encoding is not checked by the server's own
// code.
func formatOption(o load.ProbeOption) (name, value string) {
	definitions := option.NewDefinitions(nil, nil)
	def := definitions.ByCode(o.Code)
	if name = def.Name; name == "" {
		name = fmt.Sprintf("option-%d", o.Code)
	}
	value = load.FormatOption(o.Code, o.Data)
	if value != "" {
		return name, value
	}
	if v, err := definitions.Decode(def, o.Data); err == nil {
		return name, option.Format(v)
	}
	return name, option.Raw(o.Data)
}

// messageFields returns one message for JSON and YAML output.
func messageFields(s load.ProbeMessage) []output.Field {
	fields := []output.Field{{Name: "type", Value: s.Type.String()}}
	if s.Address.IsValid() {
		fields = append(fields, output.Field{Name: "address", Value: s.Address.String()})
	}
	if !s.From.IsValid() {
		return fields
	}
	var options []any
	for _, o := range s.Options {
		name, value := formatOption(o)
		options = append(options, []output.Field{
			{Name: "code", Value: o.Code}, {Name: "name", Value: name}, {Name: "value", Value: value},
		})
	}
	return append(fields, output.Field{Name: "from", Value: s.From.String()},
		output.Field{Name: "after", Value: fmt.Sprintf("%.6fs", s.After.Seconds())},
		output.Field{Name: "options", Value: options})
}
