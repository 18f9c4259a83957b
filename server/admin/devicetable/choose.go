package devicetable

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"regexp"
	"slices"
	"strings"

	"port67/internal/csvfile"
	"port67/internal/humanize"
	"port67/storage/config"
)

// Ambiguous is the error for a table that can be read in several ways.
type Ambiguous struct {
	Why    string
	Headed bool // Why quotes only headings, and no values
	// Choices are lists of named columns, each of which settles the question.
	Choices [][]string

	condition string // precedes choices that are right only under a condition
}

// Error returns the reason, with the flags of dhcpctl that settle it.
func (a *Ambiguous) Error() string {
	return a.Say(func(named []string) string {
		return "--column " + strings.Join(humanize.Each(named, shellWord), " --column ")
	})
}

// Say returns the reason, with the choices in the given form.
func (a *Ambiguous) Say(form func(named []string) string) string {
	return a.Why + ": " + cmp.Or(a.condition, "name the columns, for example with ") +
		strings.Join(humanize.Each(a.Choices, form), " or with ")
}

var plainWord = regexp.MustCompile(`^[\w=.:-]+$`)

// shellWord quotes a word for a shell, if that is necessary.
func shellWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// content summarizes the cells of a column.
type content struct {
	filled, addresses, six, cards int
	ports                         int    // the number of cards that are InfiniBand ports
	first                         string // the first address or card
	repeats                       bool   // the first address occurs again
	sum                           uint64 // is the same for columns that say the same
}

// holds returns the number of cells with a value of that kind.
func (c *content) holds(kind string) int {
	switch kind {
	case fieldAddress:
		return c.addresses
	case fieldHardware:
		return c.cards
	}
	return c.filled - c.addresses - c.cards
}

// survey returns the content of the columns that satisfy wanted, by index.
func (r *Reader) survey(columns []Column, wanted func(*Column) bool) []content {
	out, seed := make([]content, len(columns)), maphash.MakeSeed()
	columns = slices.DeleteFunc(slices.Clone(columns), func(c Column) bool { return !wanted(&c) })
	s := r.scanner()
	for n := 0; len(columns) > 0 && n <= RowsMax && s.Next(); {
		if s.Number <= r.head.number || isComment(s.Cells) {
			continue
		}
		n++
		for _, c := range columns {
			if c.index >= len(s.Cells) || s.Cells[c.index] == "" || len(s.Cells[c.index]) > CellMax {
				continue
			}
			cell, to := s.Cells[c.index], &out[c.index]
			switch to.filled++; {
			case isAddress(cell):
				to.repeats = to.repeats || cell == to.first
				to.addresses, to.first = to.addresses+1, cmp.Or(to.first, cell)
				to.six += min(strings.Count(cell, ":"), 1)
			case isHardware(cell):
				to.cards, to.first = to.cards+1, cmp.Or(to.first, cell)
				if _, isPort := config.ParseGUID(cell); isPort {
					to.ports++
				}
			default:
				cell, _, _ = strings.Cut(strings.ToLower(cell), ".") // A host name says the same with its domain.
			}
			to.sum += maphash.String(seed, cell) * uint64(2*n+1)
		}
	}
	return out
}

// chooser gives the columns of one row of headings their meanings.
type chooser struct {
	*Reader
	columns []Column // by index, followed by the further meanings of named columns
	content []content
	windows bool // the headings are those of a Windows DHCP server
}

// choose returns the columns with their meanings. It returns an *Ambiguous rather than guess.
func (r *Reader) choose(columns []Column) ([]Column, error) {
	c := chooser{Reader: r, columns: columns}
	c.windows = isWindows(humanize.Each(columns, func(c Column) string { return c.Name }))
	c.examine()
	if err := c.name(); err != nil {
		return nil, err
	} else if err := r.errUnfound(columns); err != nil && !r.head.infoblox { // Other headings may follow there.
		return nil, err
	}
	for _, kind := range []string{fieldAddress, fieldHardware, fieldHostname} {
		c.recall(kind)
		if err := c.settle(kind); err != nil {
			return nil, err
		}
	}
	c.recall(fieldName)
	c.settleName()
	c.recall(fieldNote)
	for i := range c.columns {
		one := &c.columns[i]
		if !one.named && !one.ruledOut && one.fits != "" && one.fits != fieldName && !isContested(one.fits) &&
			!c.isNamed(one.fits) && (several(one.fits) || len(c.chosen(one.fits)) == 0) {
			*one = one.as(one.fits) // A second note column stays a label.
		}
		if one.kind == fieldName && c.windows && !one.named {
			*one = one.as(fieldWindowsName)
		}
		if one.kind == fieldLabels {
			c.label(one)
		}
	}
	slices.SortStableFunc(c.columns, func(a, b Column) int { return a.index - b.index })
	return c.columns, c.checkPair()
}

