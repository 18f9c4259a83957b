package configs

import (
	"context"
	"slices"
	"strings"

	"port67/internal/memlimit"
	"port67/server/admin/api"
	"port67/storage/config"
	"port67/storage/configfile"
)

// outlineCopies is the memory for finding the URLs in a text, in multiples of its length.
const outlineCopies = 8

// TextFor returns the text of a part as the caller may read it (see the package comment).
func TextFor(ctx context.Context, part, text string) (string, error) {
	if api.MayWritePart(ctx, part) == nil || !configfile.MayHaveURLs(text) && !strings.Contains(text, "://") {
		return text, nil
	}
	if err := memlimit.Reserve(ctx, "the text", int64(len(text))*outlineCopies); err != nil {
		return "", err
	}
	hidden, ok := configfile.ReplaceURLs(text, func(_ config.URLOwner, url string) string {
		return config.HideURL(url)
	})
	if !ok {
		return "", api.ErrDenied("the URLs of the receivers and sources in this text cannot be hidden, so only " +
			"editors and administrators may read it")
	}
	return configfile.HideURLsInComments(hidden), nil
}

// CommentFor returns the comment of a revision as the caller may read it.
func CommentFor(ctx context.Context, comment string) string {
	if api.EditsConfig(ctx) {
		return comment
	}
	return configfile.HideURLsInProse(comment)
}

// DraftFor is TextFor for an edit of one current text. The result begins with the heading of that text's
// revision, because ApplyConfig would otherwise take it for the caller's file, and keep the lifted block.
func DraftFor(ctx context.Context, now *State, next *Next) (text string, revision uint64, err error) {
	part := ""
	if len(next.texts) > 0 {
		part = next.texts[0].part
	}
	revision = now.Part(part).Revision
	text, err = TextFor(ctx, part, next.Source(now, part))
	return configfile.Heading(revision) + text, revision, err
}

// withStoredPaths returns next with the stored URL for each receiver and source whose path is hidden. It
// refuses a hidden path unless a stored element of the same list has the same name and the same host.
func withStoredPaths(now *State, next Next) (Next, error) {
	if next.text("") == nil {
		return next, nil
	}
	c := *next.Config
	c.Receivers = slices.Clone(c.Receivers)
	c.Sources = slices.Clone(c.Sources)
	stored := map[config.URLOwner]string{}
	for owner, url := range c.SecretURLs() {
		if !config.HasHiddenPath(*url) {
			continue
		}
		whole := now.urlOf(owner)
		if *url != config.HideURL(whole) && *url != whole {
			return next, api.ErrField("source", "%v: %s in its url stands for a hidden path, but the cluster has "+
				"no URL with this name and host: write the whole URL", owner, config.HiddenPath)
		}
		*url = whole
		stored[owner] = whole
	}
	if len(stored) == 0 {
		return next, nil
	}
	replaced := 0
	source, _ := configfile.ReplaceURLs(next.text("").source, func(owner config.URLOwner, url string) string {
		if stored[owner] == "" {
			return url
		}
		replaced++
		return stored[owner]
	})
	if source == "" || replaced != len(stored) {
		return next, api.ErrField("source", "the stored URLs of receivers and sources cannot be put into this "+
			"text: write the whole URLs")
	}
	return next.With(&c, "", source), nil
}

// urlOf returns the stored URL of a receiver or a source, or "".
func (p *State) urlOf(wanted config.URLOwner) string {
	for owner, url := range p.Config.SecretURLs() {
		if owner == wanted {
			return *url
		}
	}
	return ""
}
