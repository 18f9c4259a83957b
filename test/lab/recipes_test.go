//go:build lab

package lab

import (
	"context"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// recipe returns the only code block of an operator's page that contains a text.
func recipe(t *testing.T, page, text string) string {
	t.Helper()
	blocks := regexp.MustCompile("(?ms)^```\\w*\n(.*?)^```$")
	var found []string
	for _, m := range blocks.FindAllStringSubmatch(readFile(t, "../../docs/operations/"+page), -1) {
		if strings.Contains(m[1], text) {
			found = append(found, m[1])
		}
	}
	if len(found) != 1 {
		t.Fatalf("%s has %d blocks with %q, want 1", page, len(found), text)
	}
	return found[0]
}

// caller sends single messages to the host of n1, for devices on its link. It is also their relay agent.
type caller struct {
	*rig
	devices  *Host
	messages siteCopy
}

func (r *rig) newCaller() *caller {
	devices, err := r.AddLoad(r.t.Context())
	r.must(err)
	return &caller{rig: r, devices: devices}
}

// ask repeats a message, in the words of message4, until the message gets a reply. A message with a CIAddr
// bypasses the relay agent.
func (c *caller) ask(words string) (reply *dhcpv4.DHCPv4) {
	c.t.Helper()
	m := c.messages.message4(strings.Fields(words))
	m.SetUnicast()
	from := &net.UDPAddr{Port: 68}
	if m.ClientIPAddr == nil {
		m.GatewayIPAddr = net.IPv4(10, 67, 0, 9)
		from.Port = 67
	}
	conn, _, err := c.devices.ListenUDP("udp4", from)
	c.must(err)
	defer conn.Close()

	c.must(Poll(c.t.Context(), words, time.Minute, func(context.Context) error {
		_, err := conn.WriteToUDP(m.ToBytes(), &net.UDPAddr{IP: addrOf(1).AsSlice(), Port: 67})
		c.must(err)
		conn.SetReadDeadline(time.Now().Add(time.Second))
		for reply == nil || reply.TransactionID != m.TransactionID {
			b := make([]byte, 1500)
			n, err := conn.Read(b)
			if err != nil {
				return err
			}
			reply, err = dhcpv4.FromBytes(b[:n])
			c.must(err)
		}
		return nil
	}))
	return reply
}

// bind returns the address that a device gets when it starts.
func (c *caller) bind(device string) string {
	c.t.Helper()
	address := c.ask("discover " + device).YourIPAddr.String()
	reply := c.ask("request " + device + " 50=" + address + " 54=" + c.Node(1).Addr)
	if reply.MessageType() != dhcpv4.MessageTypeAck {
		c.t.Fatalf("%s requests %s: got %v, want ACK", device, address, reply.MessageType())
	}
	return address
}

// The service of events.md runs under systemd, and passes through each situation in the table of that page.
//
//lab:heavy
func TestRecipe_LeaseScript(t *testing.T) {
	const page, log, position = "events.md", "/var/log/leases.tsv", "/var/lib/port67-events/position"
	r := newBareRig(t, Options{Nodes: 1, Members: -1})
	c := r.newCaller()
	o := r.withSystemd(1)
	o.types("dpkg --install port67.deb")
	o.writes("/etc/port67/node.yaml", "name: n1\npeer: {listen: '10.67.0.2:6701'}\nallow-slow-disk: on\n")
	o.writes("dhcp.yaml", rigConfig)
	o.types("port67d init --config dhcp.yaml\nsystemctl start port67")
	c.bind("01") // The script does not get past events.

	o.writes("/usr/local/sbin/port67-event", recipe(t, page, "#!/bin/sh"))
	o.types(recipe(t, page, "systemctl enable"))
	o.types("systemd-analyze --man=no verify port67-events.service")
	o.sees("cat "+position, `^\d`)

	want := ""
	bind := func(device, name, circuit string) {
		t.Helper()
		address := c.bind(device + " 12=" + name + " 82.1=" + strings.ReplaceAll(circuit, " ", "+"))
		want += strings.Join([]string{"bound", address, "02:67:00:00:00:" + device, name, circuit}, "\t") + "\n"
	}
	logged := func() {
		t.Helper()
		o.sees("uniq "+log, "^"+regexp.QuoteMeta(want)+"$") // A restart may repeat the last event.
	}

	t.Log("The script fails at its first event, whose text has a meaning in a shell.")
	o.types("mkdir " + log)
	bind("02", "", `$(echo a);  "b" 'c * \n %s`)
	o.sees("journalctl -u port67-events", "exit status .* repeats this event")
	o.types("rmdir " + log)
	bind("03", "laptop", "ge-3")
	logged()

	t.Log("The service restarts, and then the node.")
	o.types("systemctl stop port67-events")
	bind("04", "printer", "ge-4")
	o.types("systemctl start port67-events")
	logged()
	o.types("systemctl restart port67")
	bind("05", "phone", "ge-5")
	logged()

	t.Log("The history does not contain the position.")
	o.types("systemctl stop port67-events\necho 999999 >" + position + "\nsystemctl start port67-events")
	text := readFile(t, "../../docs/operations/"+page)
	o.sees("journalctl -u port67-events", o.finds(text, `says that the node "(.*?)"`))
	o.types(o.finds(text, "`(rm .*?)`"))
	o.sees("cat "+position, `^\d`)
	bind("06", "camera", "ge-6")
	logged()
}
