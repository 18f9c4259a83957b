package config

import (
	"fmt"
	"slices"
	"strings"
)

// This file parses the words with which an operator says what a column of a table means, such as
// bmc.address=bmc_ip. The flag --column, the console and the key columns of a source use them.

// The fields that a reservation does not have.
const (
	LabelColumn   = "label"
	IgnoredColumn = "ignore"
)

// Column gives a column of a table its meaning.
type Column struct {
	Part    string // names a further reservation of the same row; it is empty for the first
	Field   string // the heading of the field in our own tables, or LabelColumn or IgnoredColumn
	Key     string // of a label; if it is empty, the heading is the key
	Heading string
}

// ColumnFields returns the fields that a column can have.
func ColumnFields() []string {
	return []string{
		"address", "subnet", "hardware", "client_id", "duid", "circuit_id", "remote_id", "relay_id", "one_device",
		"hostname", "name", "note", LabelColumn, IgnoredColumn,
	}
}

// ParseColumn reads [PART.]FIELD=HEADING, where FIELD can also be label:KEY.
func ParseColumn(text string) (c Column, err error) {
	left, heading, _ := strings.Cut(text, "=")
	left, c.Key, _ = strings.Cut(strings.TrimSpace(left), ":")
	dot := strings.LastIndexByte(left, '.')
	c.Part, c.Heading = left[:max(dot, 0)], strings.TrimSpace(heading)
	c.Field = strings.ReplaceAll(strings.ToLower(left[dot+1:]), "-", "_")
	switch {
	case c.Heading == "" || len(text) > 1024 || strings.ContainsAny(text, "\r\n"):
		return c, fmt.Errorf("%.80q names no column: write FIELD=HEADING, such as address=host_ip", text)
	case !slices.Contains(ColumnFields(), c.Field) || c.Key != "" && c.Field != LabelColumn:
		return c, fmt.Errorf("%.80q does not begin with a field: write FIELD=HEADING with one of %s, or label:KEY",
			text, strings.Join(ColumnFields(), ", "))
	}
	return c, nil
}

// String is the inverse of ParseColumn.
func (c Column) String() string {
	left := strings.TrimSuffix(strings.TrimPrefix(c.Part+"."+c.Field, ".")+":"+c.Key, ":")
	return left + "=" + c.Heading
}
