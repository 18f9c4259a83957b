package configs

import (
	"fmt"

	"port67/storage"
	"port67/storage/config"
)

// closedPoolsNamed is the maximum number of closed pools that a diff names.
const closedPoolsNamed = 10

// recoveryWarnings names the pools that a recovery would keep closed because of the change to next.
func (s *Service) recoveryWarnings(next *config.Compiled) []string {
	all := storage.ClosedBy(s.Cluster.Read, next)
	if len(all) <= closedPoolsNamed {
		return all
	}
	total := fmt.Sprintf("in total, the recovery closes %d pools of this change", len(all))
	return append(all[:closedPoolsNamed], total)
}
