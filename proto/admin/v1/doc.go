// Package adminv1 is the admin API, through which dhcpctl and other programs talk to a node. It is generated
// from the .proto files in this folder, and imports no other package of this module.
//
// This package is a codec.
package adminv1