// isContested reports whether a wrong choice between several columns of that kind would reach clients.
func isContested(kind string) bool {
	return kind == fieldAddress || kind == fieldHardware || kind == fieldHostname
}

// examine surveys the columns whose cells may matter for the choice. Unless a heading names the address
// exactly, each column of addresses fits, whatever its heading.
func (c *chooser) examine() {
	exact := make(map[string]int)
	for _, one := range c.columns {
		if one.exact {
			exact[one.fits]++
		}
	}
	isFree := func(one *Column) bool {
		return exact[fieldAddress] == 0 && one.fits == "" && one.kind == fieldLabels && !one.named && isOwn(one)
	}
	if c.content = c.head.content; c.content == nil {
		inexact := slices.ContainsFunc(c.columns, func(o Column) bool { return !o.exact && isContested(o.fits) })
		c.content = c.survey(c.columns, func(one *Column) bool {
			return !c.head.infoblox && (isFree(one) || isContested(one.fits) && (inexact || exact[one.fits] > 1))
		})
	}
	for i := range c.columns {
		one, has := &c.columns[i], &c.content[i]
		if isFree(one) && 2*has.addresses > has.filled && !has.repeats && !strings.HasPrefix(has.first, "255.") {
			one.fits, one.byCells = fieldAddress, true
		}
		if one.fits == fieldAddress || one.fits == fieldHardware {
			one.owner = ownerOf(one)
		}
	}
}

// name gives the named columns their meanings.
func (c *chooser) name() error {
	width, taken := len(c.columns), make(map[int]bool)
	for n, named := range c.opt.Named {
		at := find(c.columns[:width], named.Heading, c.head.number > 0)
		switch {
		case len(at) == 0:
			continue
		case len(at) > 1:
			return fmt.Errorf("%v: several columns have that heading: write %q in its place, or another letter",
				named, columnMark+csvfile.Letter(at[0]))
		}
		c.found[n] = true
		own := &c.columns[at[0]]
		one := *own
		one.part, one.named, one.Label = named.Part, true, cmp.Or(named.Key, own.Name)
		kind := map[string]string{config.LabelColumn: fieldLabels, config.IgnoredColumn: fieldNobody}
		if k, special := kind[named.Field]; special {
			one = one.as(k)
		} else {
			one = one.as(named.Field)
		}
		if !several(one.kind) && one.kind != fieldNobody && slices.ContainsFunc(c.columns, func(o Column) bool {
			return o.named && o.kind == one.kind && o.part == one.part && o.Label == one.Label && o.index != one.index
		}) {
			return fmt.Errorf("%v: another column is named for that field: for a further reservation in each row, "+
				"begin with a word and a dot, as in bmc.%s", named, named.Field)
		}
		// A column such as hostname keeps its meaning in the first reservation if another one uses it too.
		shared := one.part != "" && own.exact && own.fits != fieldAddress && !isClient(own.fits)
		if taken[own.index] || shared {
			c.columns = append(c.columns, one)
		} else {
			*own, taken[own.index] = one, true
		}
	}
	return nil
}

// find returns the indexes of the columns that a heading names.
func find(columns []Column, heading string, headed bool) (at []int) {
	for _, is := range []func(*Column) bool{
		func(c *Column) bool {
			letter := csvfile.Letter(c.index)
			return heading == columnMark+letter || !headed && heading == letter
		},
		func(c *Column) bool { return c.Name == heading },
		func(c *Column) bool { return plainHeading(c.Name) == plainHeading(heading) },
	} {
		for i := range columns {
			if is(&columns[i]) {
				at = append(at, i)
			}
		}
		if at != nil {
			break
		}
	}
	return at
}

// where returns the columns that satisfy f.
func (c *chooser) where(f func(*Column) bool) (out []*Column) {
	for i := range c.columns {
		if one := &c.columns[i]; f(one) {
			out = append(out, one)
		}
	}
	return out
}

// chosen returns the columns of that kind in the first reservation of a row.
func (c *chooser) chosen(kind string) []*Column {
	return c.where(func(one *Column) bool { return one.kind == kind && one.part == "" })
}

func (c *chooser) isNamed(kind string) bool {
	return slices.ContainsFunc(c.chosen(kind), func(one *Column) bool { return one.named })
}

