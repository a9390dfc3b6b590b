package tidelock

import (
	"context"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/transport/client"
)

// codeNoTemplate is the code of the refusal of a creation whose template does not exist.
const codeNoTemplate = "not_found"

// CreateMachine creates a machine with the script, the size limit and the number of replicas of the
// machine like, and without its data. It returns once the machine takes commands, and reports
// whether this call has created it: of several callers, at most one gets true. It can be repeated
// after any error.
//
// A machine of that name with another script is a *Failure with the code exists. A missing template
// is ErrNoMachine. With access control, the user needs the role provision or admin.
func (c *Client) CreateMachine(ctx context.Context, name, like string) (created bool, err error) {
	ctx = c.keepIdentity(ctx)
	_, created, err = c.client.ProvisionMachine(ctx, client.NewMachine{Name: name, Like: like})
	if errors.Is(err, &Failure{Code: codeNoTemplate}) {
		err = fmt.Errorf("%w: the template %s", ErrNoMachine, like)
	}
	return created, err
}

// DropMachine deletes a machine with its data, and reports whether there was one. It returns once
// no node serves the machine. It can be repeated after any error.
func (c *Client) DropMachine(ctx context.Context, name string) (dropped bool, err error) {
	return c.client.DeprovisionMachine(c.keepIdentity(ctx), name)
}
