package bootserver

import (
	"crypto/sha256"
	"sync"
)

// verdictsMax is the maximum number of remembered checks. It lies far above transfersMax.
const verdictsMax = 1 << 16

// verdicts implements boot.Verdicts.
type verdicts struct {
	// checking admits one check at a time, so that many booting machines leave processors for DHCP.
	checking sync.Mutex
	known    sync.Map // the error or nil, by the hash of the key
	count    int      // of known, guarded by checking
}

func (v *verdicts) Of(key string, check func() error) error {
	hash := sha256.Sum256([]byte(key))
	verdict, found := v.known.Load(hash)
	if !found {
		verdict = v.add(hash, check)
	}
	refusal, _ := verdict.(error)
	return refusal
}

// add runs a check, unless another request has done so in the meantime.
func (v *verdicts) add(hash [sha256.Size]byte, check func() error) any {
	v.checking.Lock()
	defer v.checking.Unlock()
	if verdict, found := v.known.Load(hash); found {
		return verdict
	}
	if v.count == verdictsMax {
		v.known.Clear()
		v.count = 0
	}
	verdict := check()
	v.known.Store(hash, verdict)
	v.count++
	return verdict
}
