package listen

import (
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"port67/storage/option/opt6"
)

// This file makes the kernel drop the messages that would begin an exchange, before a socket queues them (see
// the package comment).

// udpHeader is the offset of the message in what the filter of a UDP socket sees.
const udpHeader = 8

// dropNewExchanges makes a UDP socket drop DISCOVERs or, with dhcp6, SOLICITs. The kernel counts them as
// overflows.
func dropNewExchanges(fd int, dhcp6 bool) error {
	filter := withoutDiscovers()
	if dhcp6 {
		filter = withoutSolicits()
	}
	raw, err := bpf.Assemble(filter)
	if err != nil {
		return err
	}
	program := make([]unix.SockFilter, len(raw))
	for i, x := range raw {
		program[i] = unix.SockFilter{Code: x.Op, Jt: x.Jt, Jf: x.Jf, K: x.K}
	}
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
		&unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]})
}

// acceptNewExchanges undoes dropNewExchanges.
func acceptNewExchanges(fd int) error {
	return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0)
}

// dropIf ends a filter: it drops the datagram if the loaded value is value.
func dropIf(value uint32) []bpf.Instruction {
	return []bpf.Instruction{
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: value, SkipFalse: 1},
		bpf.RetConstant{Val: 0},
		bpf.RetConstant{Val: 1 << 16},
	}
}

// withoutDiscovers drops messages whose first option says DISCOVER. Nearly all clients put it first.
func withoutDiscovers() []bpf.Instruction {
	const atOptions = udpHeader + 240
	return append([]bpf.Instruction{
		bpf.LoadExtension{Num: bpf.ExtLen},
		bpf.JumpIf{Cond: bpf.JumpLessThan, Val: atOptions + 3, SkipTrue: 3},
		bpf.LoadAbsolute{Off: atOptions - 1, Size: 4}, // It begins with the end of the magic cookie.
	}, dropIf(99<<24|53<<16|1<<8|1)...)
}

// withoutSolicits drops SOLICITs that are direct, or are among the first options of one relay message.
func withoutSolicits() []bpf.Instruction {
	const solicit, relayForward, optionsMax = 1, 12, 8
	filter := []bpf.Instruction{
		bpf.LoadAbsolute{Off: udpHeader, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: relayForward, SkipTrue: 1 + 6*optionsMax + 2},
		bpf.LoadConstant{Dst: bpf.RegX, Val: udpHeader + 34},
	}
	for left := optionsMax - 1; left >= 0; left-- {
		filter = append(filter,
			bpf.LoadIndirect{Off: 0, Size: 2},
			bpf.JumpIf{Cond: bpf.JumpEqual, Val: opt6.RelayMessage, SkipTrue: uint8(4 + 6*left + 1)},
			bpf.LoadIndirect{Off: 2, Size: 2},
			bpf.ALUOpConstant{Op: bpf.ALUOpAdd, Val: 4},
			bpf.ALUOpX{Op: bpf.ALUOpAdd},
			bpf.TAX{})
	}
	filter = append(filter, bpf.RetConstant{Val: 1 << 16}, bpf.LoadIndirect{Off: 4, Size: 1})
	return append(filter, dropIf(solicit)...)
}
