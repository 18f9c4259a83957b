package configs

import (
	"context"
	"slices"

	"port67/internal/memlimit"
	"port67/server/admin/api"
	"port67/storage/config"
	"port67/storage/configfile"
)

// outlineCopies is the memory for finding the receivers in a text, in multiples of its length.
const outlineCopies = 8

// TextFor returns the text of a configuration as the caller may read it (see the package comment).
func TextFor(ctx context.Context, text string) (string, error) {
	if api.EditsConfig(ctx) || !configfile.MayHaveReceivers(text) {
		return text, nil
	}
	if err := memlimit.Reserve(ctx, "the text", int64(len(text))*outlineCopies); err != nil {
		return "", err
	}
	hidden, ok := configfile.ReplaceURLs(text, func(_, url string) string { return config.HideURL(url) })
	if !ok {
		return "", api.ErrDenied("event-receivers: the URLs in this text cannot be hidden, so only editors and " +
			"administrators may read it")
	}
	return hidden, nil
}

// DraftFor is TextFor for an edit of the current text. The result begins with the heading of the current
// revision, because ApplyConfig would otherwise take it for the caller's file, and keep the lifted block.
func DraftFor(ctx context.Context, now *State, text string) (string, error) {
	text, err := TextFor(ctx, text)
	return configfile.Heading(now.Revision) + text, err
}

// withStoredPaths returns next with the stored URL for each receiver whose path is hidden. It refuses a
// hidden path unless a stored receiver has the same name and the same host.
func withStoredPaths(now *State, next Next) (Next, error) {
	stored := map[string]string{}
	receivers := slices.Clone(next.Config.Receivers)
	for i := range receivers {
		r := &receivers[i]
		if !r.HasHiddenPath() {
			continue
		}
		url := now.receiverURL(r.Name)
		if r.URL != config.HideURL(url) && r.URL != url {
			return next, errHiddenPath(r.Name)
		}
		r.URL = url
		stored[r.Name] = url
	}
	if len(stored) == 0 {
		return next, nil
	}
	replaced := 0
	source, _ := configfile.ReplaceURLs(next.Source, func(name, url string) string {
		if stored[name] == "" {
			return url
		}
		replaced++
		return stored[name]
	})
	if source == "" || replaced != len(stored) {
		return next, api.ErrField("source", "event-receivers: the stored URLs cannot be put into this text: write "+
			"the whole URLs")
	}
	c := *next.Config
	c.Receivers = receivers
	next.Config = &c
	next.Source = source
	return next, nil
}

// receiverURL returns the URL of the named receiver, or "".
func (p *State) receiverURL(name string) string {
	if p.Config == nil {
		return ""
	}
	for i := range p.Config.Receivers {
		if r := &p.Config.Receivers[i]; r.Name == name {
			return r.URL
		}
	}
	return ""
}

func errHiddenPath(receiver string) error {
	return api.ErrField("source", "event receiver %s: %s in its url stands for a hidden path, but the "+
		"cluster has no receiver with this name and host: write the whole URL", receiver, config.HiddenPath)
}
