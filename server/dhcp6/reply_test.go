package dhcp6

import (
	"testing"

	"port67/storage"
)

// A node proposes only for links that it knows. So NoSuchLink means that its configuration is outdated, and
// NotOnLink would make the client give up the leases of its other IAs.
func TestLeases_P13_LinkRemovedMeanwhile(t *testing.T) {
	for _, message := range []MessageType{Renew, Rebind, Request} {
		d := Decision{IAs: []Answer{{
			ia: &IA{Kind: IAPD}, creates: true, Results: []storage.Result{{Refusal: storage.NoSuchLink}},
		}}}
		d.query = &Query{Type: message}
		out := ReplyResult{Message: Message{Type: Reply}}
		if d.leases(&out, nil, new(Scratch)); out.Type != 0 {
			t.Errorf("%v: got a reply with %+v, want none", message, out.IAs)
		}
	}
}
