package configfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// entryWords defines sub-options, fields and a space that are named like the keys of an entry.
const entryWords = `classes: [{name: desk, test: "true"}]
option-definitions:
  - {name: phone, code: 224, space: phone}
  - {name: form, code: 225, type: [uint8, text], fields: [size, template]}
  - {name: forms, code: 226, type: [uint8, uint8], fields: [template, classes], repeat: on}
  - {name: nested, code: 227, space: nested}
option-spaces:
  - name: phone
    options: [{name: host, code: 1, type: text}, {name: template, code: 2, type: text},
      {name: classes, code: 3, type: text}, {name: value, code: 4, type: text}]
  - {name: nested, options: [{name: host, code: 1, type: text}, {name: template, code: 2, space: phone}]}
  - {name: template, enterprise: 9, options: [{name: host, code: 1, type: text}]}
`

func TestEntry_NamesOfSubOptionsAndFields(t *testing.T) {
	for option, want := range map[string]string{
		`phone: {template: a}`:                                          `value "\x02\x01a"`,
		`phone: {template: a, host: b}`:                                 `value "\x01\x01b\x02\x01a"`,
		`phone: {template: a, classes: desk}`:                           `value "\x02\x01a\x03\x04desk"`,
		`phone: {template: "{{name}}"}`:                                 `value "\x02\b{{name}}"`,
		`phone: {template: "hex:010162"}`:                               `value "\x02\x03\x01\x01b"`,
		`phone: {value: {value: a}}`:                                    `value "\x04\x01a"`,
		`phone: {value: {template: a}, classes: [desk]}`:                `[desk] "\x02\x01a"`,
		`phone: {template: {template: "{{name}}"}}`:                     `template "\x02\b{{name}}"`,
		`form: {template: a, size: 7}`:                                  `value "\aa"`,
		`form: {template: {size: 7, template: "{{name}}"}}`:             `template "\a{{name}}"`,
		`forms: [{template: 1, classes: 2}, {template: 3, classes: 4}]`: `value "\x01\x02\x03\x04"`,
		`43: {template: {host: a}}`:                                     `value "\x01\x01a"`,
		`43: {template: {host: "{{name}}"}}`:                            `value "\x01\b{{name}}"`,
		`43: {template: {template: {host: "{{name}}"}}}`:                `template "\x01\b{{name}}"`,
		`125: {template: {host: a}}`:                                    `value "\x00\x00\x00\t\x03\x01\x01a"`,
		`nested: {template: {host: a}}`:                                 `value "\x02\x03\x01\x01a"`,
		`nested: {template: {host: "{{a}}"}}`:                           `value "\x02\a\x01\x05{{a}}"`,
		`nested: {template: {host: "{{name}}"}, host: a}`:               `value "\x01\x01a\x02\n\x01\b{{name}}"`,
		`nested: {template: {host: "{{name}}"}}`:                        `template "\x01\b{{name}}"`,
		`nested: {value: {template: {host: "{{name}}"}}}`:               `value "\x02\n\x01\b{{name}}"`,
	} {
		c, problems := Decode("dhcp.yaml", []byte("subnets: [{prefix: 10.67.0.0/24, reservations: [{hardware: "+
			`"02:67:00:00:00:01", address: 10.67.0.5, options: {`+option+"}}]}]\n"+entryWords))
		if len(problems) > 0 {
			t.Errorf("%s: %v", option, problems)
			continue
		}
		got, s := "", &c.Subnets[0].Reservations[0].Settings
		for _, o := range s.Options {
			got += fmt.Sprintf("value %q", o.Data)
		}
		for _, o := range s.Guarded {
			if o.Template {
				got += fmt.Sprintf("template %q", o.Data)
			} else {
				got += fmt.Sprintf("%v %q", o.Classes, o.Data)
			}
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", option, got, want)
		}
		text, err := Encode(c)
		again, problems := Decode("dhcp.yaml", text)
		if d := cmp.Diff(c, again, comparer); err != nil || d != "" {
			t.Errorf("%s is written as\n%s\nwhich is another configuration: %v, %v", option, text, err, problems)
		}
	}
}

// A mistake is reported for the reading that the author meant.
func TestEntry_Problems(t *testing.T) {
	for option, want := range map[string]string{
		`phone: {template: a, hots: b}`:                   "unknown sub-option hots",
		`phone: {template: {host: "{{nme}}"}}`:            "unknown placeholder",
		`host-name: {template: "{{name}}", clases: desk}`: "classes",
	} {
		_, problems := Decode("dhcp.yaml", []byte(entryWords+"options: {"+option+"}"))
		if len(problems) != 1 || !strings.Contains(problems[0].Text, want) {
			t.Errorf("%s: %v, want %q", option, problems, want)
		}
	}
}
