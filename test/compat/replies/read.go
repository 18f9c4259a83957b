package replies

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
)

// Open is a part of an answer to which a release may add names, such as the fields of a JSON object. Each
// value is a string, an Open or a Closed.
type Open map[string]any

// Closed is a part of an answer in which a new name is a difference, such as the rows of a table.
type Closed map[string]any

// Add stores a value. If the name is in use, Add appends #2, #3 and so on.
func (c Closed) Add(name string, value any) {
	key := name
	for n := 2; c[key] != nil; n++ {
		key = fmt.Sprintf("%s#%d", name, n)
	}
	c[key] = value
}

// Lines returns the lines of a text by their numbers.
func Lines(text string) Closed {
	lines := Closed{}
	for line := range strings.Lines(text) {
		lines[fmt.Sprint(len(lines)+1)] = strings.TrimSuffix(line, "\n")
	}
	return lines
}

// JSON reads a JSON value, or a stream of values as a list. It returns any other text as Lines. Strings keep
// their quotes, so that "1" differs from 1.
func JSON(text string) any {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var values []any
	for d.More() {
		var v any
		if d.Decode(&v) != nil {
			return Lines(text)
		}
		values = append(values, v)
	}
	if len(values) == 1 {
		return fromJSON("", values[0])
	}
	return fromJSON("", values)
}

func fromJSON(name string, value any) any {
	switch v := value.(type) {
	case map[string]any:
		for field := range v {
			v[field] = fromJSON(field, v[field])
		}
		if name == "labels" || name == "options" { // Their names are data.
			return Closed(v)
		}
		return Open(v)
	case []any:
		list := Closed{}
		for i, element := range v {
			list.Add(elementName(name, i, element), fromJSON("", element))
		}
		return list
	case string:
		return `"` + v + `"`
	}
	return fmt.Sprint(value)
}

// elementName names alarms and findings by their kind, audit records by their number, DNS names by their
// address, options by their code, and settings by their key, so that one more element is one difference. The
// elements of other lists are named by their index.
func elementName(list string, index int, element any) string {
	fields, _ := element.(map[string]any)
	alarm, _ := fields["alarm"].(map[string]any)
	names := map[string][]any{
		"alarms": {fields["kind"]}, "entries": {alarm["kind"]}, "records": {fields["number"]},
		"findings": {fields["kind"], alarm["kind"], fields["check"]},
		"names":    {fields["address"]}, "values": {fields["key"]}, "options": {fields["code"]},
	}
	for _, name := range names[list] {
		if name != nil && name != "" {
			return fmt.Sprint(name)
		}
	}
	return fmt.Sprint(index)
}

// Metrics reads the types and series of Port67's metrics from the text format of Prometheus. A release may
// add series.
func Metrics(text string) Open {
	series := Open{}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(strings.TrimPrefix(line, "# "))
		if strings.HasPrefix(strings.TrimPrefix(line, "TYPE "), "port67_") {
			end := strings.LastIndexByte(line, ' ')
			series[line[:end]] = line[end+1:]
		}
	}
	return series
}

var (
	headings = regexp.MustCompile(`^ *[A-Z][A-Z0-9/%-]*( +[A-Z][A-Z0-9/%-]*)+$`)
	gap      = regexp.MustCompile(`  +`)
)

// Tables reads the tables and the labelled values in the output of dhcpctl, and omits the sentences around
// them. A row is named by its first cell. If wide is set, a release may add columns on the right.
func Tables(text string, wide bool) Closed {
	rows, labelled := Closed{}, Closed{}
	var columns []string
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		cells := gap.Split(line, -1)
		switch {
		case len(cells) == 1:
			columns = nil
		case headings.MatchString(line):
			columns = cells
			rows.Add("columns", row(nil, cells, wide))
		case columns != nil:
			rows.Add(instant.ReplaceAllString(cells[0], "TIME"), row(columns, cells, wide))
		default:
			labelled.Add(cells[0], strings.Join(cells[1:], "  "))
		}
	}
	rows.Add("labelled", Open(labelled))
	return rows
}

// row names the cells by their columns, or else by their positions.
func row(columns, cells []string, wide bool) any {
	named := Closed{}
	for i, cell := range cells {
		name := fmt.Sprint(i + 1)
		if i < len(columns) {
			name = columns[i]
		}
		named.Add(name, cell)
	}
	if wide {
		return Open(named)
	}
	return named
}
