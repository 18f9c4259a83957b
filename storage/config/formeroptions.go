package config

import (
	"slices"

	"port67/storage/option"
	"port67/storage/option6"
)

// isSiteOption reports whether members below feature.SiteOptions refuse a DHCPv4 option that RefusedOption
// accepts. The standards use these codes only in requests or in leasequery.
func isSiteOption(code uint8) bool {
	switch code {
	case 77, 91, 92, 93, 94, 161, 221:
		return true
	}
	return code >= 151 && code <= 157
}

// isSiteOption6 is isSiteOption for DHCPv6.
func isSiteOption6(code uint16) bool {
	switch code {
	case 15, 37, 38, 53, 61, 62, 66, 68, 79, 80, 81, 85, 87, 112, 138, 139, 140:
		return true
	}
	return code >= 43 && code <= 48 || code >= 89 && code <= 93 || code >= 98 && code <= 102 ||
		code >= 105 && code <= 110 || code >= 114 && code <= 134
}

// redefines reports whether o gives a site's own meaning to an assigned code. A reserved code is invalid at
// every level.
func (o OptionDefinition) redefines() bool {
	return option.Assigned(o.Code) && !option.Reserved(o.Code)
}

// usesSiteOptions reports whether c needs feature.SiteOptions.
func (c *Config) usesSiteOptions() bool {
	return slices.ContainsFunc(c.OptionDefinitions, OptionDefinition.redefines) ||
		c.anywhere((*Settings).hasSiteOption)
}

// hasSiteOption reports whether s, without its by-class settings, names an option that needs
// feature.SiteOptions.
func (s *Settings) hasSiteOption() bool {
	return slices.ContainsFunc(s.Options, func(o Option) bool { return isSiteOption(o.Code) }) ||
		slices.ContainsFunc(s.Guarded, func(o GuardedOption) bool { return isSiteOption(o.Code) }) ||
		slices.ContainsFunc(s.AlwaysSend, isSiteOption) ||
		slices.ContainsFunc(s.NeverSend, isSiteOption) ||
		slices.ContainsFunc(s.Options6, func(o Option6) bool { return isSiteOption6(o.Code) }) ||
		slices.ContainsFunc(s.Guarded6, func(o GuardedOption6) bool { return isSiteOption6(o.Code) }) ||
		slices.ContainsFunc(s.AlwaysSend6, isSiteOption6) ||
		slices.ContainsFunc(s.NeverSend6, isSiteOption6)
}

// WriteForLevel11 removes from c, which an importer has made, the options and definitions that need
// feature.SiteOptions, and generated names. It returns the sorted names of the removed options and keys.
func (c *Config) WriteForLevel11() (waiting []string) {
	definitions := c.Definitions()
	four := func(code uint8) bool {
		if isSiteOption(code) {
			waiting = append(waiting, definitions.Name(code))
		}
		return isSiteOption(code)
	}
	six := func(code uint16) bool {
		if isSiteOption6(code) {
			waiting = append(waiting, option6.Name(code))
		}
		return isSiteOption6(code)
	}
	for s := range c.everySettings {
		s.removeOptions(four, six)
		if s.DDNS.Generate != nil {
			s.DDNS.Generate = nil
			waiting = append(waiting, "ddns.generate")
		}
	}
	for s := range c.everySettings {
		s.ByClass = slices.DeleteFunc(s.ByClass, func(b ClassSettings) bool { return b.Settings.empty() })
	}
	c.OptionDefinitions = slices.DeleteFunc(c.OptionDefinitions, OptionDefinition.redefines)
	slices.Sort(waiting)
	return slices.Compact(waiting)
}

// removeOptions removes every mention of the DHCPv4 codes that satisfy four, and of the DHCPv6 codes that
// satisfy six.
func (s *Settings) removeOptions(four func(uint8) bool, six func(uint16) bool) {
	s.Options = slices.DeleteFunc(s.Options, func(o Option) bool { return four(o.Code) })
	s.Guarded = slices.DeleteFunc(s.Guarded, func(o GuardedOption) bool { return four(o.Code) })
	s.AlwaysSend = slices.DeleteFunc(s.AlwaysSend, four)
	s.NeverSend = slices.DeleteFunc(s.NeverSend, four)
	s.Options6 = slices.DeleteFunc(s.Options6, func(o Option6) bool { return six(o.Code) })
	s.Guarded6 = slices.DeleteFunc(s.Guarded6, func(o GuardedOption6) bool { return six(o.Code) })
	s.AlwaysSend6 = slices.DeleteFunc(s.AlwaysSend6, six)
	s.NeverSend6 = slices.DeleteFunc(s.NeverSend6, six)
}
