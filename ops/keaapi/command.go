package keaapi

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"
)

// command is a supported command.
type command struct {
	name string
	// service is the only Kea server that has the command, or empty if both have it.
	service string
	run     func(*server, context.Context, *query) (answer, error)
	// asAgent answers the command if no server is named. It is nil if the Control Agent lacks the command.
	asAgent func(*server, context.Context) (answer, error)
}

// commands returns all supported commands.
func commands() []command {
	all := []command{
		{name: "list-commands", run: (*server).listCommands, asAgent: (*server).listAgentCommands},
		{name: "version-get", run: (*server).version, asAgent: (*server).agentVersion},
		{name: "status-get", run: (*server).status, asAgent: (*server).agentStatus},
		{name: "config-get", run: (*server).config, asAgent: (*server).agentConfig},
		{name: "config-write", run: (*server).writeConfig},
		{name: "leases-reclaim", run: (*server).reclaimLeases},
		{name: "statistic-get", run: (*server).statistic},
		{name: "statistic-get-all", run: (*server).statistics},

		{name: "lease4-get-by-hw-address", service: dhcp4, run: (*server).leasesByHardware},
		{name: "lease4-get-by-client-id", service: dhcp4, run: (*server).leasesByClientID},
		{name: "lease6-get-by-duid", service: dhcp6, run: (*server).leasesByDUID},

		{name: "reservation-get", run: (*server).reservation},
		{name: "reservation-get-all", run: (*server).reservationsOfSubnet},
		{name: "reservation-get-page", run: (*server).reservationPage},
		{name: "reservation-get-by-hostname", run: (*server).reservationsByHostname},
		{name: "reservation-get-by-id", run: (*server).reservationsByID},
		{name: "reservation-get-by-address", run: (*server).reservationsByAddress},
		{name: "reservation-add", run: (*server).addAfterEdit},
		{name: "reservation-update", run: (*server).updateReservation},
		{name: "reservation-del", run: (*server).deleteReservation},
	}
	for _, version := range []struct{ digit, service string }{{"4", dhcp4}, {"6", dhcp6}} {
		for _, c := range []command{
			{name: "lease#-get", run: (*server).lease},
			{name: "lease#-get-all", run: (*server).allLeases},
			{name: "lease#-get-page", run: (*server).leasePage},
			{name: "lease#-get-by-hostname", run: (*server).leasesByHostname},
			{name: "lease#-get-by-state", run: (*server).leasesByState},
			{name: "lease#-del", run: (*server).deleteLease},
			{name: "lease#-wipe", run: (*server).wipeLeases},
			{name: "subnet#-list", run: (*server).subnetList},
			{name: "subnet#-get", run: (*server).subnet},
			{name: "network#-list", run: (*server).networkList},
			{name: "network#-get", run: (*server).network},
			{name: "stat-lease#-get", run: (*server).leaseStatistics},
		} {
			c.name, c.service = strings.Replace(c.name, "#", version.digit, 1), version.service
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(a, b command) int { return cmp.Compare(a.name, b.name) })
	return all
}

// servicesMax is the number of servers behind Kea's Control Agent.
const servicesMax = 3

// answerAll answers a request once for each server that it names. If it names none, meant or the command's
// name selects the server.
func (s *server) answerAll(ctx context.Context, said any, meant string) []answer {
	fail := func(text string) []answer { return []answer{{Result: failure, Text: text}} }
	asked, ok := said.(object)
	if !ok {
		return fail("Error during command processing: Invalid command Element specified, expected map")
	}
	name, ok := asked["command"].(string)
	if !ok {
		return fail("Error during command processing: 'command' element in command message is not a string")
	}
	if key := unknownKey(asked, []string{"command", "service", "arguments", "remote-address"}); key != "" {
		return fail("Error during command processing: Received command contains unsupported parameter '" + key +
			"': write the arguments of the command into 'arguments'")
	}
	services, ok := asked["service"].([]any)
	if asked["service"] != nil && !ok {
		return fail("service value must be a list")
	}
	switch {
	case len(services) == 0:
		services = []any{meant}
	case len(services) > servicesMax:
		return fail("service: the list has too many servers")
	}
	var out []answer
	for _, service := range services {
		a, err := s.answer(ctx, name, service, asked["arguments"])
		if err != nil {
			a = failed(err)
		}
		out = append(out, a)
	}
	return out
}

// textOf returns the message of an error, including all configuration problems in its details.
func textOf(err error) string {
	said := status.Convert(err)
	text := said.Message()
	for _, d := range said.Details() {
		if bad, ok := d.(*errdetails.BadRequest); ok {
			for _, v := range bad.GetFieldViolations() {
				if !strings.Contains(text, v.GetDescription()) {
					text += "; " + v.GetDescription()
				}
			}
		}
	}
	return text
}

// answer answers a command for one server.
func (s *server) answer(ctx context.Context, name string, service, said any) (answer, error) {
	if service != agent && service != dhcp4 && service != dhcp6 {
		return answer{}, fmt.Errorf("forwarding socket is not configured for the server type %v", service)
	}
	all := commands()
	i := slices.IndexFunc(all, func(c command) bool { return c.name == name })
	if i < 0 {
		return answer{Result: unsupported, Text: "'" + name + "' command not supported: " + adviceFor(name)}, nil
	}
	if err := checkArguments(name, said); err != nil {
		return answer{}, err
	}
	c := all[i]
	if service == agent && c.service == "" {
		if c.asAgent == nil {
			return answer{Result: unsupported, Text: "'" + name + "' command not supported without a server: " +
				`add "service": ["dhcp4"] or "service": ["dhcp6"]`}, nil
		}
		return c.asAgent(s, ctx)
	}
	q := &query{name: name, v6: cmp.Or(c.service, fmt.Sprint(service)) == dhcp6}
	if fields, ok := said.(object); ok {
		q.arguments = arguments(fields)
	}
	return c.run(s, ctx, q)
}

// adviceFor returns advice on what to use instead of an unsupported command.
func adviceFor(name string) string {
	for _, c := range [...]struct{ begins, use string }{
		{"lease4-add", "import the leases of another server with dhcpctl import kea --leases"},
		{"lease6-add", "import the leases of another server with dhcpctl import kea --leases"},
		{"lease", "a lease changes when its client renews; see dhcpctl lease --help"},
		{"reservation", "use reservation-get-all or reservation-get-by-id"},
		{"ha-", "the nodes synchronise automatically; see dhcpctl cluster status and dhcpctl node drain"},
		{"dhcp-", "use dhcpctl node drain and dhcpctl node undrain"},
		{"shutdown", "use systemctl stop port67 on the node"},
		{"stat", "use statistic-get-all, or /metrics of the node"},
		{"cache-", "there is no cache: all reservations are in the cluster"},
		{"config", configInstead}, {"subnet", configInstead}, {"network", configInstead}, {"class", configInstead},
		{"remote-", configInstead}, {"option", configInstead},
	} {
		if strings.HasPrefix(name, c.begins) {
			return c.use
		}
	}
	return "list-commands returns the supported commands"
}

// configInstead is the advice for commands that change the configuration.
const configInstead = "change the configuration with dhcpctl config apply, or in the web console"

// listCommands answers with the commands of one server.
func (s *server) listCommands(_ context.Context, q *query) (answer, error) {
	return namesOf(func(c *command) bool { return c.service == "" || c.service == q.service() }), nil
}

// listAgentCommands answers with the commands of the Control Agent.
func (s *server) listAgentCommands(context.Context) (answer, error) {
	return namesOf(func(c *command) bool { return c.asAgent != nil }), nil
}

func namesOf(wanted func(*command) bool) answer {
	names := []string{}
	for _, c := range commands() {
		if wanted(&c) {
			names = append(names, c.name)
		}
	}
	return answer{Arguments: names}
}