// fitting returns the columns that are not named, and whose headings fit a kind.
func (c *chooser) fitting(kind string) []*Column {
	return c.where(func(one *Column) bool { return one.fits == kind && !one.named })
}

// prefer returns the columns that satisfy f, or all if none does.
func prefer(all []*Column, f func(*Column) bool) []*Column {
	if some := slices.DeleteFunc(slices.Clone(all), func(c *Column) bool { return !f(c) }); len(some) > 0 {
		return some
	}
	return all
}

func isExact(c *Column) bool    { return c.exact }
func isRuledOut(c *Column) bool { return c.ruledOut }

// holding returns a test for the columns that have a value of that kind.
func (c *chooser) holding(kind string) func(*Column) bool {
	return func(one *Column) bool { return c.content[one.index].holds(kind) > 0 }
}

// mayHoldAddresses reports whether a column has an address, or is empty below a heading such as host_ip.
// Its rows may then leave the address to the cluster.
func (c *chooser) mayHoldAddresses(one *Column) bool {
	has := &c.content[one.index]
	return has.addresses > 0 || has.filled == 0 && endsAs(fieldAddress, plainHeading(one.Name)) &&
		hasWord(one.Name, addressWords)
}

// plausible returns the columns of fitting without those whose cells say otherwise, such as ownership and
// ip_mode.
func (c *chooser) plausible(kind string) []*Column {
	return slices.DeleteFunc(c.fitting(kind), func(one *Column) bool {
		has := &c.content[one.index]
		return !one.exact && has.holds(kind) == 0 && (!endsAs(kind, plainHeading(one.Name)) ||
			has.filled > 0 && !hasWord(one.Name, addressWords+" "+hardwareWords))
	})
}

// ofTheDevice returns the columns that are not about a neighbour, or all if there are none. It also returns
// all if these columns are empty and the first column has values, because the device may be that switch or
// router.
func (c *chooser) ofTheDevice(kind string, all []*Column) []*Column {
	own := prefer(all, isOwn)
	if len(all) > 0 && c.holding(kind)(all[0]) && !slices.ContainsFunc(own, c.holding(kind)) {
		return all
	}
	return own
}

// withoutPorts removes the columns of InfiniBand ports if another column has Ethernet cards, because one
// address cannot be on both networks.
func (c *chooser) withoutPorts(all []*Column) []*Column {
	hasEthernet := func(one *Column) bool { return c.content[one.index].cards > c.content[one.index].ports }
	if !slices.ContainsFunc(all, hasEthernet) {
		return all
	}
	return slices.DeleteFunc(all, func(one *Column) bool {
		isOfPorts := c.content[one.index].ports > 0 || plainHeading(one.Name) == portHeading
		return isOfPorts && !hasEthernet(one) && !one.kept
	})
}

// settle chooses the column for a kind, unless one is named.
func (c *chooser) settle(kind string) error {
	all := prefer(c.withoutPorts(slices.DeleteFunc(c.plausible(kind), isRuledOut)), isExact)
	if len(all) == 0 || c.isNamed(kind) {
		return nil
	}
	isEmpty := func(one *Column) bool { return c.content[one.index].filled == 0 }
	switch first := all[0]; {
	case first.exact && several(kind):
		all = prefer(all, func(one *Column) bool { return isEmpty(one) || c.holding(kind)(one) })
	case kind == fieldHostname && plainHeading(first.Name) == kind:
		all = all[:1]
	default:
		if kind != fieldHostname { // dns_name is no neighbour.
			all = c.ofTheDevice(kind, all)
		}
		if kind != fieldAddress || first.exact {
			all = prefer(all, c.holding(kind))
		} else {
			all = prefer(all, c.mayHoldAddresses)
		}
		if slices.ContainsFunc(all, func(one *Column) bool { return !one.byCells && isHost(one) }) {
			all = slices.DeleteFunc(all, func(one *Column) bool { return one.byCells })
		}
		sum := c.content[all[0].index].sum
		if slices.ContainsFunc(all, func(one *Column) bool { return c.content[one.index].sum != sum }) {
			return c.ambiguous(kind, all)
		}
		all = all[:1]
	}
	if one := all[0]; !one.exact && !one.kept && c.head.number > 0 && !endsAs(kind, plainHeading(one.Name)) {
		if c.hasSubstitute(kind) {
			return nil
		} else if one.byCells || !endsWithKind(one.Name) {
			return c.doubtful(fmt.Sprintf("it is unclear whether %q is the column for %s", one.Name, kind), one)
		}
	}
	for _, one := range all {
		*one = one.as(kind)
	}
	return nil
}

