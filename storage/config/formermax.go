package config

import (
	"slices"
	"strings"

	"port67/internal/feature"
	"port67/storage/lease"
)

// This file holds the rule for an unset lease.max below feature.DefaultAsMax: the maximum is a day, and a
// longer default is stored with an equal max (see leasetime.go).
//
// A finalize and a restore remove the added values of max again. If such a value stays because the text may
// have set it, the next "config diff" shows its removal, and the next apply removes it.

// defaultsAt is defaultSettings for a cluster at that feature level.
func defaultsAt(level uint32) *Effective {
	e := defaultSettings()
	if level < feature.DefaultAsMax {
		e = formerDefaults()
	}
	e.wholeEnterprises = level < feature.VendorSubOptions
	return e
}

func formerDefaults() *Effective {
	e := defaultSettings()
	e.LeaseMax = oneDay
	e.hasMax = true
	e.formerMax = true
	return e
}

// FillMaximums sets lease.max wherever members below feature.DefaultAsMax would refuse a default without it.
// c must not be shared yet.
func (c *Config) FillMaximums() {
	c.adjustLeaseTimes(unsaid(formerDefaults()), func(outer leaseTime, l *LeaseTimes) leaseTime {
		t := outer.with(l)
		if !t.saidMost {
			follow(&l.Max, &t.most, max(t.most, t.usual))
		}
		return t
	})
}

// DropFilledMaximums reverts FillMaximums, and reports whether c has changed. The stored form does not mark a
// filled value, so a value stays if source, the text of c, may give it to any key max. c must not be shared
// yet.
func (c *Config) DropFilledMaximums(source string) (changed bool) {
	written, known := maximumsIn(source)
	if !known {
		return false
	}
	c.adjustLeaseTimes(unsaid(formerDefaults()), func(outer leaseTime, l *LeaseTimes) leaseTime {
		t := outer.with(l)
		fits := !outer.saidMost && !l.Single && t.most == t.usual && t.most > outer.most
		if fits && !slices.Contains(written, t.most) {
			l.Max = nil
			t.saidMost = false
			changed = true
		}
		return t
	})
	return changed
}

// maximumsIn returns the values of all keys max in a YAML text. known is false if the text is missing, or a
// value is no plain duration. Apply cannot use the YAML library, whose results may change between releases.
func maximumsIn(source string) (values []lease.Seconds, known bool) {
	for line := range strings.Lines(source) {
		if strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		for _, after := range strings.Split(line, "max")[1:] {
			value, isKey := strings.CutPrefix(strings.TrimLeft(after, "\"' \t"), ":")
			if !isKey {
				continue
			}
			if end := strings.IndexAny(value, ",}#"); end >= 0 {
				value = value[:end]
			}
			span, err := ParseSeconds(strings.Trim(value, "\"' \t\r\n"))
			if err != nil {
				return nil, false
			}
			if !slices.Contains(values, span) {
				values = append(values, span)
			}
		}
	}
	return values, source != ""
}

// WithMaximums returns a copy of c after FillMaximums.
func (c *Config) WithMaximums() (*Config, error) {
	text, err := c.Marshal()
	if err != nil {
		return nil, err
	}
	filled, err := Unmarshal(text)
	if err != nil {
		return nil, err
	}
	filled.FillMaximums()
	return filled, nil
}

// CeilingsAt returns the Ceilings of c in a cluster at that feature level, which may be lower than the level
// that c was compiled for.
func (c *Compiled) CeilingsAt(level uint32) *CeilingTable {
	if level < feature.DefaultAsMax && !c.Global.formerMax {
		return c.formerCeilings()
	}
	return c.Ceilings
}

func (c *Compiled) formerCeilings() *CeilingTable {
	filled, err := c.Config.WithMaximums()
	if err != nil { // It cannot happen, because c was compiled from its stored form.
		filled = c.Config
	}
	return compileUnder(filled, formerDefaults()).Ceilings
}

// MayBeFilled reports whether c can be the mere difference between a stored configuration and its text: a
// lease.max that FillMaximums has set.
func (c Change) MayBeFilled() bool { return c.Kind == Removed && c.At.Name == "lease.max" }
