package operate

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// foundMachine is the answer to the operation machine. Its JSON form is stable.
type foundMachine struct {
	Name  string          `json:"name"`
	ID    core.GroupID    `json:"id,string"` // differs from that of every other machine of the name
	State directory.State `json:"state"`     // creating or ready
	Like  string          `json:"like,omitempty"`
}

// findMachine implements the operation machine.
func (c Cluster) findMachine(arguments []byte) ([]byte, error) {
	var asked struct {
		Name string `json:"name"`
	}
	if err := decodeArguments(arguments, &asked, "name"); err != nil {
		return nil, err
	}
	if err := directory.CheckName(asked.Name); err != nil {
		return nil, api.Malformed("%v", err)
	}
	var d directory.Directory
	err := c.askDirectory(directory.Request{Verb: directory.List, Name: asked.Name}, &d)
	if err != nil {
		return nil, err
	}
	g := d.Live(asked.Name)
	if g == nil && d.Awaited(asked.Name) != nil { // its id is not known yet
		return nil, fmt.Errorf("%w: machine %s is not restored yet", core.ErrBusy, asked.Name)
	}
	if g == nil {
		return nil, api.NoMachine("there is no machine %s", asked.Name)
	}
	return marshal(foundMachine{g.Name, g.Creation(), g.State, g.Like})
}

// createMachine implements the operation create-machine.
func (c Cluster) createMachine(arguments []byte) ([]byte, error) {
	var asked struct {
		Name     string `json:"name"`
		Like     string `json:"like"`
		MaxSize  *int64 `json:"max_size"`
		Replicas *int   `json:"replicas"`
	}
	err := decodeArguments(arguments, &asked, "like, and optionally max_size (bytes) and replicas")
	if err != nil {
		return nil, err
	}
	r := directory.Request{
		Verb: directory.Provision, Name: asked.Name, Like: asked.Like, MaxSize: asked.MaxSize,
	}
	if asked.Replicas != nil {
		if r.Replicas = *asked.Replicas; r.Replicas == 0 {
			return nil, api.Malformed("replicas must be odd and from 1 to %d, got 0", directory.MaxReplicas)
		}
	}
	isCreated, err := c.provision(r)
	if err != nil {
		return nil, err
	}
	return marshal(struct {
		Name    string `json:"name"`
		Created bool   `json:"created"`
	}{r.Name, isCreated})
}

// dropMachine implements the operation drop-machine.
func (c Cluster) dropMachine(arguments []byte) ([]byte, error) {
	var asked struct {
		Name string  `json:"name"`
		ID   *string `json:"id"`
	}
	if err := decodeArguments(arguments, &asked, "name, and optionally id (a string)"); err != nil {
		return nil, err
	}
	r := directory.Request{Verb: directory.Deprovision, Name: asked.Name}
	if asked.ID != nil {
		id, err := strconv.ParseUint(*asked.ID, 10, 64)
		r.Group = core.GroupID(id)
		if err != nil || id == 0 {
			return nil, api.Malformed("id must be the id of a machine, got %.80q", *asked.ID)
		}
	}
	isDropped, err := c.provision(r)
	if err != nil {
		return nil, err
	}
	return marshal(struct {
		Name    string `json:"name"`
		Dropped bool   `json:"dropped"`
	}{r.Name, isDropped})
}

// provision carries out a directory.Provision or Deprovision, and returns Outcome.Changed.
func (c Cluster) provision(r directory.Request) (bool, error) {
	if _, err := directory.DecodeRequest(directory.Encode(r)); err != nil {
		return false, api.Malformed("%v", err)
	}
	var outcome directory.Outcome
	err := c.askDirectory(r, &outcome)
	if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == directory.CodeNotFound {
		err = api.NoMachine("%s", f.Message)
	}
	return outcome.Changed, err
}

// decodeArguments decodes one JSON object without unknown fields. fields names them for a message.
func decodeArguments(arguments []byte, into any, fields string) error {
	decoder := json.NewDecoder(bytes.NewReader(orEmpty(arguments)))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return api.Malformed("the arguments must be a JSON object with %s: %.200v", fields, err)
	}
	if _, err := decoder.Token(); err != io.EOF {
		return api.Malformed("the arguments must be one JSON object")
	}
	return nil
}
