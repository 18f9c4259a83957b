package policy

import (
	"testing"

	"port67/storage"
)

func TestBinds_G4_ARenewalIsNotANewLease(t *testing.T) {
	batch := func(modes ...storage.Mode) storage.Command {
		var b storage.Batch
		for _, mode := range modes {
			b.Commands = append(b.Commands, storage.Bind{Mode: mode})
		}
		return b
	}
	for name, tt := range map[string]struct {
		command storage.Command
		want    bool
	}{
		"a DHCPv4 renewal":           {storage.Bind{Mode: storage.Renewing}, false},
		"a new DHCPv4 client":        {storage.Bind{Mode: storage.Selecting}, true},
		"a RENEW":                    {batch(storage.Renewing, storage.Rapid), false},
		"a REBIND with an empty IA":  {batch(storage.Rapid, storage.Rebinding, storage.Rapid), false},
		"a REQUEST with two IAs":     {batch(storage.Rapid, storage.Rapid), true},
		"a REBIND of unknown leases": {batch(storage.Selecting, storage.Selecting), true},
	} {
		if got := Binds(tt.command); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
