package transport

import (
	"errors"
	"time"
)

// poolMax is the number of idle connections that the library keeps to each node.
const poolMax = 3

// dialError is the failure to open a new connection, which shows that the pool was empty.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// pastClosed repeats a call while it fails on pooled connections that the other node has closed (G26). The
// library notices a closed connection only when it uses that connection, and then drops it. A call that has
// timed out is not repeated.
func pastClosed(call func() error) (err error) {
	began := time.Now()
	for range poolMax + 1 {
		err = call()
		if err == nil || errors.As(err, new(dialError)) || time.Since(began) >= rpcTimeout {
			break
		}
	}
	return err
}
