package bootserver

import (
	"context"
	"errors"
	"io"

	"port67/server/boot/tftp"
)

// newTFTP returns a server whose transfers end when ctx is done.
func (s *Server) newTFTP(ctx context.Context) *tftp.Server {
	return &tftp.Server{
		Serve: func(t *tftp.Transfer) { s.readTFTP(ctx, t) },
		Count: func(why string) { s.opt.Count(overTFTP, why) },
		Most:  requestsMax, Block: s.opt.BlockSize, SinglePort: s.opt.SinglePort,
	}
}

// readTFTP answers a read request. A busy node stays silent, because an error would end the machine's boot.
func (s *Server) readTFTP(ctx context.Context, t *tftp.Transfer) {
	err := s.serve(ctx, request{overTFTP, t.From.Addr(), t.To, t.Name}, func(r io.ReadSeeker, size int64) error {
		err := t.Send(ctx, r, size, func(n int) error { return s.pace(ctx, n) })
		if errors.Is(err, tftp.ErrDeclined) {
			return errProbe
		}
		return err
	})
	if err != nil && !errors.Is(err, errBusy) {
		t.NotFound()
	}
}
