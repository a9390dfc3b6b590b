package source

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
)

// outage records that the store of an archive has failed or refused a request. Those who read a
// snapshot may take such an error for damage.
type outage struct{ err error }

// note returns err, and records it if it is the store's.
func (o *outage) note(err error) error {
	if backupurl.StoreFailure(err) != nil || errors.Is(err, fs.ErrPermission) {
		o.err = fmt.Errorf("%w; repeat the command when it can be read", err)
	}
	return err
}

// failure implements moment.Span.Outage.
func (o *outage) failure() error { return o.err }

// watchedBody passes the errors of a backup to an outage.
type watchedBody struct {
	io.ReadCloser
	outage *outage
}

// Read implements io.Reader.
func (b watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	return n, b.outage.note(err)
}
