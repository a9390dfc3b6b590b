package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// RemoteDescriber is a core.Service that has to ask other processes about its machine.
type RemoteDescriber interface {
	// DescribeFor describes the machine, with the credentials of ctx. Errors are those of Do.
	DescribeFor(ctx context.Context) (core.Description, error)
}

// Describe describes the machine of a service. The name is empty if nothing is known of it.
func Describe(ctx context.Context, s core.Service) (core.Description, error) {
	switch d := s.(type) {
	case RemoteDescriber:
		return d.DescribeFor(ctx)
	case core.Describer:
		return d.Describe(), nil
	}
	return core.Description{}, nil
}

// IsKeyValue reports whether a machine may have put, get and del as the machine kv does. One that
// has no description answers for itself.
func IsKeyValue(d core.Description) bool {
	return d.Name == "" || d.Name == "kv" || d.Name == "redis"
}

// knownScript is an answer to DescribeQuery.
type knownScript struct {
	answer []byte
	core.Description
}

// DecodeDescription is the function of that name, but remembers its last result.
func (m *Machine) DecodeDescription(answer []byte) (core.Description, error) {
	if last := m.script.Load(); last != nil && bytes.Equal(last.answer, answer) {
		return last.Description, nil
	}
	d, err := DecodeDescription(answer)
	if err == nil {
		m.script.Store(&knownScript{answer, d})
	}
	return d, err
}

// DecodeDescription decodes the answer to DescribeQuery.
func DecodeDescription(answer []byte) (d core.Description, err error) {
	r := value.NewReader(answer)
	text, err := r.Next()
	if err == nil {
		err = json.Unmarshal(text.Bytes, &d)
	}
	if err != nil {
		return core.Description{}, fmt.Errorf("decode description: %w", err)
	}
	return d, nil
}
