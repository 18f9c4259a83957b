// Package imports verifies that an imported configuration serves clients as the original did. It runs
// Debian's build of the other server in the lab's namespaces, and serves the imported configuration from this
// process. It sends both servers the same messages and compares the replies octet by octet.
//
//	b := takeover.New(t)
//	b.Compare(takeover.ISC(), takeover.Case{
//		Config:  "subnet 10.67.0.0 netmask 255.255.0.0 { range 10.67.1.0 10.67.1.99; }",
//		Clients: []takeover.Client{{Name: "any"}, {Name: "phone", Vendor: "acme-phone", Relay: "10.68.0.1"}},
//		Known:   []takeover.Known{{"phone: option 43", "the reason for the difference"}},
//	})
//
// If the case has no clients, Guess generates them from the file: one on every network, and one for each
// hardware address and each string that might be a vendor class.
//
// The tests have the build tag lab and need root: go test -tags lab ./test/conformance/imports. To test any
// other configuration, run go test -tags lab ./test/conformance/imports -run File -isc FILE.
//
// This package is test machinery.
package imports
