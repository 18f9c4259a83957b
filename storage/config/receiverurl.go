package config

import "strings"

// HiddenPath stands for the path and the query of a receiver's URL, which are often its only credential.
// hiddenNewPath stands for a path that replaces another.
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

// HasHiddenPath reports whether the URL of r is from a text that HideURL has changed.
func (r *Receiver) HasHiddenPath() bool { return strings.Contains(r.URL, HiddenPath) }

// shown returns the value of i for a diff, which goes to all roles and into the audit trail. old is the item
// that i replaces, or nil.
func (i *item) shown(old *item) string {
	if i.Name != "url" || i.Outer == nil || i.Outer.Kind != stepReceiver {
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
