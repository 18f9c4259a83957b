package config

import (
	"slices"

	"port67/storage/lease"
)

// This file holds what a configuration needs in a cluster at a lower feature level.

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

// PinFormerDefaults sets the keys whose default has changed to their former default, if c depends on them.
// It applies below feature.Defaults (design/configuration.md#changed-defaults). c must not be shared yet.
func (c *Config) PinFormerDefaults() { c.pinDefaultRoute(false) }

// PinDefaults is like PinFormerDefaults, but sets the defaults of this release.
func (c *Config) PinDefaults() { c.pinDefaultRoute(true) }

func (c *Config) pinDefaultRoute(add bool) {
	lacks := func(o Option) bool {
		return (o.Code == optionRoutes || o.Code == optionMSRoutes) && !HasDefaultRoute(o.Data)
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