// settleName chooses the column for the name, unless one is named. Several columns are no reason to refuse
// the table, because no client gets the name, and the other columns stay as labels.
func (c *chooser) settleName() {
	all := slices.DeleteFunc(c.fitting(fieldName), isRuledOut)
	if len(all) == 0 || c.isNamed(fieldName) {
		return
	}
	if !c.windows || !all[0].kept { // Otherwise one column may have given the host name, and another the name.
		all = prefer(all, isExact)[:1]
	}
	for _, one := range all {
		*one = one.as(fieldName)
	}
}

// hasSubstitute reports whether the table is complete without a column of that kind.
func (c *chooser) hasSubstitute(kind string) bool {
	return slices.ContainsFunc(c.columns, func(o Column) bool {
		is := o.likely()
		return kind == fieldAddress && is == fieldSubnet || kind == fieldHardware && is != kind && isClient(is)
	})
}

// checkPair returns an error if the headings suggest that the address is not that of the cards.
func (c *chooser) checkPair() error {
	addresses, cards := c.chosen(fieldAddress), c.chosen(fieldHardware)
	if len(addresses) == 0 || len(cards) == 0 || addresses[0].named && cards[0].named {
		return nil
	}
	a, card := addresses[0], cards[0]
	hasOther := func(one *Column, kind string) bool {
		return one.owner != "" && slices.ContainsFunc(c.plausible(kind), func(o *Column) bool {
			return o.kind != kind && o.owner == one.owner
		})
	}
	if a.owner == card.owner || mayBelong(a, card) &&
		!hasOther(a, fieldHardware) && !hasOther(card, fieldAddress) || c.wasPaired(a, card) {
		return nil
	}
	why := fmt.Sprintf("it is unclear whether the address in %q belongs to the card in %q", a.Name, card.Name)
	if len(c.candidates(fieldAddress))+len(c.candidates(fieldHardware)) == 2 {
		var neighbour *Column
		if pair := prefer([]*Column{a, card}, func(one *Column) bool { return !isOwn(one) }); len(pair) == 1 {
			neighbour = pair[0]
		}
		return c.doubtful(why, neighbour)
	}
	return &Ambiguous{Why: why, Choices: c.pairings(), Headed: true}
}

// label settles the key of a label, and leaves out a secret that nobody has asked for.
//
// A key gets the spelling of the configuration, unless a record has the label as the heading spells it. The
// configuration ignores such a label, and a machine could install itself if that changed.
func (c *chooser) label(one *Column) {
	isStored := func(key string) bool { return c.opt.Stored != nil && c.opt.Stored(key) }
	if _, marked := cutMark(one.Name, labelMark); marked && !strings.HasPrefix(one.Name, labelMark) &&
		isStored(one.Name) {
		one.Label = one.Name
	}
	if key, marked := strings.CutPrefix(one.Name, labelMark+" "); marked && isStored(" "+key) &&
		one.Label == strings.TrimSpace(key) {
		one.Label = " " + key
	}
	differs := func(key string) bool { return !strings.EqualFold(key, one.Label) }
	if fit := slices.DeleteFunc(slices.Clone(c.opt.Used), differs); len(fit) == 1 &&
		!slices.ContainsFunc(c.columns, func(o Column) bool { return o.Label == fit[0] }) && !isStored(one.Label) {
		one.Label = fit[0]
	}
	if one.unasked = !one.named && !slices.Contains(c.opt.Used, one.Label); one.unasked && IsSecret(one.Label) {
		*one = one.as(fieldNobody)
		one.secret = true
	}
}

// choicesMax is the maximum number of choices, and of columns, that an error lists.
const choicesMax = 4

// ambiguous returns the error for several columns that fit one kind.
func (c *chooser) ambiguous(kind string, all []*Column) error {
	all = all[:min(len(all), choicesMax)]
	names := humanize.Each(all, func(one *Column) string {
		if c.head.number == 0 {
			return fmt.Sprintf("%s (%.45s)", one.Name, c.content[one.index].first)
		}
		return fmt.Sprintf("%q", one.Name)
	})
	a := &Ambiguous{Why: humanize.List(names, "and") + " could each be the column for " + kind}
	a.Headed = c.head.number > 0
	if kind == fieldAddress || kind == fieldHardware {
		a.Choices = c.pairings()
		return a
	}
	for _, one := range all {
		a.Choices = append(a.Choices, append(c.given(), c.spell("", kind, one)))
	}
	return a
}

