package configfile

import (
	"slices"
	"strings"
)

const receiversKey = "event-receivers"

// MayHaveReceivers reports whether ReplaceURLs has to read a text.
func MayHaveReceivers(text string) bool { return strings.Contains(text, receiversKey) }

// ReplaceURLs gives each event receiver in a text the URL that f returns for its name and its present URL. It
// preserves the rest of the text, which need not be a valid configuration. It reports false if it cannot read
// the receivers.
func ReplaceURLs(text string, f func(name, url string) string) (string, bool) {
	if !MayHaveReceivers(text) {
		return text, true
	}
	e := newEditor(text)
	root, ok := outline(e.text)
	if !ok {
		return "", false
	}
	i := root.get(receiversKey)
	if i < 0 {
		return text, true
	}
	receivers := root.parts[i].value.parts
	if root.parts[i].value.kind == aMapping {
		receivers = root.parts[i : i+1]
	}
	for _, r := range slices.Backward(receivers) { // An edit moves the pieces that follow it.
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
		if with := f(name, url); with != url {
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
