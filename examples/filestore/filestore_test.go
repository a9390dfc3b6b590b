package filestore

import (
	"testing"

	"github.com/tidelock-raft/tidelock/persist/persisttest"
)

func TestConformance(t *testing.T) { persisttest.Run(t, persisttest.Subject{Open: Open}) }
