package repair

import (
	"log/slog"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/process/container"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/clients"
)

// The environment leads to another node, which is ready throughout. examples/docker/test.sh runs
// real containers.
func TestContainerIsJudgedOnlyByItsOwnServer(t *testing.T) {
	t.Setenv("RAFT_API_LISTEN", serve(t, 200, ""))
	t.Setenv(container.Variable, "1")
	expect(t, exit.OK, "is ready")
	expect(t, exit.Unavailable, "no node or gateway", "--container")
	expect(t, exit.Usage, "exclude each other", "--container", "127.0.0.1:1")

	health := container.Announce(slog.Default())
	defer health.Close()
	expect(t, exit.Unhealthy, "is starting", "--container")
	expect(t, exit.OK, "is live", "--container", "--live")

	own := container.Server{Address: serve(t, 503, "")}
	health.Serving(own, nil)
	expect(t, exit.Unhealthy, own.Address+" is not ready", "--container")
	separate := serve(t, 200, "")
	health.Serving(own, []clients.API{{Name: "http", Options: map[string]string{"listen": separate}}})
	expect(t, exit.OK, separate+" is ready", "--container")

	health.Close()
	expect(t, exit.Unavailable, "no node or gateway", "--container", "--live")
}

func TestServerOutsideTheImageOpensNoSocket(t *testing.T) {
	t.Setenv(container.Variable, "")
	defer container.Announce(slog.Default()).Close()
	expect(t, exit.Unavailable, "no node or gateway", "--container")
}
