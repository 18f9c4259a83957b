// Package devices implements DeviceService, SearchService, ExplainService and CaptureService: what a device
// has, what it sent, and what it would get.
//
// The state has no table of devices, because it would slow down every commit. For each list, the node joins
// the leases, the reservations and the last messages of all nodes by their hardware addresses and DUIDs. If
// that join took more than 0.2 s, the node reuses its result for five times that duration, unless a
// reservation or the configuration changes. The benchmark ListDevices in server/admin measures a million
// devices.
//
// The same join resolves the name of a device in a request. A device that has an address, waits for one, or
// has a reservation under the name hides the former devices with that name. Former devices are not hidden
// from lease delete, or from a history of a time before the present device got its lease, because these
// requests may well mean a former device.
//
// This package is a shell.
package devices
