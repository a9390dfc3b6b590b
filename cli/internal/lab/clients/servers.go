package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const nodes = 3

// startNodes starts a cluster in the plain set-up: fixed ids, no TLS and no access control. Each
// node has some MiB of memory. Without flags, they run the script of the project.
func startNodes(
	ctx context.Context, o options, p project, mib int, flags ...string,
) (*testcluster.Cluster, error) {
	places, err := testcluster.Ports(o.dir, nodes)
	if err != nil {
		return nil, err
	}
	c, err := testcluster.New(places, client.Config{})
	if err != nil {
		return nil, err
	}
	if flags == nil {
		flags = []string{"--script", p.script()}
	}
	limited := fmt.Sprintf(`ulimit -d %d && exec "$0" "$@"`, mib<<10)
	for range places {
		err = errors.Join(err, c.Add("/bin/sh", func(place testcluster.Place) []string {
			return slices.Concat([]string{"-c", limited, o.program, "node"},
				place.Flags("--peers", places), flags)
		}).Start())
	}
	if err == nil {
		_, err = c.AwaitLeader(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// ask sends a command or a query whose result is a number to a node, without the packages.
func ask(ctx context.Context, n *testcluster.Node, path, args string) (int, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+n.API+"/v1/"+path,
		strings.NewReader(args))
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return 0, errors.Join(err, fmt.Errorf("%s: %s: %s", path, response.Status, body))
	}
	var answer struct{ Value int }
	err = json.Unmarshal(body, &answer)
	return answer.Value, err
}

// nginxConfig needs the port and the servers. Like many deployments, it sends a request whose
// answer is lost to the next node, so commands arrive twice.
const nginxConfig = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events { worker_connections 1024; }
http {
  access_log off;
  client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp;
  uwsgi_temp_path temp; scgi_temp_path temp;
  upstream nodes { %[2]s keepalive 64; }
  server {
    listen 127.0.0.1:%[1]d;
    location / {
      proxy_pass http://nodes;
      proxy_http_version 1.1;
      proxy_set_header Connection "";
      proxy_next_upstream error timeout non_idempotent;
    }
  }
}
`

// startNginx starts a proxy in front of all nodes, and returns its URL.
func startNginx(ctx context.Context, dir string, c *testcluster.Cluster) (server, string, error) {
	ports, err := testcluster.FreePorts(1)
	if err != nil {
		return server{}, "", err
	}
	servers := ""
	for _, p := range c.Places() {
		servers += "server " + p.API + " fail_timeout=1s; "
	}
	config := filepath.Join(dir, "nginx.conf")
	text := fmt.Appendf(nil, nginxConfig, ports[0], servers)
	if err := os.WriteFile(config, text, 0o600); err != nil {
		return server{}, "", err
	}
	s, err := serve(ctx, exec.Command("nginx", "-p", dir, "-c", config, "-e", "stderr"),
		syscall.SIGTERM, filepath.Join(dir, "nginx.log"), ports[0])
	return s, fmt.Sprint("http://127.0.0.1:", ports[0]), err
}

// server is a process that runs until stop.
type server struct {
	*testcluster.Process
	quit syscall.Signal // ends it at once, with its children
}

// serve starts a server with its messages in a file, and waits until it accepts connections.
func serve(
	ctx context.Context, c *exec.Cmd, quit syscall.Signal, logPath string, port int,
) (server, error) {
	log, err := os.Create(logPath)
	if err != nil {
		return server{}, err
	}
	defer log.Close() // the process has its own descriptor
	c.Stdout, c.Stderr = log, log
	p, err := testcluster.Start(c)
	if err != nil {
		return server{}, err
	}
	s := server{p, quit}
	var exited error
	err = testcluster.Await(ctx, c.String(), func() bool {
		select {
		case <-p.Ended():
			exited = fmt.Errorf("%s has exited; see %s", c, logPath)
			return true
		default:
			conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
			return err == nil && conn.Close() == nil
		}
	})
	if err = errors.Join(err, exited); err != nil {
		s.stop()
	}
	return s, err
}

func (s server) stop() {
	if s.Signal(s.quit) == nil {
		s.Wait()
	}
}
