package microsoft

import "port67/ops/importer"

// Windows takes a value from the first of these levels that sets it: reservation, policy of the scope, policy
// of the server, scope, server (Microsoft, "Introduction to DHCP Policies", section "Policy processing").
// Here a subnet overrides all values of the top level, so a subnet repeats the values of the server's
// policies that it would override. It also repeats the lease times of the server's classes, because every
// scope has a lease time.

// serverValue is a value that the server sets for some of its clients.
type serverValue struct {
	code string                // of the option
	set  func(*importer.Value) // adds the value to a level
}

// setForClass calls set for obj, which is the translation of e. If obj is the top level, setForClass also
// keeps the value for repeat.
func (t *translator) setForClass(e *element, obj *importer.Value, code string, set func(*importer.Value)) {
	set(obj)
	switch {
	case obj != t.out:
	case e != t.root:
		t.ofPolicies = append(t.ofPolicies, serverValue{code, set})
	case code == "51":
		t.ofClasses = append(t.ofClasses, serverValue{code, set})
	}
}

// repeat adds to a subnet those values of the server that its scope would override.
func repeat(values []serverValue, scope *element, subnet *importer.Value) {
	overridden := map[string]bool{"51": true}
	for _, o := range scope.all("OptionValues", "OptionValue") {
		overridden[sentCode(o)] = true
	}
	for _, v := range values {
		if overridden[v.code] {
			v.set(subnet)
		}
	}
}
