package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/protoadapt"

	adminv1 "port67/proto/admin/v1"
	"port67/server/classify"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/text"
)

// errByHand returns the error for a configuration text whose layout cannot be edited automatically.
func errByHand(what string) error {
	return errState("TEXT", "config", what+" cannot be changed here, because of the layout of the "+
		"configuration text: change it in the text")
}

// DraftSubnet returns the current configuration text with a subnet added or changed.
func (s *subnets) DraftSubnet(ctx context.Context, req *adminv1.DraftSubnetRequest,
) (*adminv1.DraftSubnetResponse, error) {
	prefix, err := parsePrefix("prefix", req.GetPrefix())
	if err != nil {
		return nil, err
	}
	lines, err := linesOf(prefix, req)
	if err != nil {
		return nil, err
	}
	now, err := s.revisionNow(ctx, false)
	if err != nil {
		return nil, err
	}
	at := -1
	if now.config != nil {
		at = indexOf(now.config, prefix)
	}
	if req.GetUpdateMask() != nil {
		if at < 0 {
			return nil, errNotFound("subnet", prefix.String(), "not configured")
		}
		return s.changeSubnet(&now, at, prefix, req)
	}
	if at >= 0 {
		return nil, errField("prefix", "%s already exists: change it on its page", prefix)
	}
	sheet, ok := splitLines(now.source).addSubnet(lines)
	if !ok {
		return nil, errByHand("the list of subnets")
	}
	return drafted(&now, sheet.String(), prefix, "pools")
}

// changeSubnet writes the fields that the request names into the text of the subnet.
func (s *subnets) changeSubnet(now *configState, at int, prefix netip.Prefix, req *adminv1.DraftSubnetRequest,
) (*adminv1.DraftSubnetResponse, error) {
	options, servers := optionKeys(prefix)
	source, part := now.source, configfile.Part{Subnet: at, Pool: configfile.Whole}
	for _, field := range req.GetUpdateMask().GetPaths() {
		key, value := field, ""
		switch field {
		case "name":
			value = configfile.Quoted(text.Trim(req.GetName()))
		case "note":
			value = configfile.Quoted(text.Trim(req.GetNote()))
		case "relays":
			value = configfile.List(req.GetRelays())
		case "lease_time":
			key, value = "lease.default", req.GetLeaseTime()
		case "routers":
			key, value = options+".routers", configfile.List(req.GetRouters())
		case "dns_servers":
			key, value = options+"."+servers, configfile.List(req.GetDnsServers())
		default:
			return nil, errField("update_mask", "%q cannot be changed here: use one of name, note, relays, "+
				"lease_time, routers, dns_servers", field)
		}
		updated, ok := part.Set(source, key, value)
		if !ok {
			return nil, errByHand("this subnet")
		}
		source = updated
	}
	return drafted(now, source, prefix, "pools")
}

// DraftPool returns the current configuration text with a pool added or changed.
func (s *subnets) DraftPool(ctx context.Context, req *adminv1.DraftPoolRequest,
) (*adminv1.DraftPoolResponse, error) {
	prefix, err := parsePrefix("prefix", req.GetPrefix())
	if err != nil {
		return nil, err
	}
	fields := req.GetUpdateMask().GetPaths()
	if req.GetUpdateMask() == nil {
		fields = []string{"range"}
	}
	if req.GetPool() == "" || slices.Contains(fields, "range") {
		updated, err := parseRange(text.Trim(req.GetRange()))
		if err != nil {
			return nil, errField("range", "%v", err)
		}
		req.Range = updated.String()
	}
	now, err := s.revisionNow(ctx, false)
	if err != nil {
		return nil, err
	}
	at := -1
	if now.config != nil {
		at = indexOf(now.config, prefix)
	}
	if at < 0 {
		return nil, errNotFound("subnet", prefix.String(), "not configured")
	}
	var source string
	if req.GetPool() == "" {
		source, err = withPool(&now, at, req)
	} else {
		source, err = withPoolChanged(&now, at, req, fields)
	}
	if err != nil {
		return nil, err
	}
	draft, err := drafted(&now, source, prefix, "range")
	return &adminv1.DraftPoolResponse{Source: draft.GetSource(), Revision: draft.GetRevision()}, err
}

// withPool returns the current text with a new pool in a subnet.
func withPool(now *configState, at int, req *adminv1.DraftPoolRequest) (string, error) {
	sheet := splitLines(now.source)
	subnet, keys, ok := sheet.subnet(at, len(now.config.Subnets))
	if !ok {
		return "", errByHand("this subnet")
	}
	pool := req.GetRange()
	if about := aboutLines(req.GetName(), req.GetNote()); len(about) > 0 {
		pool = "{range: " + pool + ", " + strings.Join(about, ", ") + "}"
	}
	if sheet, ok = sheet.addPool(subnet, keys, pool); !ok {
		return "", errByHand("the list of pools")
	}
	return sheet.String(), nil
}

// withPoolChanged returns the current text with the given fields of a pool changed.
func withPoolChanged(now *configState, at int, req *adminv1.DraftPoolRequest, fields []string,
) (string, error) {
	old, err := parseRange(req.GetPool())
	pool := slices.IndexFunc(now.config.Subnets[at].Pools, func(p config.Pool) bool { return p.Range == old })
	if err != nil || pool < 0 {
		return "", errNotFound("pool", req.GetPool(), "no longer in "+req.GetPrefix()+": reload the page")
	}
	values := map[string]string{
		"range": req.GetRange(), "name": configfile.Quoted(text.Trim(req.GetName())),
		"note": configfile.Quoted(text.Trim(req.GetNote())),
	}
	if req.GetUpdateMask() == nil && values["name"]+values["note"] != "" {
		return "", errField("update_mask", "missing: it must name the fields to change")
	}
	source, part := now.source, configfile.Part{Subnet: at, Pool: pool}
	for _, field := range fields {
		value, known := values[field]
		if !known {
			return "", errField("update_mask", "%q cannot be changed here: use one of range, name, note", field)
		}
		updated, ok := part.Set(source, field, value)
		if !ok {
			return "", errByHand("this pool")
		}
		source = updated
	}
	return source, nil
}

