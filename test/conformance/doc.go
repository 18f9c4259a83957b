// Package conformance has a table of test packets and expected replies, keyed by the rules of
// docs/protocol.md. It plays the table to a server in three ways:
//
//   - in this process, to the DHCP and RARP code of port67/server with a replicated state but without a
//     cluster or a socket (NewCore), in every go test;
//   - over a link in the lab's namespaces, to port67d, checking every octet of the frames (build tag lab);
//   - over the same link to other servers with equivalent configurations, which produces the totals in
//     docs/conformance.md, and the whole matrix in build (make conformance).
//
// Each Vector is independent, because its clients have hardware addresses that no other vector uses. So many
// vectors can run in parallel on the wire, where silence has to be waited for. An expectation follows its
// rule. Where Port67 deviates on purpose, the vector's note links to the design page with the reason.
//
// Start with vector.go. The table is in the files table*_test.go. The helpers for BOOTP, RARP and specific
// clients are in bootp.go, rarp.go and clients.go.
//
// Unit tests do not show that the parts together put the right frame on the wire, or how other servers answer
// the same message.
//
// Messages are built and read without server/dhcp4/wire4, so that a bug in it cannot hide itself.
//
// An unintended deviation of port67d is recorded in Known, and the lab fails when that record is no longer
// true.
//
// Every difference between servers needs a note on which one follows the RFC, or "make conformance" fails.
//
// Each server gets an equivalent configuration, including settings that are not its defaults. A missing
// setting appears as a difference.
//
// Limits: rules that need a second interface, another node or a changed configuration are tested elsewhere.
// On the wire, one second without a reply counts as silence. The other servers are Debian's versions, which
// are years behind their latest releases.
//
// This package is test machinery.
package conformance
