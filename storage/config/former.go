package config

import (
	"encoding/binary"
	"slices"

	"port67/internal/feature"
	"port67/storage/lease"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
	"port67/storage/option6"
)

// This file holds what a configuration needs in a cluster at a lower feature level.
//
// The default of add-default-to-121 has changed, and an upgrade must not change the answers of a node. Below
// feature level 3, an unset key has its former default, as on the older members. A text that is applied at
// such a level is stored with the new default written out. When a cluster goes from such a level to level 4,
// the former default is written into the stored form, but not into the text. So the next "config diff" shows
// the change, and the next apply makes it. Level 3 stores nothing, because its logs must replay unchanged.

// orderAsInFile gives the classes their order of precedence below feature.ByClass.
func (c *Compiled) orderAsInFile() {
	var inFile []*Class
	for i := range c.Config.Classes {
		if class := &c.Config.Classes[i]; !class.Settings.empty() {
			inFile = append(inFile, class)
		}
	}
	c.order(inFile)
}

// PinFormerDefaults sets the keys whose default has changed to their former default, if c depends on them. It
// applies below feature.Defaults. c must not be shared yet.
func (c *Config) PinFormerDefaults() { c.pinDefaultRoute(false) }

// PinDefaults is like PinFormerDefaults, but sets the defaults of this release.
func (c *Config) PinDefaults() { c.pinDefaultRoute(true) }

func (c *Config) pinDefaultRoute(add bool) {
	lacks := func(o Option) bool {
		return (o.Code == opt4.Routes || o.Code == opt4.MSRoutes) && !HasDefaultRoute(o.Data)
	}
	if c.AddDefaultTo121 == nil && c.anywhere(func(s *Settings) bool {
		return slices.ContainsFunc(s.Options, lacks) ||
			slices.ContainsFunc(s.Guarded, func(o GuardedOption) bool { return lacks(o.Option) })
	}) {
		c.AddDefaultTo121 = &add
	}
}

// CopyPins copies the pinned defaults of another configuration to c, and reports whether c has changed. A
// text does not contain these values. c must not be shared yet.
func (c *Config) CopyPins(from *Config) bool {
	if c.AddDefaultTo121 != nil || from.AddDefaultTo121 == nil {
		return false
	}
	c.AddDefaultTo121 = from.AddDefaultTo121
	return true
}

// formerGUID returns the GUID in a client identifier below feature.GUIDs, or "". Of the DUIDs that are built
// from a port, it knows neither those with a whole address, nor Mellanox's with an IAID other than 0.
func formerGUID(k lease.Key) string {
	const enterprise = 2 // the type of a DUID-EN
	guid, duid := lease.GUIDOf(k, ""), k.DUID()
	if guid == "" || k.IsIA() || len(duid) > lease.InfiniBandLen ||
		duid != "" && duid[1] == enterprise && k != lease.MellanoxKey(guid) {
		return ""
	}
	return guid
}

// UninheritedAt returns the values of option 17 that would inherit sub-options from an enclosing level, but
// do not in a cluster at that feature level.
func (c *Config) UninheritedAt(level uint32) []Problem {
	if level < feature.VendorSubOptions {
		return c.uninherited()
	}
	return nil
}

func (c *Config) uninherited() []Problem {
	v := c.linkValidator()
	v.eachLevel(func(path string, s *Settings, around []*Settings) {
		own := s.vendorOptions6()
		for _, outer := range around {
			for _, lost := range option6.OtherSubOptions(outer.vendorOptions6(), own) {
				if len(lost) < 4 || len(option6.OtherEnterprises([][]byte{lost}, own)) > 0 {
					continue
				}
				v.problem(path+".options6.vendor-opts", "below feature level %d, these clients do not get the "+
					"sub-options of enterprise %d that an enclosing level sets: run dhcpctl cluster upgrade finalize "+
					"first, or repeat the sub-options at this level", feature.VendorSubOptions,
					binary.BigEndian.Uint32(lost))
				return
			}
		}
	})
	return v.problems
}

// vendorOptions6 returns the values of option 17 that all clients of s get, one for each enterprise.
func (s *Settings) vendorOptions6() [][]byte {
	if i, found := slices.BinarySearchFunc(s.Options6, opt6.VendorOptions, byCode6); found {
		return s.Options6[i].Data
	}
	return nil
}