func indexOf(c *config.Config, prefix netip.Prefix) int {
	return slices.IndexFunc(c.Subnets, func(s config.Subnet) bool { return s.Prefix == prefix })
}

// aboutLines returns the YAML lines for a name and a note.
func aboutLines(name, note string) (lines []string) {
	for _, v := range []struct{ key, value string }{{"name", name}, {"note", note}} {
		if value := text.Trim(v.value); value != "" {
			lines = append(lines, v.key+": "+configfile.Quoted(value))
		}
	}
	return lines
}

// plain matches values that need no quoting in YAML.
var plain = regexp.MustCompile(`^[0-9A-Za-z][0-9A-Za-z.:/ -]*$`)

// linesOf returns the YAML lines of a new subnet, in the usual hand-written layout.
func linesOf(prefix netip.Prefix, req *adminv1.DraftSubnetRequest) (lines []string, err error) {
	check := func(field string, values ...string) {
		for _, v := range values {
			if err == nil && !plain.MatchString(v) {
				err = errField(field, "%q: only letters, digits, dots, colons and hyphens are allowed", v)
			}
		}
	}
	lines = append(lines, "- prefix: "+prefix.String())
	for _, line := range aboutLines(req.GetName(), req.GetNote()) {
		lines = append(lines, "  "+line)
	}
	if relays := req.GetRelays(); len(relays) > 0 {
		check("relays", relays...)
		lines = append(lines, "  relays: ["+strings.Join(relays, ", ")+"]")
	}
	if span := req.GetLeaseTime(); span != "" {
		check("lease_time", span)
		lines = append(lines, "  lease: {default: "+span+"}")
	}
	if pools := req.GetPools(); len(pools) > 0 {
		check("pools", pools...)
		lines = append(lines, "  pools:")
		for _, p := range pools {
			lines = append(lines, "    - "+p)
		}
	}
	group, servers := optionKeys(prefix)
	var options []string
	for _, o := range []struct {
		field, name string
		values      []string
	}{{"routers", "routers", req.GetRouters()}, {"dns_servers", servers, req.GetDnsServers()}} {
		if len(o.values) > 0 {
			check(o.field, o.values...)
			options = append(options, "    "+o.name+": [\""+strings.Join(o.values, "\", \"")+"\"]")
		}
	}
	if prefix.Addr().Is6() && len(req.GetRouters()) > 0 {
		return nil, errField("routers", "IPv6 clients learn their routers from router advertisements: leave it out")
	}
	if len(options) > 0 {
		lines = append(append(lines, "  "+group+":"), options...)
	}
	return lines, err
}

// optionKeys returns the configuration key for a subnet's options, and the name of the DNS server option.
func optionKeys(prefix netip.Prefix) (options, servers string) {
	if prefix.Addr().Is6() {
		return "options6", "dns-servers"
	}
	return "options", "domain-name-servers"
}

// drafted returns an edited text if it is valid and changes only the given subnet. pools is the name of the
// request field that contains pools.
func drafted(now *configState, source string, prefix netip.Prefix, pools string,
) (*adminv1.DraftSubnetResponse, error) {
	c, problems := configfile.Decode("config", []byte(source), classify.Accept)
	if len(problems) > 0 {
		return nil, errFields(problems, pools)
	}
	for _, change := range config.Diff(now.config, c, nil).Changes {
		if path := "subnet " + prefix.String(); change.Path != path && !strings.HasPrefix(change.Path, path+",") {
			return nil, errByHand("subnet " + prefix.String())
		}
	}
	return &adminv1.DraftSubnetResponse{Source: source, Revision: now.revision}, nil
}

// fieldKeys maps the configuration keys of a subnet to the fields of a request.
var fieldKeys = []struct{ key, field string }{
	{"relays", "relays"}, {"lease", "lease_time"}, {"routers", "routers"},
	{"name-servers", "dns_servers"}, {"dns-servers", "dns_servers"}, {"prefix", "prefix"},
}

// errFields returns the error for an invalid subnet, with each problem assigned to its request field.
func errFields(problems []configfile.Problem, pools string) error {
	bad := &errdetails.BadRequest{}
	var texts []string
	for _, p := range problems {
		field := "prefix"
		_, below, _ := strings.Cut(p.Path, "].")
		if last := below[strings.LastIndexByte(below, '.')+1:]; last == "name" || last == "note" {
			field = last
		} else if strings.HasPrefix(below, "pools") {
			field = pools
		} else if i := slices.IndexFunc(fieldKeys, func(k struct{ key, field string }) bool {
			return strings.Contains(below, k.key)
		}); i >= 0 {
			field = fieldKeys[i].field
		}
		bad.FieldViolations = append(bad.FieldViolations, &errdetails.BadRequest_FieldViolation{
			Field: field, Description: p.Text,
		})
		texts = append(texts, fmt.Sprintf("%s: %s", cmp.Or(p.Path, field), p.Text))
	}
	return &callError{
		code: codes.InvalidArgument, text: strings.Join(texts, "; "), details: []protoadapt.MessageV1{bad},
	}
}
