// Package devices implements DeviceService, SearchService, ExplainService and CaptureService: what a device
// has, what it sent, and what it would get.
//
// This package is a shell.
package devices
