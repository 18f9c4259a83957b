package notify

import (
	"encoding/json"
	"strings"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

const (
	// chatLenMax is the maximum length of the text of a chat message, in bytes. Slack splits a message after
	// 4,000 characters, and Google Chat accepts 4,096.
	chatLenMax = 3900
	// discordLenMax is the same for Discord, which accepts 2,000 characters.
	discordLenMax = 1900
)

// chatBody returns the message for a chat. If the events do not fit into one message, it returns a Trouble
// that makes the caller send fewer. A single event is truncated instead.
func chatBody(format config.WebhookFormat, events []*adminv1.Event) ([]byte, error) {
	// Clients choose their own names, so a text must not end its code block or mention anybody.
	harmless := strings.NewReplacer("`", "'", "<", "‹")
	lines := humanize.Each(events, func(e *adminv1.Event) string { return harmless.Replace(e.GetText()) })
	text, most := strings.Join(lines, "\n"), chatLenMax
	if format == config.FormatDiscord {
		most = discordLenMax
	}
	if len(text) > most {
		if len(events) > 1 {
			fitting := min(max(strings.Count(text[:most+1], "\n"), 1), len(events)-1)
			return nil, &Trouble{Text: "too many events for one chat message", Refused: true, fitting: fitting}
		}
		text = humanize.Abbreviate(text, most)
	}
	type object = map[string]any
	block := "```\n" + text + "\n```" // Outside a code block, chats turn parts of addresses (:ab:) into emoji.
	if format == config.FormatDiscord {
		return json.Marshal(object{"content": block, "allowed_mentions": object{"parse": []string{}}})
	}
	if format != config.FormatTeams {
		return json.Marshal(object{"text": block})
	}
	var rows []object
	for line := range strings.SplitSeq(text, "\n") { // Unlike a TextBlock, a TextRun is not Markdown.
		rows = append(rows, object{
			"type": "RichTextBlock", "inlines": []object{{"type": "TextRun", "text": line}},
		})
	}
	return json.Marshal(object{"type": "message", "attachments": []object{{
		"contentType": "application/vnd.microsoft.card.adaptive",
		"content":     object{"type": "AdaptiveCard", "version": "1.2", "body": rows},
	}}})
}
