package main

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/readtext"
	adminv1 "port67/proto/admin/v1"
)

// explainFlags holds the flags of explain, which describe a client's message.
type explainFlags struct {
	adminv1.ExplainRequest
	options []string
	file    string
	arch    uint16
	node    string
}

// explainCommand returns the command that explains what a client would get.
func explainCommand(inv *invocation.Invocation) *cobra.Command {
	var d explainFlags
	c := &cobra.Command{
		Use:   "explain",
		Short: "Explain what a client would get, and why",
		Long: `Explain how a node would answer a client, and why. The output shows the client's subnet,
classes and reservation, the addresses that were considered, and where each option comes
from. If the client would get no answer, the reason is shown. Nothing is sent, changed
or reserved.

The output shows what the queried node would do if the other nodes did not answer. A
class is shown as undecided if the node could not compile the class's test, and as unused
if nothing in the configuration depends on the class.

The output begins with the client's last real message, if a node remembers one. With
only --hardware, --client-id or --duid, the client's location and options come from that
message, or else from the client's lease.

Describe another message with flags, or give a captured message with --packet. Specify
another location with one of these flags:
  --link         a subnet, a shared network, or a relay agent's address on the client's link
                 (giaddr, or the DHCPv6 link address)
  --relay        the address of the client's relay agent
  --interface    an interface of the node, for a client on the same link

With --message request, give --ciaddr for a renewal, --requested-address for a client
that has restarted (INIT-REBOOT), or both --requested-address and --server-id for a
client that accepts an offer.

For DHCPv4, a flag replaces only its own option in the client's remembered message. For
DHCPv6, any flag other than --duid discards all options of the remembered message.`,
		Example: `  dhcpctl explain --hardware 02:67:00:00:00:01
  dhcpctl explain --hardware 02:67:00:00:00:01 --link 10.67.0.0/16
  dhcpctl explain --hardware 02:67:00:00:00:01 --relay 10.68.0.1 --circuit-id text:ge-0/0/1 \
      --vendor-class PXEClient:Arch:00007 --arch 7 --request 1,3,6,66,67
  dhcpctl explain --duid 00:03:00:01:02:67:00:00:00:01 --delegation --link 2001:db8:67::/64
  dhcpctl explain --duid 00:03:00:01:02:67:00:00:00:01 --link 2001:db8:68::1 --hostname desk
  dhcpctl explain --message request --hardware 02:67:00:00:00:05 --ciaddr 10.67.1.5
  dhcpctl explain --hardware 02:67:00:00:00:01 --file boot.ipxe
  dhcpctl explain --packet heard.hex --interface eth0 -o json | jq .outcome`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := d.complete(c, inv.In); err != nil {
				return err
			}
			if err := switchToNode(inv, c, d.node); err != nil {
				return err
			}
			resp, err := inv.API(c).Explain(c.Context(), &d.ExplainRequest)
			if err != nil {
				return err
			}
			if why := resp.GetScriptRefusal(); d.File != "" && resp.GetScript() == "" {
				return fmt.Errorf("%s: %s", d.File, cmp.Or(why, "the node has no such script"))
			}
			return inv.Show(resp, func(wide bool) error {
				if d.File != "" {
					_, err := fmt.Fprint(inv.Out, resp.GetScript())
					return err
				}
				return printExplanation(inv, resp, wide)
			})
		},
	}
	d.flags(c)
	return invocation.AboutOneNode(c)
}

