package pigeon

import (
	"testing"

	"github.com/tidelock-raft/tidelock/transport/transporttest"
)

func TestConformance(t *testing.T) { transporttest.Plugin("pigeon", nil).Run(t) }
