package subnets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/protoadapt"

	"port67/internal/humanize"
	"port67/internal/memlimit"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/storage/config"
	"port67/storage/configfile"
)

// DraftSubnet returns the current text of a part with a subnet added, changed or deleted.
func (s *Service) DraftSubnet(ctx context.Context, req *adminv1.DraftSubnetRequest,
) (*adminv1.DraftSubnetResponse, error) {
	source, revision, err := s.draft(ctx, &adminv1.ConfigEdit{Kind: &adminv1.ConfigEdit_Subnet{Subnet: req}})
	return &adminv1.DraftSubnetResponse{Source: source, Revision: revision}, err
}

// DraftPool returns the current text of a part with a pool added, changed or deleted.
func (s *Service) DraftPool(ctx context.Context, req *adminv1.DraftPoolRequest,
) (*adminv1.DraftPoolResponse, error) {
	source, revision, err := s.draft(ctx, &adminv1.ConfigEdit{Kind: &adminv1.ConfigEdit_Pool{Pool: req}})
	return &adminv1.DraftPoolResponse{Source: source, Revision: revision}, err
}

// draft returns the text that an edit makes, and the revision on which that text is based.
func (s *Service) draft(ctx context.Context, edit *adminv1.ConfigEdit) (string, uint64, error) {
	now, err := configs.Current(ctx, s.Backend, false)
	if err != nil {
		return "", 0, err
	}
	next, _, err := Edit(ctx, &now, now.Next(), []*adminv1.ConfigEdit{edit})
	if err != nil {
		return "", 0, err
	}
	return configs.DraftFor(ctx, &now, &next)
}

// Edit is the configs.Editor for subnets and pools.
func Edit(ctx context.Context, now *configs.State, next configs.Next, edits []*adminv1.ConfigEdit,
) (_ configs.Next, warnings []string, err error) {
	for several := len(edits) > 1; len(edits) > 0; {
		b := newBatch(now, next)
		b.several = several
		for len(edits) > 0 && !b.concerns(edits[0]) {
			if err := b.make(edits[0]); err != nil {
				return next, nil, err
			}
			edits = edits[1:]
		}
		if next, err = b.result(ctx); err != nil {
			return next, nil, err
		}
		warnings = append(warnings, b.warnings(next.Config)...)
	}
	return next, warnings, nil
}

// batch holds edits of different subnets. Its texts are written and decoded once for all of them.
type batch struct {
	now     *configs.State
	next    configs.Next         // before the batch
	several bool                 // the request has several edits, so an error must name its subnet
	indexes map[netip.Prefix]int // of the subnets of next
	lists   map[string]*configfile.SubnetList
	drafts  map[netip.Prefix]*subnetDraft
	added   map[string][]netip.Prefix     // by part, in order
	models  map[netip.Prefix]netip.Prefix // of the subnets that are copies
}

func newBatch(now *configs.State, next configs.Next) *batch {
	next.Config = cmp.Or(next.Config, new(config.Config))
	b := &batch{
		now:     now,
		next:    next,
		indexes: make(map[netip.Prefix]int, len(next.Config.Subnets)),
		lists:   map[string]*configfile.SubnetList{},
		drafts:  map[netip.Prefix]*subnetDraft{},
		added:   map[string][]netip.Prefix{},
		models:  map[netip.Prefix]netip.Prefix{},
	}
	for i := range next.Config.Subnets {
		b.indexes[next.Config.Subnets[i].Prefix] = i
	}
	return b
}

// concerns reports whether an edit depends on the result of b.
func (b *batch) concerns(e *adminv1.ConfigEdit) bool {
	texts := []string{e.GetSubnet().GetPrefix(), e.GetSubnet().GetLike(), e.GetPool().GetPrefix()}
	return slices.ContainsFunc(texts, func(text string) bool {
		prefix, err := api.ParsePrefix("prefix", text)
		return err == nil && b.drafts[prefix] != nil
	})
}

func (b *batch) listOf(part string) *configfile.SubnetList {
	if b.lists[part] == nil {
		b.lists[part] = configfile.NewSubnetList(b.next.Source(b.now, part))
	}
	return b.lists[part]
}

