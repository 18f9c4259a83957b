package config

import (
	"iter"
	"strings"
)

// HiddenPath stands for the path and the query in the URL of a receiver or a source, which are often its
// only credential. hiddenNewPath stands for a path that replaces another.
const (
	HiddenPath    = "(secret)"
	hiddenNewPath = "(new secret)"
)

// SplitURL returns the scheme, host and port of a URL, and the rest. A text that is no URL is all rest.
func SplitURL(url string) (origin, rest string) {
	scheme, after, ok := strings.Cut(url, "://")
	if !ok {
		return "", url
	}
	i := strings.IndexAny(after, "/?#")
	if i < 0 {
		return url, ""
	}
	return scheme + "://" + after[:i], after[i:]
}

// HideURL replaces all that follows the host of a URL by HiddenPath.
func HideURL(url string) string { return hideURL(url, HiddenPath) }

func hideURL(url, placeholder string) string {
	origin, rest := SplitURL(url)
	if rest == "" || rest == "/" {
		return url
	}
	return origin + "/" + placeholder
}

// The keys of the lists whose elements have a secret URL.
const (
	ReceiversKey = "event-receivers"
	SourcesKey   = "reservation-sources"
)

// URLOwner identifies a receiver or a source by the key of its list, and its name.
type URLOwner struct{ List, Name string }

// String returns the owner as messages name it.
func (o URLOwner) String() string {
	if o.List == SourcesKey {
		return string(stepSource) + " " + o.Name
	}
	return string(stepReceiver) + " " + o.Name
}

// SecretURLs yields the URLs of the receivers and the sources. c may be nil.
func (c *Config) SecretURLs() iter.Seq2[URLOwner, *string] {
	return func(yield func(URLOwner, *string) bool) {
		if c == nil {
			return
		}
		for i := range c.Receivers {
			if r := &c.Receivers[i]; !yield(URLOwner{ReceiversKey, r.Name}, &r.URL) {
				return
			}
		}
		for i := range c.Sources {
			if s := &c.Sources[i]; !yield(URLOwner{SourcesKey, s.Name}, &s.URL) {
				return
			}
		}
	}
}

// HasHiddenPath reports whether a URL is from a text that HideURL has changed.
func HasHiddenPath(url string) bool { return strings.Contains(url, HiddenPath) }

// shown returns the value of i for a diff, which goes to all roles and into the audit trail. old is the item
// that i replaces, or nil.
func (i *item) shown(old *item) string {
	if i.Name != "url" || i.Outer == nil || i.Outer.Kind != stepReceiver && i.Outer.Kind != stepSource {
		return i.value
	}
	if old != nil {
		_, was := SplitURL(old.value)
		if _, is := SplitURL(i.value); is != was {
			return hideURL(i.value, hiddenNewPath)
		}
	}
	return HideURL(i.value)
}
