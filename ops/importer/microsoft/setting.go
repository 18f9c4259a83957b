package microsoft

import (
	"net/netip"
	"strconv"

	"port67/ops/importer"
	"port67/storage/config"
	"port67/storage/lease"
)

// This file translates the values that are options in Windows and settings here: the lease time, the timers
// and the boot server. In each function, e is the level in the export, obj is its translation, and guard is
// the class of the clients that the value applies to, or "" for all clients.

// settingsFor returns the object that holds the settings of obj for the clients of guard. Only the last entry
// of by-class is extended, because the order of the entries is their precedence.
func settingsFor(obj *importer.Value, at importer.Place, guard string) *importer.Value {
	if guard == "" {
		return obj
	}
	if list := obj.Get("by-class"); list != nil {
		if last := list.Items[len(list.Items)-1]; last.Get("client-classes").Items[0].Text == guard {
			return last
		}
	}
	v := &importer.Value{Place: at, Form: importer.Object}
	v.Add("client-classes", importer.NewText(at, guard))
	obj.Add("by-class", v)
	return v
}

// isFirst reports whether key is not yet set in to. Otherwise it reports the element at as overridden, which
// happens to the second of two policies with the same conditions.
func (t *translator) isFirst(to *importer.Value, key string, at importer.Place) bool {
	earlier := to.Get(key)
	if earlier == nil || earlier.Line == 0 {
		return true
	}
	t.Say(at, importer.Changed, "line "+strconv.Itoa(earlier.Line)+" sets the value for the same clients, and "+
		"takes precedence", "")
	return false
}

// lifetime sets the only lease time that the clients of obj can get.
func (t *translator) lifetime(obj *importer.Value, at importer.Place, seconds uint64) {
	for _, key := range []string{"valid-lifetime", "min-valid-lifetime", "max-valid-lifetime"} {
		obj.Set(key, importer.NewNumber(at, seconds))
	}
}

// leaseDuration translates the LeaseDuration of a scope or a policy.
func (t *translator) leaseDuration(e *element, obj *importer.Value, guard string) {
	d := e.get("LeaseDuration")
	if d.text == "" {
		return
	}
	d.Element = e.Element + ": LeaseDuration"
	seconds, ok := duration(d.text)
	if !ok {
		t.Say(d.Place, importer.Omitted, d.text+" is not a duration such as 8.00:00:00", "correct the value")
		return
	}
	t.leaseTime(obj, d.Place, guard, seconds)
}

// leaseOption translates option 51. Windows stores LeaseDuration in this option, so an export has both.
func (t *translator) leaseOption(e, o *element, obj *importer.Value, guard string) {
	seconds, ok := t.secondsOf(o)
	if !ok {
		return
	}
	if same, _ := duration(e.get("LeaseDuration").text); same == seconds && o.get("UserClass").text == "" {
		t.Say(o.Place, importer.Imported, "LeaseDuration has the same value", "")
		return
	}
	t.leaseTime(obj, o.Place, guard, seconds)
}

// leaseTime sets a lease time. That of BOOTP clients is only reported, because bootp.lease gives one address
// to two devices unless each device restarts in time, which the export does not show.
func (t *translator) leaseTime(obj *importer.Value, at importer.Place, guard string, seconds uint64) {
	switch {
	case guard == bootp && obj.Get("dynamic-bootp") == nil:
		t.Say(at, importer.Imported, "not needed, because BOOTP clients get only reserved addresses", "")
	case guard == bootp:
		t.Say(at, importer.Changed, "a BOOTP client keeps its address until you delete its lease",
			"if each such device restarts within this time, set bootp: {lease: "+
				config.FormatSeconds(lease.Seconds(seconds))+"}")
	default:
		if to := settingsFor(obj, at, guard); t.isFirst(to, "valid-lifetime", at) {
			t.lifetime(to, at, seconds)
		}
	}
}

// timer translates option 58 or 59.
func (t *translator) timer(o *element, obj *importer.Value, guard string) {
	seconds, ok := t.secondsOf(o)
	if !ok {
		return
	}
	key := map[string]string{"58": "renew-timer", "59": "rebind-timer"}[standardCode(o)]
	if to := settingsFor(obj, o.Place, guard); t.isFirst(to, key, o.Place) {
		to.Set(key, importer.NewNumber(o.Place, seconds))
	}
}

// secondsOf returns the value of an option that holds a duration, and reports an invalid value. Tools that
// read the value as a signed number write -1 for infinity.
func (t *translator) secondsOf(o *element) (uint64, bool) {
	text := o.get("Value").text
	if text == "-1" {
		return uint64(lease.Infinite), true
	}
	seconds, err := strconv.ParseUint(text, 0, 32)
	if err != nil || seconds == 0 {
		t.Lose(importer.Option, o.Place, "the value is not a positive number of seconds", "correct the value")
		return 0, false
	}
	return seconds, true
}

// bootServer translates option 66 to next-server. Windows has no setting for the header field siaddr, and
// fills it from this option. UEFI firmware reads only the field. A value that is not an address cancels the
// address of an outer level, because its clients would otherwise boot from the wrong server.
func (t *translator) bootServer(e, o *element, obj *importer.Value, guard string) {
	value := o.get("Value").text
	if !isIPv4(value) {
		t.reportBootName(e, o)
		if !t.hasBootAddress {
			return
		}
		value = netip.IPv4Unspecified().String()
	}
	if to := settingsFor(obj, o.Place, guard); t.isFirst(to, "next-server", o.Place) {
		to.Set("next-server", importer.NewText(o.Place, value))
	}
}

// reportBootName reports an option 66 that is a host name, because an import resolves no names. Phones read
// the option itself, so nothing is lost in an export without boot files. The loss is certain only if the same
// level names a boot file.
func (t *translator) reportBootName(e, o *element) {
	name := o.get("Value").text
	if !t.hasBootFile || config.WhyNoHostname(name) != "" {
		return
	}
	verdict := importer.Changed
	if optionOf(e, "67") != nil {
		verdict = importer.Omitted
	}
	t.Say(o.Place, verdict, "a name is sent only as option 66, but UEFI needs an address in next-server",
		"if machines boot from "+name+", set next-server to its address")
}

// scanBootOptions sets hasBootAddress and hasBootFile. It also records every value of option 67 in e, so
// that those of omitted scopes and policies count too. Package kea marks the values that it imports.
func (t *translator) scanBootOptions(e *element) {
	for _, i := range e.items {
		t.scanBootOptions(i)
	}
	if e.name != "OptionValue" {
		return
	}
	switch standardCode(e) {
	case "66":
		t.hasBootAddress = t.hasBootAddress || isIPv4(e.get("Value").text)
	case "67":
		t.hasBootFile = true
		t.Had(importer.BootFile, e.Place, false)
	}
}

func isIPv4(text string) bool {
	a, err := netip.ParseAddr(text)
	return err == nil && a.Is4()
}
