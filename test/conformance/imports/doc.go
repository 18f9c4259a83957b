// Package imports verifies that an imported configuration serves clients as the original did. It runs
// Debian's build of the other server in the lab's namespaces, and serves the imported configuration from this
// process. It sends both servers the same messages and compares the replies octet by octet.
//
//	b := imports.New(t)
//	b.Compare(imports.ISC(), imports.Case{
//		Config:  "subnet 10.67.0.0 netmask 255.255.0.0 { range 10.67.1.0 10.67.1.99; }",
//		Clients: []imports.Client{{Name: "any"}, {Name: "phone", Vendor: "acme-phone", Relay: "10.68.0.1"}},
//		Known:   []imports.Known{{"phone: option 43", "the reason for the difference"}},
//	})
//
// If the case has no clients, Guess generates them from the file: one on every network, and one for each
// hardware address and each string that might be a vendor class.
//
// Judge plays files that a Generator makes from seeds. Each difference must be intended (Server.Usual), or be
// caused by a statement that the report lists as not imported, which makes --strict fail. To prove the cause,
// Judge removes these statements and compares the servers again. make ci plays a sample. For a larger run:
//
//	go test -tags lab ./test/conformance/imports -v -timeout 0 -run Generated -files 700 -seed 5000
//
// The tests have the build tag lab and need root: go test -tags lab ./test/conformance/imports. To test any
// other configuration, run go test -tags lab ./test/conformance/imports -run File -isc FILE.
//
// This package is test machinery.
package imports
