package directory

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// Outcome is the reply to Provision and Deprovision. Its JSON form is stable.
type Outcome struct {
	Group *Group `json:"group,omitempty"` // nil for Deprovision
	// Changed reports whether this request has created or dropped the machine. For Provision, an
	// earlier one with the same user and Key counts too.
	Changed bool `json:"changed"`
}

// checkTemplate checks Like, Key and Group, and the Replicas of a Provision.
func (r *Request) checkTemplate() error {
	switch {
	case r.Like != "" && r.Verb != Provision && r.Verb != Restore:
		return fmt.Errorf("the verb %.64q takes no like", r.Verb)
	case r.Key != "" && r.Verb != Provision:
		return fmt.Errorf("the verb %.64q takes no key", r.Verb)
	case r.Group != 0 && r.Verb != Deprovision:
		return fmt.Errorf("the verb %.64q takes no group", r.Verb)
	case len(r.Key) > core.MaxKeyLength:
		return fmt.Errorf("the key has %d bytes, at most %d", len(r.Key), core.MaxKeyLength)
	case r.Verb == Provision && r.Like == "":
		return errors.New("like must name the machine whose script the new one gets")
	case r.Verb == Provision && r.Replicas != 0 && (r.Replicas%2 != 1 || r.Replicas > MaxReplicas):
		return fmt.Errorf("replicas must be odd and from 1 to %d, got %d", MaxReplicas, r.Replicas)
	case r.Like == "" || r.Like == core.DefaultMachine:
		return nil
	case r.Like == r.Name:
		return fmt.Errorf("machine %.80q cannot be its own template", r.Name)
	}
	if err := CheckName(r.Like); err != nil {
		return fmt.Errorf("like: %w", err)
	}
	return nil
}
