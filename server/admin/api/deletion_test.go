package api

import (
	"context"
	"testing"

	"port67/storage/access"
)

func TestDeletion_OnlyAnAdministratorNamesMembers(t *testing.T) {
	for role, want := range map[access.Role]bool{access.Operator: false, access.Editor: false, access.Administrator: true} {
		ctx := context.WithValue(t.Context(), CallerKey{}, Caller{Role: role})
		if _, err := (Backend{}).DeletionWithout(ctx, []string{"n3"}); (err == nil) != want {
			t.Errorf("%v: got %v, want success: %t", role, err, want)
		}
	}
}