// open begins the draft of the subnet with a prefix, which need not be configured.
func (b *batch) open(text string) (*subnetDraft, error) {
	prefix, err := api.ParsePrefix("prefix", text)
	if err != nil {
		return nil, err
	}
	d := &subnetDraft{
		prefix: prefix,
		index:  -1,
		at:     configfile.Only(),
		known:  configs.SettableIn(b.next.Config, prefix),
	}
	if i, found := b.indexes[prefix]; found {
		d.subnet = &b.next.Config.Subnets[i]
		d.part, d.index = b.next.Config.SubnetInText(i)
		d.source, _ = b.listOf(d.part).Excerpt(d.index) // make refuses a subnet without an excerpt.
	}
	return d, nil
}

// make adds an edit to b.
func (b *batch) make(e *adminv1.ConfigEdit) error {
	if e.GetKind() == nil {
		return api.ErrField("edits", "an edit is empty: give it a subnet, a pool or a block")
	}
	d, err := b.open(e.GetSubnet().GetPrefix() + e.GetPool().GetPrefix())
	switch {
	case err != nil:
		return err
	case d.subnet != nil && d.source == "":
		err = errByHand("this subnet")
	case e.GetPool() != nil:
		err = d.editPool(e.GetPool())
	default:
		err = b.editSubnet(d, e.GetSubnet())
	}
	if failed, ok := errors.AsType[*api.CallError](err); ok && b.several {
		failed.Text = b.describe(d) + failed.Text
	}
	if err != nil {
		return err
	}
	b.drafts[d.prefix] = d
	switch list := b.listOf(d.part); {
	case d.index < 0:
		list.Append(d.source)
		b.added[d.part] = append(b.added[d.part], d.prefix)
	case d.source == "":
		list.Remove(d.index)
	default:
		list.Replace(d.index, d.source)
	}
	return nil
}

// describe returns the words that begin an error about d.
func (b *batch) describe(d *subnetDraft) string {
	if !b.several {
		return ""
	}
	return "subnet " + d.prefix.String() + ": "
}

// result returns the configuration with the edited texts, if it is valid and differs only in the edited
// subnets.
func (b *batch) result(ctx context.Context) (configs.Next, error) {
	ctx, release := memlimit.Step(ctx)
	defer release()
	var files []configfile.File
	for _, part := range slices.Sorted(maps.Keys(b.lists)) {
		source, ok := b.lists[part].Text()
		if !ok {
			return b.next, errByHand("the list of subnets")
		}
		if err := configs.ReserveText(ctx, source, 1); err != nil {
			return b.next, err
		}
		files = append(files, configfile.File{Name: "config", Text: source})
	}
	c, problems := b.next.Site(b.now).Decode(files, nil, configs.AcceptAfter(b.now.Config))
	if len(problems) > 0 {
		return b.next, errFields(problems, b.draftAt())
	}
	for _, change := range config.Diff(b.next.Config, c, nil).Changes {
		if !change.MayBeFilled() && !b.explains(change.At) {
			return b.next, errByHand(b.first().Describe())
		}
	}
	next := b.next
	for _, f := range files {
		next = next.With(c, f.Part, f.Text)
	}
	return next, nil
}

// explains reports whether a change lies in one of the edited subnets.
func (b *batch) explains(at *config.Step) bool {
	for step := range at.Outwards() {
		if prefix, err := netip.ParsePrefix(step.Name); step.Kind == config.StepSubnet && err == nil {
			return b.drafts[prefix] != nil
		}
	}
	return false
}

// first returns the lowest of the edited subnets.
func (b *batch) first() *config.Step {
	lowest := slices.MinFunc(slices.Collect(maps.Keys(b.drafts)), netip.Prefix.Compare)
	return &config.Step{Kind: config.StepSubnet, Name: lowest.String()}
}

