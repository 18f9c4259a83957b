package microsoft

import (
	"encoding/xml"
	"errors"
	"io"
	"strings"

	"port67/internal/textfile"
	"port67/ops/importer"
)

// depthMax is the maximum nesting depth of elements.
const depthMax = 32

// element is an XML element. Its text has no surrounding white space.
type element struct {
	importer.Place
	name  string
	text  string
	items []*element
	used  bool // the element was looked up, or needs no translation; rest reports all others
}

// get returns the first child of e with the given name, or an empty element if there is none. Like
// each and all, it marks its result as used.
func (e *element) get(name string) *element {
	for _, i := range e.items {
		if i.name == name {
			i.used = true
			return i
		}
	}
	return &element{Place: e.Place, name: name}
}

// each returns the children of e with the given name.
func (e *element) each(name string) []*element {
	var out []*element
	for _, i := range e.items {
		if i.name == name {
			i.used = true
			out = append(out, i)
		}
	}
	return out
}

// all returns the elements with the given name inside e's child in.
func (e *element) all(in, name string) []*element { return e.get(in).each(name) }

// useAll marks e and its descendants as used.
func (e *element) useAll() {
	e.used = true
	for _, i := range e.items {
		i.useAll()
	}
}

// parse reads the file and returns its DHCPServer element, which contains IPv4.
func parse(name string, src []byte) (*element, error) {
	decoded, err := textfile.Decode(src)
	if err != nil {
		return nil, importer.NotText(name, err)
	}
	d := xml.NewDecoder(strings.NewReader(decoded))
	d.CharsetReader = func(_ string, in io.Reader) (io.Reader, error) { return in, nil } // Already UTF-8.
	open := []*element{{Place: importer.Place{File: name, Line: 1, Column: 1}}}
	fail := func(why string) error {
		line, column := d.InputPos()
		return &importer.SyntaxError{File: name, Line: line, Column: column, Text: why}
	}
	for {
		line, column := d.InputPos()
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fail(err.Error() + ": was the file written by Export-DhcpServer?")
		}
		in := open[len(open)-1]
		switch k := token.(type) {
		case xml.StartElement:
			e := &element{name: k.Name.Local}
			e.Place = importer.Place{File: name, Line: line, Column: column, Element: k.Name.Local}
			in.items = append(in.items, e)
			if open = append(open, e); len(open) > depthMax {
				return nil, fail("elements are nested too deeply: this is not an export of a DHCP server")
			}
		case xml.CharData:
			in.text = strings.TrimSpace(in.text + string(k))
		case xml.EndElement:
			open = open[:len(open)-1]
		}
	}
	server := open[0].get("DHCPServer")
	if len(server.get("IPv4").items) == 0 {
		return nil,
			fail("the file contains no DHCPServer with IPv4: create an export with Export-DhcpServer -File dhcp.xml")
	}
	return server, nil
}
