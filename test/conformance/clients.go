package conformance

import (
	"bytes"
	"encoding/binary"
	"slices"

	"port67/internal/ippacket"
)

// This file imitates real clients, as far as a server can tell. Each edit stands for one kind of client.

// The request lists that clients are known to send.
var (
	listVista   = []byte{1, 15, 3, 6, 44, 46, 47, 31, 33, 121, 249, 43}
	listInform  = []byte{1, 15, 3, 6, 44, 46, 47, 31, 33, 121, 249, 252, 43}
	listAndroid = []byte{1, 121, 33, 3, 6, 28, 51, 58, 59}
	listApple   = []byte{1, 121, 3, 6, 15, 108, 114, 119, 252}
	listLwIP    = []byte{1, 3, 28, 6}
	listUdhcpc  = []byte{1, 3, 6, 12, 15, 28, 42}
	listUBoot   = []byte{1, 3, 6, 12, 17}
	listDhcpcd  = []byte{1, 121, 33, 3, 6, 12, 15, 26, 28, 42, 51, 54, 58, 59, 119}
)

// client combines the edits that describe one kind of client into a single edit.
func client(e ...Edit) Edit {
	return func(d *Draft, m *Memory) {
		for _, edit := range e {
			edit(d, m)
		}
	}
}

// windows imitates Windows with the given request list, followed by the edits e.
func windows(codes []byte, e ...Edit) Edit {
	return client(slices.Concat([]Edit{clientID(1), text(optHostname, "DESKTOP"), text(optVendor, "MSFT 5.0"),
		list(codes...)}, e)...)
}

// android imitates Android up to version 4, which uses dhcpcd 5.
func android() Edit {
	return client(clientID(1), maxSize(1500), text(optVendor, "dhcpcd-5.5.6"), list(listAndroid...))
}

// raspberry imitates the boot ROM of the Raspberry Pi 3.
func raspberry() Edit {
	return client(opt(93, 0, 0), opt(94, 1, 2, 1), opt(97, make([]byte, 17)...),
		text(optVendor, "PXEClient:Arch:00000:UNDI:002001"))
}

// apple imitates iOS or macOS.
func apple() Edit {
	return client(list(listApple...), maxSize(1500), clientID(1), leaseOf(7776000), text(optHostname, "phone"))
}

// dhcpcd imitates dhcpcd 9, which announces support for authenticated FORCERENEW in option 145 (RFC 6704).
// more lists the options that it requests in addition to the usual ones.
func dhcpcd(more ...byte) Edit {
	return client(duid(), maxSize(1472), text(optVendor, "dhcpcd-9.4.1:Linux-6.1.0:x86_64:GenuineIntel"),
		opt(145, 1), list(slices.Concat(listDhcpcd, more)...))
}

// duid adds a client identifier that holds an IAID and a DUID (RFC 4361 §6.1).
func duid() Edit {
	return func(d *Draft, m *Memory) {
		d.add(optClientID, slices.Concat([]byte{255}, m.Hardware[2:], []byte{0, 3, 0, 1}, m.Hardware[:])...)
	}
}

// infiniBand imitates an InfiniBand interface (RFC 4390), whose 20-octet address does not fit into chaddr.
func infiniBand(e ...Edit) Edit {
	return client(slices.Concat([]Edit{hardwareType(32), hardwareLen(0), hardware(), duid()}, e)...)
}

// snooped imitates a snooping switch, which adds option 82 but no giaddr.
func snooped() Edit {
	return relayInfo(slices.Concat([]byte{1, 6, 0, 4, 0, 67, 1, 9, 2, 8, 0, 6}, []byte{2, 0x67, 1, 1, 1, 1})...)
}

// complete expects a complete UDP checksum. An offloaded checksum looks wrong to a client that reads raw
// frames if no interface on the path completes it (virtio, veth).
func complete() Check {
	return see(func(r *Reply, _ *Memory) string {
		if r.Frame.Pending {
			return "a checksum left to the interface"
		}
		if f := r.Frame; f.OnWire && !(f.IPSum && f.UDPSum) {
			return "a wrong checksum"
		}
		return ""
	})
}

// unfinished returns the frame of an IPv4 packet without options as a virtual machine with checksum offload
// sends it. The UDP checksum field holds the sum of the pseudo header, and the frame is preceded by a struct
// virtio_net_hdr with VIRTIO_NET_HDR_F_NEEDS_CSUM.
func unfinished(frame []byte) []byte {
	const needsSum, at = 1, etherLen + ipLen
	head := make([]byte, 10)
	head[0] = needsSum
	binary.NativeEndian.PutUint16(head[6:], at)
	binary.NativeEndian.PutUint16(head[8:], 6)
	b := bytes.Clone(frame)
	pseudo := uint32(^ippacket.Checksum(0, b[etherLen+12:at])) + protoUDP + uint32(len(b)-at)
	binary.BigEndian.PutUint16(b[at+6:], ^ippacket.Checksum(pseudo, nil))
	return append(head, b...)
}
