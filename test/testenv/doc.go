// Package testenv gives tests what they need from their machine: virtual time, privileges and a RAM disk.
//
// This package is test machinery.
package testenv
