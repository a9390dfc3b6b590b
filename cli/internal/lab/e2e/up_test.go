package e2e

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
)

// local is a cluster of tidelock up, on the ports of a Cluster whose nodes are never started.
type local struct {
	*Cluster
	config, gateway string
}

func newLocal(t *testing.T, n int) local {
	l := local{Cluster: programs.newCluster(t, n)}
	l.gateway = fmt.Sprint("127.0.0.1:", FreePorts(t, 1)[0])
	text := "peer-apis = " + l.Endpoints() + "\n[gateway]\nlisten = " + l.gateway + "\n[nodes]\n"
	for _, n := range l.Nodes() {
		text += fmt.Sprintf("%d = %s\n", n.ID, n.Addr)
	}
	l.config = fileWith(t, "config.ini", text)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(programs.up(t, l.Dir, "logs").Out)
		}
		programs.up(t, l.Dir, "down").Want(t, exit.OK, "")
	})
	return l
}

// up runs tidelock up. It also works after the end of the test.
func (p *Programs) up(t *testing.T, dir string, words ...string) Outcome {
	t.Helper()
	command := exec.Command(filepath.Join(p.dir, "tidelock"), append([]string{"up", "--dir", dir},
		words...)...)
	output, err := command.CombinedOutput()
	if command.ProcessState == nil {
		t.Fatal(err)
	}
	return Outcome{exit.Code(command.ProcessState.ExitCode()), string(output), "", fmt.Sprint(words)}
}

func (l local) up(t *testing.T, line string, code exit.Code, text string) {
	t.Helper()
	programs.up(t, l.Dir, strings.Fields(line)...).Want(t, code, text)
}

// pid returns the process of a node, or of the gateway, -. It is zero if there is none.
func (l local) pid(t *testing.T, node string) int {
	t.Helper()
	for line := range strings.Lines(programs.up(t, l.Dir, "status").Out) {
		if cells := strings.Fields(line); cells[0] == node {
			pid, _ := strconv.Atoi(cells[2])
			return pid
		}
	}
	return 0
}

func serversAt(t *testing.T, address string) apipb.ServersClient {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithNoProxy(),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return apipb.NewServersClient(conn)
}

func wantCode(t *testing.T, want codes.Code) func(any, error) {
	return func(_ any, err error) {
		t.Helper()
		if status.Code(err) != want {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
}

func TestUpRunsACluster(t *testing.T) {
	l := newLocal(t, 3)
	l.up(t, "--config "+l.config, exit.OK, "up: the gateway is at "+l.gateway)
	l.says(t, "put k v", exit.OK, "OK")
	l.says(t, "export kv --endpoints "+l.gateway, exit.OK, `{"key":"k","value":"v"}`)
	l.up(t, "--config "+l.config+" --priority 1", exit.Usage, "runs with other flags")
	l.up(t, "stop 4", exit.Usage, "there is no node 4")
	l.up(t, "stop 2 --kill", exit.OK, "node 2 has stopped")
	l.up(t, "status", exit.Unhealthy, "killed")
	l.up(t, "start 2", exit.OK, "node 2 is ready")
	l.up(t, "down", exit.OK, "down")
	l.up(t, "logs 2 --lines 1000", exit.OK, "node is stopping")
	l.up(t, "start 2", exit.Unavailable, "no cluster is running")

	l.up(t, "--config "+l.config+" --cluster other", exit.Usage, "other")
	l.up(t, "status", exit.Unavailable, "no cluster is running")
	l.up(t, "", exit.OK, "as before: --config")
	wantHTTP(t, `200 {"value":"v"`, l.gateway, "/get?key=k")

	if pid := l.pid(t, "-"); pid == 0 || syscall.Kill(pid, syscall.SIGKILL) != nil {
		t.Fatalf("the gateway, process %d, was not killed", pid)
	}
	for _, n := range l.Nodes() {
		Eventually(t, "the end of a node without its supervisor", func() bool {
			lock, err := nodedir.Lock(vfs.OS(), filepath.Join(l.Dir, fmt.Sprint("node", n.ID)))
			return err == nil && lock.Close() == nil
		})
	}
	l.up(t, "stop 1", exit.Unavailable, "no cluster is running") // though its files are there
}

func TestUpSaysUpOnlyWhenAllAreReady(t *testing.T) {
	l := newLocal(t, 1)
	taken, err := net.Listen("tcp", l.Node(1).API)
	if err != nil {
		t.Fatal(err)
	}
	l.up(t, "--config "+l.config, exit.Usage, "node 1 cannot listen")
	if err := taken.Close(); err != nil {
		t.Fatal(err)
	}
	l.up(t, "--config "+l.config+" --tls --wait 1s", exit.Unavailable, "not ready within --wait")
	l.up(t, "status", exit.Unavailable, "no cluster is running")
}

func TestGatewayOfUpStartsAndStopsNodes(t *testing.T) {
	l := newLocal(t, 1)
	l.up(t, "--config "+l.config+" --election 100ms", exit.OK, "up:")
	servers, one := serversAt(t, l.gateway), &apipb.ServerRequest{Id: 1}
	wantCode(t, codes.FailedPrecondition)(serversAt(t, l.Node(1).API).StopServer(t.Context(), one))
	wantCode(t, codes.InvalidArgument)(servers.StopServer(t.Context(), &apipb.ServerRequest{}))
	wantCode(t, codes.OK)(servers.StopServer(t.Context(), one))
	if pid := l.pid(t, "1"); pid != 0 {
		t.Errorf("node 1 runs as process %d", pid)
	}
	wantCode(t, codes.OK)(servers.StartServer(t.Context(), one))

	l.becomeAdmin(t)
	as := func(role string) context.Context {
		l.says(t, "user add "+role+" --no-password --role "+role, exit.OK, "OK")
		token := strings.TrimSpace(l.says(t, "token create "+role, exit.OK, "tl."))
		return metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+token)
	}
	writer, operator := as("write"), as("operate")
	l.says(t, "access enable", exit.OK, "")
	wantHTTP(t, "401", l.Node(1).Addr, "/get?key=k")
	Eventually(t, "the gateway to know of the users", func() bool {
		return strings.HasPrefix(rawHTTP(t, l.gateway, "/openapi.json"), "401")
	})
	wantCode(t, codes.Unauthenticated)(servers.StopServer(t.Context(), one))
	wantCode(t, codes.PermissionDenied)(servers.StopServer(writer, one))
	wantCode(t, codes.OK)(servers.StopServer(operator, one))
	l.up(t, "start 1", exit.OK, "node 1 is ready")
}

func TestUpWarnsOfAScriptThatDoesNotRun(t *testing.T) {
	l := newLocal(t, 1)
	l.up(t, "--config "+l.config, exit.OK, "up: ")
	l.says(t, "put k v", exit.OK, "OK")
	l.up(t, "down", exit.OK, "down")
	script := fileWith(t, "kv.lua", ownRows)
	flags, push := "--config "+l.config+" --script "+script, "script push "+script+" --endpoints "
	l.up(t, flags, exit.OK, "runs the script of its data, kv v5")
	l.up(t, "status", exit.OK, "To replace the script, run: tidelock "+push+l.gateway)
	l.up(t, flags, exit.OK, "If you have changed the file, run: tidelock "+push+l.gateway)
}
