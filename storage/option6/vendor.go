package option6

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// This file combines the values of option 17 of two levels. Each value is an enterprise number of four
// octets, which is usually followed by sub-options (RFC 9915 §21.17).

// byEnterprise compares two values by their enterprise numbers.
func byEnterprise(a, b []byte) int { return bytes.Compare(a[:min(len(a), 4)], b[:min(len(b), 4)]) }

// indexOfEnterprise returns the index in list of the value for the enterprise of value, or -1.
func indexOfEnterprise(list [][]byte, value []byte) int {
	return slices.IndexFunc(list, func(other []byte) bool { return byEnterprise(other, value) == 0 })
}

// cutSubOptions returns the sub-options of a value, each with its code and length. It returns false if the
// value does not consist of sub-options.
func cutSubOptions(value []byte) (list [][]byte, ok bool) {
	if len(value) < 4 {
		return nil, false
	}
	for rest := value[4:]; len(rest) > 0; {
		if len(rest) < 4 {
			return nil, false
		}
		end := 4 + int(binary.BigEndian.Uint16(rest[2:]))
		if end > len(rest) {
			return nil, false
		}
		list = append(list, rest[:end])
		rest = rest[end:]
	}
	return list, true
}

// OtherEnterprises returns the values of outer whose enterprises inner does not have.
func OtherEnterprises(outer, inner [][]byte) [][]byte {
	return slices.DeleteFunc(slices.Clone(outer), func(value []byte) bool {
		return indexOfEnterprise(inner, value) >= 0
	})
}

// OtherSubOptions returns the values of outer without the sub-options that inner has. If one of the two
// values of an enterprise does not consist of sub-options, inner replaces the whole enterprise.
func OtherSubOptions(outer, inner [][]byte) (left [][]byte) {
	for _, value := range outer {
		i := indexOfEnterprise(inner, value)
		if i < 0 {
			left = append(left, value)
			continue
		}
		above, _ := cutSubOptions(value)
		below, ok := cutSubOptions(inner[i])
		above = slices.DeleteFunc(above, func(sub []byte) bool {
			return slices.ContainsFunc(below, func(own []byte) bool { return bytes.HasPrefix(own, sub[:2]) })
		})
		if ok && len(above) > 0 {
			left = append(left, slices.Concat(value[:4], slices.Concat(above...)))
		}
	}
	return left
}

// JoinEnterprises returns one value for each enterprise of left and inner, sorted by number, with the
// sub-options of both. left must come from OtherSubOptions or OtherEnterprises for inner.
func JoinEnterprises(left, inner [][]byte) [][]byte {
	out := slices.Clone(inner)
	for _, value := range left {
		i := indexOfEnterprise(inner, value)
		if i < 0 {
			out = append(out, value)
			continue
		}
		all, _ := cutSubOptions(slices.Concat(value, inner[i][4:]))
		slices.SortStableFunc(all, func(a, b []byte) int { return bytes.Compare(a[:2], b[:2]) })
		out[i] = slices.Concat(value[:4], slices.Concat(all...))
	}
	slices.SortStableFunc(out, byEnterprise)
	return out
}