// flags adds the flags that describe a message and its path.
func (d *explainFlags) flags(c *cobra.Command) {
	f, r := c.Flags(), &d.ExplainRequest
	f.StringVar(&r.Message, "message", "", "type of the message: discover (default), request, inform or bootp")
	f.StringVar(&r.Hardware, "hardware", "", "hardware address of the client, as in 02:67:00:00:00:01")
	f.StringVar(&r.ClientId, "client-id", "",
		"client identifier (option 61): hex digits with the type octet, or text:NAME")
	f.StringVar(&r.Duid, "duid", "", "DUID of a DHCPv6 client, in hex digits: explain its SOLICIT")
	f.Uint32Var(&r.Iaid, "iaid", 1, "with --duid: number of the client's identity association (IAID)")
	f.BoolVar(&r.Delegation, "delegation", false, "with --duid: the client asks for a prefix, too")
	cli.Requires(f, "iaid", "duid")
	cli.Requires(f, "delegation", "duid")
	f.StringVar(&r.Hostname, "hostname", "",
		"host name that the client sends (option 12, or DHCPv6 option 39)")
	f.StringVar(&r.RequestedAddress, "requested-address", "", "address that the client requests (option 50)")
	f.StringVar(&r.Ciaddr, "ciaddr", "", "address that the client uses now")
	f.StringVar(&r.ServerId, "server-id", "", "server whose offer the client accepts (option 54)")
	f.StringVar(&r.VendorClass, "vendor-class", "", "vendor class identifier (option 60)")
	f.StringVar(&r.UserClass, "user-class", "", "user class (option 77)")
	f.Uint16Var(&d.arch, "arch", 0, "client architecture, for network boot (option 93)")
	f.StringArrayVar(&d.options, "option", nil,
		"NAME=VALUE: another option of the client, written as in the configuration; may be repeated")
	f.StringSliceVar(&r.Requested, "request", nil,
		"options that the client requests, by name or code (option 55)")
	f.StringVar(&r.File, "file", "", "name in boot-scripts: print only that script, as the client would get it")
	f.BoolVar(&r.Broadcast, "broadcast", false, "the client sets its broadcast flag")
	f.StringVar(&r.Relay, "relay", "", "address of the relay agent (giaddr)")
	f.StringVar(&r.CircuitId, "circuit-id", "",
		"circuit ID from the relay agent (option 82), or DHCPv6 interface ID: hex digits or text:NAME")
	f.StringVar(&r.RemoteId, "remote-id", "", "remote ID from the relay agent: hex digits or text:NAME")
	f.StringVar(&r.RelayId, "relay-id", "", "relay ID from the relay agent: hex digits or text:NAME")
	f.StringVar(&r.Interface, "interface", "", "interface on which the node would receive the message")
	f.StringVar(&r.Link, "link", "",
		"subnet or shared network of the client, or a relay agent's address on the client's link")
	f.StringVar(&d.file, "packet", "",
		"file with a captured message: its UDP payload in hex digits; - is standard input")
	f.StringVar(&d.node, "node", "", "node that would answer (default: the node that dhcpctl is connected to)")
}

// complete validates the flags, and fills in the request fields that no flag sets directly.
func (d *explainFlags) complete(c *cobra.Command, in io.Reader) error {
	if c.Flags().Changed("interface") && c.Flags().Changed("link") {
		return cli.Usagef(c, "--interface and --link cannot be used together: both specify the client's location")
	}
	for _, flag := range []string{
		"message", "hardware", "client-id", "requested-address", "ciaddr", "server-id", "vendor-class",
		"user-class", "arch", "option", "request", "broadcast", "circuit-id", "remote-id", "relay-id", "hostname",
	} {
		both := slices.Contains([]string{"hardware", "hostname", "circuit-id", "remote-id"}, flag)
		if c.Flags().Changed("duid") && !both && c.Flags().Changed(flag) {
			return cli.Usagef(c, "--duid and --%s cannot be used together: one is for DHCPv6, the other for DHCPv4",
				flag)
		}
		if c.Flags().Changed("packet") && c.Flags().Changed(flag) {
			return cli.Usagef(c, "--packet and --%s cannot be used together: the file contains the whole message",
				flag)
		}
	}
	if c.Flags().Changed("arch") {
		arch := uint32(d.arch)
		d.Architecture = &arch
	}
	for _, o := range d.options {
		name, value, ok := strings.Cut(o, "=")
		if !ok {
			return cli.Usagef(c, "--option %s: must be NAME=VALUE", o)
		}
		d.Options = append(d.Options, &adminv1.ExplainOption{Name: name, Value: value})
	}
	if d.file == "" {
		return nil
	}
	var text string
	var err error
	if d.file == "-" {
		text, err = readtext.Stream("standard input", in)
	} else {
		text, err = readtext.File(d.file)
	}
	if err != nil {
		return fmt.Errorf("packet: %w", err)
	}
	digits := strings.Map(func(r rune) rune {
		if r == ':' || r == '-' || unicode.IsSpace(r) {
			return -1
		}
		return r
	}, text)
	d.Packet, err = hex.DecodeString(digits)
	if err != nil || len(d.Packet) == 0 {
		return fmt.Errorf("packet %s: the file must contain the UDP payload of the message in hex digits, "+
			"starting with the op field", d.file)
	}
	return nil
}

