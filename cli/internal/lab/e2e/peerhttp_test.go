package e2e

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// rawHTTP sends a request with these header lines, and returns its status and body, or the error.
func rawHTTP(t *testing.T, address, route string, header ...string) string {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "GET %s HTTP/1.0\r\nRaft-Timeout: 60s\r\n%s\r\n", route,
		strings.Join(append(header, ""), "\r\n"))
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err.Error()
	}
	text, _ := io.ReadAll(response.Body) // a part of it is enough
	return fmt.Sprint(response.StatusCode, " ", string(text))
}

func wantHTTP(t *testing.T, want, address, route string, header ...string) {
	t.Helper()
	if got := rawHTTP(t, address, route, header...); !strings.HasPrefix(got, want) {
		t.Errorf("%s %v: got %s, want %s", route, header, got, want)
	}
}

func TestPortForPeersHandsHTTPToTheAPI(t *testing.T) {
	for _, transport := range []string{"tcp", "grpc", "http"} {
		c := programs.Cluster(t, 1, "--transport", transport, "--election", "50ms")
		at := c.Node(1).Addr
		c.says(t, "put k v", exit.OK, "OK")
		wantHTTP(t, `200 {"value":"v"`, at, "/get?key=k")
		wantHTTP(t, `403 {"error":"host"`, at, "/get?key=k", "Host: example.org")
		wantHTTP(t, `403 {"error":"origin"`, at, "/del?key=k", "Sec-Fetch-Site: cross-site")
	}
}

func TestPortForPeersKeepsTheLimitOfConnections(t *testing.T) {
	n := programs.Cluster(t, 1, "--api-connections", "1").Node(1)
	conn, err := net.Dial("tcp", n.API)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
	if _, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil {
		t.Fatal(err)
	}
	wantHTTP(t, `503 {"error":"busy"`, n.Addr, "/status")
}

func TestOtherPortsForPeersServeNoClients(t *testing.T) {
	certs := makeCertificates(t)
	for flags, want := range map[string]string{
		"--listen :%d --insecure":            "421 this port is for nodes; clients connect to",
		"--listen 127.0.0.1:%d --api native": "421 this port is for nodes; clients connect to",
		"--listen 127.0.0.1:%d --transport.tls.mode optional " +
			strings.Join(tlsFlags("transport.tls", certs, "node-1"), " "): "421 this port is for nodes",
		"--listen 127.0.0.1:%d " +
			strings.Join(tlsFlags("api.tls", certs, "node-1"), " "): `400 {"error":"tls_required"`,
	} {
		port := FreePorts(t, 1)[0]
		p := programs.Start(t, t.TempDir(), "raft-node",
			strings.Fields("--id 1 --api-listen 127.0.0.1:0 "+fmt.Sprintf(flags, port))...)
		p.WaitFor(t, "node is running")
		wantHTTP(t, want, fmt.Sprint("127.0.0.1:", port), "/status")
		p.Kill(t)
	}
}
