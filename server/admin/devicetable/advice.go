package devicetable

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"port67/internal/csvfile"
	"port67/internal/humanize"
	"port67/storage/config"
)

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