// switchToNode switches the connection to the named node, unless dhcpctl is already connected to that node.
func switchToNode(inv *invocation.Invocation, c *cobra.Command, name string) error {
	if name == "" {
		return nil
	}
	resp, err := inv.API(c).ListNodes(c.Context(), &adminv1.ListNodesRequest{})
	if err != nil {
		return err
	}
	var names []string
	for _, n := range resp.GetNodes() {
		names = append(names, n.GetName())
		if n.GetName() != name && n.GetId() != name {
			continue
		}
		if n.GetSelf() {
			return nil
		}
		there, err := inv.Link.To(n)
		if err != nil {
			return err
		}
		return inv.SwitchTo(there)
	}
	return fmt.Errorf("node %s: not found: the cluster has %s", name, output.Join(names))
}

// printExplanation prints an explanation in human-readable form.
func printExplanation(inv *invocation.Invocation, x *adminv1.ExplainResponse, wide bool) error {
	lastMessageLine(inv, x.GetLastMessage())
	var p output.Pairs
	p.Add("message", x.GetMessage()+", if received by "+x.GetNode())
	p.Add("assumed", x.GetAssumed())
	for _, s := range x.GetSteps() {
		p.Add(s.GetTopic(), s.GetText())
	}
	p.Add("answer", describeAnswer(x))
	p.Add("outcome", x.GetOutcome()+": "+x.GetOutcomeMeaning())
	if x.GetOutcomeAdvice() != "" {
		p.Add("what to do", x.GetOutcomeRemedy())
	}
	if err := p.Print(inv.Out); err != nil {
		return err
	}
	for _, table := range explanationTables(x) {
		if len(table.Rows) == 0 {
			continue
		}
		fmt.Fprintln(inv.Out)
		if err := table.Print(inv.Out, wide); err != nil {
			return err
		}
	}
	if wide && x.GetReplyPacket() != "" {
		fmt.Fprintf(inv.Out, "\nmessage %s\nreply   %s\n", x.GetPacket(), x.GetReplyPacket())
	}
	return nil
}

// describeAnswer describes the reply that the client would get.
func describeAnswer(x *adminv1.ExplainResponse) string {
	if x.GetReply() == "" {
		return "none: the client gets no answer"
	}
	text := x.GetReply()
	if x.GetAddress() != "" {
		text += " of " + describeAssigned(x)
	}
	if x.GetLeaseTime() != nil {
		text += " for " + output.Span(x.GetLeaseTime())
	}
	text += fmt.Sprintf(", %d octets", x.GetSize())
	if x.GetSizeMax() > 0 {
		text += fmt.Sprintf(" of at most %d", x.GetSizeMax())
	}
	return text + ", to " + x.GetDestination()
}

// describeAssigned returns the address and the delegated prefix that the client would get.
func describeAssigned(x *adminv1.ExplainResponse) string {
	if x.GetPrefix() == "" {
		return x.GetAddress()
	}
	return x.GetAddress() + " and " + x.GetPrefix()
}

// explanationTables returns the tables of an explanation.
func explanationTables(x *adminv1.ExplainResponse) []output.Table {
	classes := output.Table{Columns: []string{"CLASS", "MEMBER", "WHY"}}
	for _, c := range x.GetClasses() {
		classes.Add(c.GetName(), c.GetVerdict(), output.OrNone(c.GetWhy()))
	}
	candidates := output.Table{Columns: []string{"SOURCE", "ADDRESS OR POOL", "RESULT", "WHY"}}
	for _, a := range x.GetCandidates() {
		candidates.Add(a.GetSource(), output.OrNone(a.GetPlace()), a.GetResult(), output.OrNone(a.GetReason()))
	}
	pools := output.Table{Columns: []string{"POOL", "OPEN", "USED", "SIZE", "DECLINED", "CLASSES"}}
	for _, p := range x.GetPools() {
		u := p.GetUsage()
		pools.Add(p.GetRange(), yesNo(p.GetOpen()), u.GetUsed(), u.GetSize(), u.GetDeclined(),
			output.OrNone(output.Join(p.GetClasses())))
	}
	sent := output.Table{Columns: []string{"OPTION", "NAME", "VALUE", "FROM"}}
	left := output.Table{Columns: []string{"LEFT OUT", "NAME", "VALUE", "WHY"}}
	for _, o := range x.GetOptions() {
		if o.GetSent() {
			sent.Add(fmt.Sprint(o.GetCode()), o.GetName(), output.OrNone(o.GetValue()), output.OrNone(o.GetOrigin()))
		} else {
			left.Add(fmt.Sprint(o.GetCode()), o.GetName(), output.OrNone(o.GetValue()), o.GetWhy())
		}
	}
	return []output.Table{classes, candidates, pools, sent, left}
}
