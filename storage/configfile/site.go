package configfile

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"port67/storage/config"
)

// File is one text of a configuration.
type File struct {
	Name string // for problems
	Text string
	// Site.Decode sets Part to the part that the text names, and HasPartKey if the text has that key.
	Part       string
	HasPartKey bool
}

// EmptyMain is a main text without content, for a cluster whose subnets are in named parts.
const EmptyMain = "# The settings in this text apply to all parts.\n"

// revision is a text as the admin API returns it.
type revision interface {
	GetPart() string
	GetSource() string
}

// FilesOf returns the files of a main text and its parts.
func FilesOf[R revision](main R, parts []R) (files []File) {
	for _, r := range append([]R{main}, parts...) {
		files = append(files, File{Name: "part " + config.NameOfPart(r.GetPart()), Text: r.GetSource()})
	}
	return files
}

// Site is a configuration in which texts are about to be replaced. The zero Site has none yet.
type Site struct {
	Config *config.Config
	// Stored returns the present text of a part. It may be nil if neither option definitions nor the lease
	// times of the main text change.
	Stored func(part string) string
}

// Decode returns the configuration in which each file replaces the text of its part, and which lacks the
// deleted parts. It reads the other texts only if their values depend on a change, or have a problem. The
// results are as for the function Decode.
func (s Site) Decode(files []File, deleted []string, checks ...Check) (*config.Config, []Problem) {
	size := 0
	for _, f := range files {
		size += len(f.Text)
	}
	defer oneLargeAtATime(size)()
	var decoders []*decoder
	for i := range files {
		d := files[i].begin()
		files[i].Part = d.config.Part
		_, files[i].HasPartKey = d.at["part"]
		decoders = append(decoders, d)
	}
	return s.finish(decoders, deleted, checks)
}

func (f File) begin() *decoder { return begin(new(config.Config), f.Name, []byte(f.Text), pieceLen) }

// DecodeAlone returns a configuration that has only one text, and the option definitions of the other parts.
// It is not validated, so it serves only to compare the versions of that text. It is nil if the text cannot
// be read. An empty text stands for a part that does not exist.
func (s Site) DecodeAlone(part, text string) *config.Config {
	defer oneLargeAtATime(len(text))()
	d := File{Text: text}.begin()
	var texts []*config.Config
	if text != "" {
		texts = append(texts, d.config)
	}
	main := new(config.LeaseTimes)
	for _, t := range s.Config.Texts() {
		if t.Part == part {
			continue
		}
		texts = append(texts,
			&config.Config{Part: t.Part, OptionDefinitions: t.OptionDefinitions, OptionSpaces: t.OptionSpaces})
		if t.Part == "" {
			main = &t.Lease
		}
	}
	d.readRest(config.Join(texts...).Definitions(), main)
	if len(d.result()) > 0 {
		return nil
	}
	return config.Join(texts...)
}

// DecodeEarlier is like DecodeAlone, but the result also has the present texts of the other parts. These may
// contradict the earlier text, for example after a subnet has moved.
func (s Site) DecodeEarlier(part, text string) *config.Config {
	alone := s.DecodeAlone(part, text)
	if alone == nil {
		return nil
	}
	texts := slices.DeleteFunc(s.Config.Texts(), func(t *config.Config) bool { return t.Part == part })
	if text != "" {
		texts = append(texts, alone.TextOf(part))
	}
	return config.Join(texts...)
}

// reading is the work of Site.Decode.
type reading struct {
	Site
	texts    map[string]*config.Config // the content of all texts, by part
	decoders map[string]*decoder       // of the texts that are read, by part
	all      []*decoder                // in the order of their problems
}

// finish completes the texts that the decoders have begun to read, and validates the joined configuration.
func (s Site) finish(begun []*decoder, deleted []string, checks []Check) (*config.Config, []Problem) {
	r := &reading{Site: s, texts: map[string]*config.Config{}, decoders: map[string]*decoder{}}
	for _, t := range s.Config.Texts() {
		if !slices.Contains(deleted, t.Part) {
			r.texts[t.Part] = t
		}
	}
	for _, d := range begun {
		r.add(d)
	}
	if !r.unreadable() {
		r.readAll()
	}
	c := r.joined()
	if !r.unreadable() {
		r.validate(c, checks)
	}
	var problems []Problem
	for _, d := range r.all {
		problems = append(problems, d.result()...)
	}
	if len(problems) > 0 {
		return nil, problems
	}
	return c, nil
}

// add makes a text replace that of its part.
func (r *reading) add(d *decoder) {
	r.all = append(r.all, d)
	part := d.config.Part
	if first := r.decoders[part]; first != nil && first.broken == nil && d.broken == nil {
		d.report(d.positionAt("part"), "", "%s is a text of part %s too: give each text a part of its own",
			first.name, config.NameOfPart(part))
		d.broken = d.problems
	}
	r.decoders[part] = d
	r.texts[part] = d.config
}

// unreadable reports whether the content of a text is so incomplete that further problems would mislead.
func (r *reading) unreadable() bool {
	return slices.ContainsFunc(r.all, func(d *decoder) bool {
		return d.broken != nil || len(d.problems) > problemsMax
	})
}

func (r *reading) joined() *config.Config {
	return config.Join(slices.Collect(maps.Values(r.texts))...)
}

// reopen begins to read the stored text of a part.
func (r *reading) reopen(part string) *decoder {
	f := File{Name: "part " + config.NameOfPart(part)}
	if r.Stored != nil {
		f.Text = r.Stored(part)
	}
	d := f.begin()
	d.config.Part = part
	d.ours = true
	return d
}

// readAll completes the new texts. It reads the stored texts again if their values depend on a change: the
// octets of options on the definitions, and unset lease times on those of the main text.
func (r *reading) readAll() {
	was := cmp.Or(r.Config, new(config.Config))
	heads := r.joined()
	definitions := heads.Definitions()
	redefined := !sameStored(definitionsOf(was), definitionsOf(heads))
	for _, part := range slices.Sorted(maps.Keys(r.texts)) { // The main text comes first.
		main := new(config.LeaseTimes)
		if part != "" {
			main = &r.texts[""].Lease
		}
		depends := redefined || part != "" && !reflect.DeepEqual(main, &was.Lease)
		if r.decoders[part] == nil && depends && r.Stored != nil {
			r.add(r.reopen(part))
		}
		if d := r.decoders[part]; d != nil {
			d.readRest(definitions, main)
		}
	}
}

func definitionsOf(c *config.Config) *config.Config {
	return &config.Config{OptionDefinitions: c.OptionDefinitions, OptionSpaces: c.OptionSpaces}
}

// validate gives each text the problems that Validate and the checks find in it.
func (r *reading) validate(c *config.Config, checks []Check) {
	found := c.Validate()
	for _, check := range checks {
		found = append(found, check(c)...)
	}
	byPart := map[string][]config.Problem{}
	for _, p := range found {
		part, inner := c.Locate(p.Path)
		p.Path = inner
		byPart[part] = append(byPart[part], p)
	}
	for _, part := range slices.Sorted(maps.Keys(byPart)) {
		d := r.decoders[part]
		if d == nil {
			d = r.reopen(part)
			d.readRest(c.Definitions(), new(config.LeaseTimes)) // for the positions
			r.all = append(r.all, d)
		}
		d.place(byPart[part])
	}
}
