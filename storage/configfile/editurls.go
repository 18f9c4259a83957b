package configfile

import (
	"slices"
	"strings"

	"port67/storage/config"
)

// MayHaveURLs reports whether ReplaceURLs has to read a text.
func MayHaveURLs(text string) bool {
	return strings.Contains(text, config.ReceiversKey) || strings.Contains(text, config.SourcesKey)
}

// ReplaceURLs gives each event receiver and each source in a text the URL that f returns for its present URL.
// It preserves the rest of the text, which need not be a valid configuration. It reports false if it cannot
// read these lists.
func ReplaceURLs(text string, f func(of config.URLOwner, url string) string) (string, bool) {
	text, ok := replaceURLsIn(text, config.ReceiversKey, f)
	if !ok {
		return "", false
	}
	return replaceURLsIn(text, config.SourcesKey, f)
}

// replaceURLsIn is ReplaceURLs for the list with one key.
func replaceURLsIn(text, list string, f func(of config.URLOwner, url string) string) (string, bool) {
	if !strings.Contains(text, list) {
		return text, true
	}
	e := newEditor(text)
	root, ok := outline(e.text)
	if !ok {
		return "", false
	}
	i := root.get(list)
	if i < 0 {
		return text, true
	}
	owners := root.parts[i].value.parts
	if root.parts[i].value.kind == aMapping {
		owners = root.parts[i : i+1]
	}
	for _, r := range slices.Backward(owners) { // An edit moves the pieces that follow it.
		at := r.value.get("url")
		if at < 0 {
			continue
		}
		v := r.value.parts[at].value
		url, ok := e.scalarOf(v)
		if !ok {
			return "", false
		}
		var name string
		if at := r.value.get("name"); at >= 0 {
			name, _ = e.scalarOf(r.value.parts[at].value) // No URL belongs to the empty name.
		}
		if with := f(config.URLOwner{List: list, Name: name}, url); with != url {
			e.put(v.from, v.to, quote(with))
		}
	}
	return e.text, true
}

// scalarOf returns the text that a single value stands for.
func (e *editor) scalarOf(p piece) (string, bool) {
	top, problems := ReadNodes("", []byte("value: "+e.text[p.from:p.to]+"\n"))
	if len(problems) > 0 || len(top.Children) != 1 {
		return "", false
	}
	text, ok := top.Children[0].Value.(string)
	return TrimValue(text), ok
}