// doubtful returns the error for a table whose only reading may be wrong. If one is not nil, the table can
// also be read without that column.
func (c *chooser) doubtful(why string, one *Column) error {
	a := &Ambiguous{Why: why, Choices: c.pairings()[:1], Headed: true}
	a.condition = "if so, name the columns with "
	if one != nil {
		a.condition = "if not, name it as " + shellWord(c.spell("", config.LabelColumn, one)) + "; " + a.condition
	}
	return a
}

// given returns the columns that the operator has named already.
func (c *chooser) given() []string { return humanize.Each(c.opt.Named, config.Column.String) }

// spell names a column.
func (c *chooser) spell(part, field string, one *Column) string {
	heading := strings.TrimPrefix(one.Name, columnMark)
	found := find(c.columns[:len(c.content)], heading, c.head.number > 0)
	if len(found) != 1 || found[0] != one.index || strings.Contains(heading, "\n") {
		heading = columnMark + csvfile.Letter(one.index)
	}
	return config.Column{Part: part, Field: field, Heading: heading}.String()
}

// candidates returns the columns that may be named for a kind.
func (c *chooser) candidates(kind string) []*Column {
	if c.isNamed(kind) {
		return c.chosen(kind)
	}
	holds := c.holding(kind)
	if kind == fieldAddress {
		holds = c.mayHoldAddresses
	}
	all := c.ofTheDevice(kind, prefer(c.plausible(kind), holds))
	return all[:min(len(all), 2*partsMax)]
}

func (c *chooser) isSix(a *Column) bool { return c.content[a.index].six > 0 }

// cardsOf returns the cards that probably belong to one of the addresses.
func (c *chooser) cardsOf(a *Column, addresses, cards []*Column) []*Column {
	where := func(all []*Column, f func(*Column) bool) []*Column {
		return slices.DeleteFunc(slices.Clone(all), func(o *Column) bool { return !f(o) })
	}
	own := where(cards, func(o *Column) bool { return o.owner == a.owner })
	twins := where(addresses, func(o *Column) bool { return o.owner == a.owner && c.isSix(o) == c.isSix(a) })
	if i := slices.Index(twins, a); len(twins) > 1 && len(twins) == len(own) { // They alternate.
		return own[i : i+1]
	} else if len(own) > 0 {
		return own
	}
	return where(cards, func(card *Column) bool {
		isItsAddress := func(o *Column) bool { return o.owner == card.owner }
		return isHost(card) == isHost(a) && !slices.ContainsFunc(addresses, isItsAddress)
	})
}

// pairings proposes columns for the addresses and cards, with a reservation for each pair. There are several
// proposals if several addresses could belong to the same card.
func (c *chooser) pairings() (choices [][]string) {
	addresses, cards := c.candidates(fieldAddress), c.candidates(fieldHardware)
	name := func(to []string, part, field string, columns ...*Column) []string {
		for _, one := range columns {
			if !one.named {
				to = append(to, c.spell(part, field, one))
			}
		}
		return to
	}
	if len(addresses) == 0 {
		return [][]string{name(c.given(), "", fieldHardware, prefer(cards, isHost)...)}
	}
	cardsOf := make(map[*Column][]*Column)
	for _, a := range addresses {
		cardsOf[a] = c.cardsOf(a, addresses, cards)
	}
	mains := prefer(prefer(addresses, func(a *Column) bool { return len(cardsOf[a]) > 0 }), isHost)
	mains = prefer(mains, func(a *Column) bool { return !mayBeController(a) })
	mains = prefer(mains, func(a *Column) bool { return !c.isSix(a) })
	mains = prefer(mains, func(a *Column) bool { return !c.content[a.index].repeats })
	for _, a := range mains {
		if len(choices) == choicesMax || !slices.Equal(cardsOf[a], cardsOf[mains[0]]) {
			continue
		}
		used := slices.Clone(prefer(cards, func(o *Column) bool { return slices.Contains(cardsOf[a], o) }))
		named, parts := name(name(c.given(), "", fieldAddress, a), "", fieldHardware, used...), []string{""}
		for _, o := range addresses {
			part, its := cmp.Or(o.owner, "second"), cardsOf[o]
			if o.owner == a.owner && c.isSix(o) && !c.isSix(a) {
				part, its = "v6", nil
			} else if o == a || len(its) == 0 || slices.Contains(used, its[0]) {
				continue
			}
			if !slices.Contains(parts, part) && len(parts) < partsMax {
				named = name(name(named, part, fieldAddress, o), part, fieldHardware, its...)
				parts, used = append(parts, part), append(used, its...)
			}
		}
		choices = append(choices, named)
	}
	return choices
}