// draftAt returns a function that finds the draft to which a problem belongs, and the words for it. A problem
// elsewhere counts for any draft.
func (b *batch) draftAt() func(configfile.Problem) (*subnetDraft, string) {
	type place struct{ part, path string }
	drafts := map[place]*subnetDraft{}
	for part := range b.lists {
		var prefixes []netip.Prefix
		for _, s := range b.next.Config.TextOf(part).Subnets {
			if d := b.drafts[s.Prefix]; d == nil || d.source != "" {
				prefixes = append(prefixes, s.Prefix)
			}
		}
		for i, prefix := range append(prefixes, b.added[part]...) {
			drafts[place{part, fmt.Sprintf("subnets[%d]", i)}] = b.drafts[prefix]
		}
	}
	anyDraft := b.drafts[netip.MustParsePrefix(b.first().Name)]
	return func(p configfile.Problem) (*subnetDraft, string) {
		subnet, _, _ := strings.Cut(p.Path, ".")
		if d := drafts[place{p.Part, subnet}]; d != nil {
			return d, b.describe(d)
		}
		if len(b.next.Config.Parts) > 0 {
			return anyDraft, "part " + config.NameOfPart(p.Part) + ": "
		}
		return anyDraft, ""
	}
}

// warnings names the values that copies have taken from their models, although they may be meant for the
// model alone. c is the result of b.
func (b *batch) warnings(c *config.Config) (out []string) {
	copies := map[string]int{} // by warning
	for i := range c.Subnets {
		model, isCopy := b.models[c.Subnets[i].Prefix]
		if !isCopy {
			continue
		}
		var found []string
		for _, v := range c.ValuesInside(&c.Subnets[i], model) {
			found = append(found, fmt.Sprintf("%s: %s lies in the model %v, and was not moved: change it if each "+
				"subnet has a server of its own", v.Path, v.Text, model))
		}
		if slices.ContainsFunc(c.SharedNetworks, func(n config.SharedNetwork) bool {
			return slices.Contains(n.Subnets, model)
		}) {
			found = append(found,
				fmt.Sprintf("the model %v is in a shared network, whose settings are not copied", model))
		}
		for _, warning := range found {
			copies[warning]++
			if copies[warning] == 1 {
				out = append(out, warning)
			}
		}
	}
	return humanize.Each(out, func(warning string) string {
		n := copies[warning]
		return humanize.Count(n) + " new " + humanize.Plural(n, "subnet", "subnets") + ": " + warning
	})
}

// fieldKeys maps the configuration keys of a subnet to the fields of a request.
var fieldKeys = []struct{ key, field string }{
	{"relays", "relays"}, {"lease", "lease_time"}, {"routers", "routers"},
	{"name-servers", "dns_servers"}, {"dns-servers", "dns_servers"}, {"prefix", "prefix"},
	{"exclude", "exclude"},
}

// problemsShown is the number of problems that the text of an error names.
const problemsShown = 10

// errFields returns the error for invalid subnets, with each problem assigned to its request field. draftOf
// returns the draft of a problem, and the words that precede the problem.
func errFields(problems []configfile.Problem, draftOf func(configfile.Problem) (*subnetDraft, string)) error {
	bad := &errdetails.BadRequest{}
	var texts []string
	for _, p := range problems {
		d, before := draftOf(p)
		field := d.fieldAt(p.Path)
		if d.at.Pool != configfile.Whole { // The request for a pool has no field for exclusions.
			p.Text = strings.Replace(p.Text, config.AddToExclude, "leave it out of the pool", 1)
		}
		bad.FieldViolations = append(bad.FieldViolations, &errdetails.BadRequest_FieldViolation{
			Field: field, Description: p.Text,
		})
		texts = append(texts, fmt.Sprintf("%s%s: %s", before, cmp.Or(p.Path, field), p.Text))
	}
	if rest := len(texts) - problemsShown; rest > 0 {
		texts = append(texts[:problemsShown], fmt.Sprintf("and %d more", rest))
	}
	return &api.CallError{
		Code: codes.InvalidArgument, Text: strings.Join(texts, "; "), Details: []protoadapt.MessageV1{bad},
	}
}

// fieldAt returns the field of the request to which the path of a problem belongs.
func (d *subnetDraft) fieldAt(path string) string {
	if name := d.optionAt(path); name != "" {
		return "options." + name
	}
	_, below, _ := strings.Cut(path, "].")
	switch last := below[strings.LastIndexByte(below, '.')+1:]; {
	case last == "name", last == "note", last == "length" && d.at.Pool != configfile.Whole:
		return last
	case strings.HasPrefix(below, "pools"):
		return d.pools
	}
	for _, k := range fieldKeys {
		if strings.Contains(below, k.key) {
			return k.field
		}
	}
	return "prefix"
}
