package wire4

import (
	"math"
	"slices"

	"port67/server/dhcp4"
	"port67/storage/option/opt4"
)

// field is a part of a message that can carry options, with its content so far.
type field struct {
	data []byte
	room int // octets left
}

// fields holds the three option fields in the order in which a client reads them (RFC 3396 §5). A field with
// no room is not used.
type fields struct{ options, file, sname field }

// fit lays out the options of m when they exceed the room octets of the options field. It uses as few fields
// and drops as few options as possible.
func fit(m *dhcp4.Message, room int) (f fields, dropped []uint8) {
	keep := slices.DeleteFunc(slices.Clone(m.Options), func(o dhcp4.ReplyOption) bool {
		return o.Code == opt4.RelayInfo
	})
	for {
		for _, cut := range [...]cutter{betweenRecords, anywhere} {
			if f, ok := layOut(m, keep, room, cut); ok {
				return f, dropped
			}
		}
		i := leastWanted(keep)
		if i < 0 {
			f.options.room = math.MaxInt
			f.put(keep, betweenRecords)
			return f, dropped
		}
		dropped = append(dropped, keep[i].Code)
		keep = slices.Delete(keep, i, i+1)
	}
}

// leastWanted returns the index of the option that is dropped first, or −1 if all must be kept.
func leastWanted(options []dhcp4.ReplyOption) int {
	worst := -1
	for i, o := range options {
		if o.Rank != dhcp4.RankKeep && (worst < 0 || o.Rank >= options[worst].Rank) {
			worst = i
		}
	}
	return worst
}

// layOut puts options into as few fields as possible, and reports whether they all fit.
func layOut(m *dhcp4.Message, options []dhcp4.ReplyOption, room int, cut cutter) (fields, bool) {
	f := fields{options: field{room: room}}
	if f.put(options, cut) {
		return f, true
	}
	if m.Type == 0 || m.NoOverload {
		return f, false
	}
	fileRoom, snameRoom := fileLen-1, snameLen-1 // Each field ends with an End option.
	if m.File != "" {
		fileRoom = 0
	}
	if m.SName != "" {
		snameRoom = 0
	}
	for _, snameRoom := range []int{0, snameRoom} {
		f = fields{
			options: field{room: room - overloadLen},
			file:    field{room: fileRoom},
			sname:   field{room: snameRoom},
		}
		if f.put(options, cut) {
			f.close()
			return f, true
		}
	}
	return f, false
}

// put places each option, whole and in order, into the first field that has room for it, and reports whether
// all options fit. A small option can thus overtake a larger one, but options of equal size keep their order.
// A value of more than 255 octets is split across the fields.
func (f *fields) put(options []dhcp4.ReplyOption, cut cutter) bool {
	all := [...]*field{&f.options, &f.file, &f.sname}
	for _, o := range options {
		at, placed := 0, false
		for _, d := range all {
			for !placed && d.room >= 2 {
				n := cut(o.Code, o.Data, at, d.room-2)
				placed = at+n == len(o.Data)
				if !placed && (n == 0 || len(o.Data) <= pieceMax) {
					break
				}
				d.data = appendOption(d.data, o.Code, o.Data[at:at+n])
				d.room -= n + 2
				at += n
			}
		}
		if !placed {
			return false
		}
	}
	return true
}

// close terminates the overloaded fields and lists them in option 52. Only relay agent information follows
// option 52 in the options field.
func (f *fields) close() {
	used := uint8(0)
	if len(f.file.data) > 0 {
		used |= overloadFile
		f.file.data = append(f.file.data, opt4.End)
	}
	if len(f.sname.data) > 0 {
		used |= overloadSName
		f.sname.data = append(f.sname.data, opt4.End)
	}
	f.options.data = append(f.options.data, opt4.Overload, 1, used)
}
