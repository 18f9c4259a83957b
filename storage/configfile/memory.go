package configfile

import "strings"

// The bytes that the parts of a text need. TestMemory compares the estimate with the real use.
const (
	tokenCost   = 500 // in the YAML library, for each line and each indicator of the piece that is parsed
	letterCost  = 20  // likewise, for each byte
	valueCost   = 100 // for each key and each element, with its position
	mappingCost = 850 // for each mapping in a list, such as a reservation, and for each range
	testCost    = 15  // for each byte of a line with the test of a class
	textCopies  = 2
)

// Memory estimates the bytes that Decode needs for a text: for the result, and in addition while it runs. It
// does not parse the text.
func Memory(text string) (result, parsing int64) {
	result = int64(len(text)) * textCopies
	for line := range strings.Lines(text) {
		indent, dash, empty := shapeOf(line)
		if empty {
			continue
		}
		line = line[indent:]
		mappings := strings.Count(line, "{") - strings.Count(line, ": {")
		if dash && mappings == 0 && strings.Contains(line, ": ") {
			mappings = 1
		}
		if strings.Contains(line, "pkt.") || strings.Contains(line, "relay.") || strings.Contains(line, "test:") {
			result += int64(len(line)) * testCost
		}
		result += int64((mappings+rangesIn(line))*mappingCost + (1+strings.Count(line, ","))*valueCost)
	}
	return result, parsingMemory(span{text: PastedBlanks(text)}, DepthMax)
}

// rangesIn returns the number of prefixes and IPv4 ranges in a line, which may be pools.
func rangesIn(line string) (n int) {
	const digits = "0123456789"
	for i := 1; i+1 < len(line); i++ {
		if line[i] != '/' && line[i] != '-' || strings.IndexByte(digits+":", line[i-1]) < 0 {
			continue
		}
		rest := strings.TrimLeft(line[i+1:], digits)
		if line[i] == '/' && len(rest) < len(line[i+1:]) || strings.HasPrefix(rest, ".") {
			n++
		}
	}
	return n
}

// parsingMemory returns the bytes for the outline of s, and for the largest piece of its lists.
func parsingMemory(s span, depth int) int64 {
	d := &decoder{cut: make(map[string]span), pieceLen: pieceLen}
	outline := d.outline(s).text
	if depth == 0 || contentLen(outline) > uncutMax { // Decode refuses the text.
		return 0
	}
	var largest int64
	for _, list := range d.cut {
		pieces := blockPieces
		if list.text[0] == '[' {
			pieces = flowPieces
		}
		for piece := range pieces(list, pieceLen) {
			largest = max(largest, parsingMemory(piece, depth-1))
		}
	}
	return largest + int64(len(outline)*letterCost+tokensIn(outline)*tokenCost)
}

// tokensIn returns the number of lines that are not blank, and of indicators outside of comment lines.
func tokensIn(text string) (n int) {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		n++
		for i := 0; i < len(line) && line[0] != '#'; i++ {
			if strings.IndexByte(`,:-[]{}"'&*!?`, line[i]) >= 0 {
				n++
			}
		}
	}
	return n
}
