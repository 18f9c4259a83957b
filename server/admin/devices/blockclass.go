package devices

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/configfile"
)

const (
	// nameDigitsMax is the maximum number of hex digits in the name of a class, which a DUID can exceed.
	nameDigitsMax = 40
	// reasonMax is the maximum number of characters of a reason.
	reasonMax = 200
)

// block is a class that keeps one device from being answered (design/configuration.md#blocked-devices).
type block struct {
	at          configfile.ClassAt
	class       string
	identifiers []deviceIdentifier // hardware addresses first, and then DUIDs
	reason      string
}

// test returns the expression of the class.
func (b *block) test() string {
	var ids []blocklist.Identifier
	for _, id := range b.identifiers {
		ids = append(ids, blocklist.Identifier{IsDUID: id.kind == byDUID, Value: id.value})
	}
	return blocklist.Test(ids, b.reason)
}

// yaml returns the class as an element of classes, without the dash.
func (b *block) yaml() string {
	return "name: " + b.class + "\ntest: " + configfile.Quoted(b.test()) + "\nignore: on"
}

// blockOf reads a class as a block. It returns false for any other class.
func blockOf(c *config.Class) (block, bool) {
	ids, reason := blocklist.Read(c)
	b := block{class: c.Name, reason: reason}
	for _, id := range ids {
		kind := byHardware
		if id.IsDUID {
			kind = byDUID
		}
		b.add([]deviceIdentifier{{kind, id.Value}})
	}
	return b, len(ids) > 0
}

// blocksIn returns the blocks of a configuration, which may be nil.
func blocksIn(c *config.Config) (all []block) {
	if c == nil {
		return nil
	}
	for i := range c.Classes {
		if b, ok := blockOf(&c.Classes[i]); ok {
			b.at = configfile.ClassAt(i)
			all = append(all, b)
		}
	}
	return all
}

// withoutOtherBlocks removes the blocks of other devices from the classes of an explanation, because there
// may be hundreds.
func withoutOtherBlocks(classes []*adminv1.ExplainClass, c *config.Config) []*adminv1.ExplainClass {
	isBlock := map[string]bool{}
	for _, b := range blocksIn(c) {
		isBlock[b.class] = true
	}
	return slices.DeleteFunc(classes, func(k *adminv1.ExplainClass) bool {
		return isBlock[k.GetName()] && k.GetVerdict() == "false"
	})
}

// blockIndex finds a block by any of its identifiers.
type blockIndex map[deviceIdentifier]*block

func indexBlocks(c *config.Config) blockIndex {
	index := blockIndex{}
	all := blocksIn(c)
	for i := range all {
		for _, id := range all[i].identifiers {
			index[id] = &all[i]
		}
	}
	return index
}

// of returns the block of the first identifier that has one, or nil.
func (x blockIndex) of(ids ...deviceIdentifier) *block {
	for _, id := range ids {
		if b := x[id]; b != nil {
			return b
		}
	}
	return nil
}

// add adds the identifiers that b lacks.
func (b *block) add(ids []deviceIdentifier) {
	for _, id := range ids {
		if !slices.Contains(b.identifiers, id) {
			b.identifiers = append(b.identifiers, id)
		}
	}
	slices.SortStableFunc(b.identifiers, func(x, y deviceIdentifier) int { return cmp.Compare(x.kind, y.kind) })
}

// words returns the identifiers of one kind as text.
func (b *block) words(kind identifierKind) (all []string) {
	for _, id := range b.identifiers {
		if id.kind == kind && kind == byDUID {
			all = append(all, hex.EncodeToString([]byte(id.value)))
		} else if id.kind == kind {
			all = append(all, id.String())
		}
	}
	return all
}

// message converts b, which may be nil, for the API.
func (b *block) message() *adminv1.DeviceBlock {
	if b == nil {
		return nil
	}
	return &adminv1.DeviceBlock{
		Class:             b.class,
		HardwareAddresses: b.words(byHardware),
		Duids:             b.words(byDUID),
		Reason:            b.reason,
		Key:               b.identifiers[0].String(),
	}
}

// freeName returns a name for the block of a device that no class of c has.
func freeName(c *config.Config, id deviceIdentifier) string {
	digits := hex.EncodeToString([]byte(id.value))
	base := blocklist.Prefix + digits[:min(len(digits), nameDigitsMax)]
	name := base
	for n := 2; slices.ContainsFunc(c.Classes, func(k config.Class) bool { return k.Name == name }); n++ {
		name = fmt.Sprint(base, "-", n)
	}
	return name
}

// parseReason returns a reason on one line, so that it cannot end its comment. It straightens the curly
// quotes and replaces the invisible characters that cause a warning in an expression.
func parseReason(words string) (string, error) {
	words = strings.NewReplacer("“", `"`, "”", `"`, "„", `"`, "‘", "'").Replace(words)
	words = strings.Join(strings.FieldsFunc(words, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || r == '\u200b' || r == '\ufeff'
	}), " ")
	if n := utf8.RuneCountInString(words); n > reasonMax {
		return "", api.ErrField("reason", "%d characters long, but the maximum is %d", n, reasonMax)
	}
	return words, nil
}
