package configs

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"

	"port67/internal/memlimit"
	"port67/server/admin/api"
	"port67/server/diag/lastseen"
	"port67/server/rehearsal/change"
)

// messages returns the messages that the nodes remember, and the nodes whose messages are missing. Several
// nodes usually receive the same message. So it asks one node at a time, and keeps one copy of each message.
func (s *Service) messages(ctx context.Context) (all []change.Message, missing []string, err error) {
	st, seed, places := s.Cluster.Status(), maphash.MakeSeed(), map[uint64]int{}
	for i := range st.Members {
		member, known := &st.Members[i], len(all)
		if member.Node.Removed {
			continue
		}
		asking, release := memlimit.Step(ctx)
		list, err := api.AskLastMessagesOf(asking, s.Backend, member, &lastseen.Query{All: true})
		release()
		if errors.As(err, new(*memlimit.ShortageError)) {
			return nil, nil, fmt.Errorf("node %s %w", member.Node.Name, err)
		} else if err != nil {
			missing = append(missing, member.Node.Name+" "+err.Error())
		}
		for _, m := range list {
			received := change.Message{Message: &m, Own: member.Node.ID == st.Self}
			key := maphash.Bytes(seed, m.Payload) + maphash.String(seed, m.Link)
			if at, ok := places[key]; !ok {
				places[key] = len(all)
				all = append(all, received)
			} else if m.Supersedes(all[at].Message) {
				all[at] = received
			}
		}
		if err := memlimit.Reserve(ctx, "the preview", int64(len(all)-known)*bytesPerMessage); err != nil {
			return nil, nil, err
		}
		memlimit.Economize(ctx)
	}
	return all, missing, nil
}
