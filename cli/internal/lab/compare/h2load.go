package main

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// h2loadGrace is how long h2load may run beyond its time before it is killed.
const h2loadGrace = 15 * time.Second

// putAPI says how a system takes a put in JSON and in gRPC.
type putAPI struct {
	path, body string
	method     string
	valueField protowire.Number // of the gRPC message; the key is field 1
}

var (
	putValue    = strings.Repeat("v", 128)
	tidelockPut = putAPI{
		"/set", `{"key":"key","value":"` + putValue + `"}`, "/tidelock.v1.KeyValue/Put", 3,
	}
	etcdPut = putAPI{
		"/v3/kv/put",
		`{"key":"a2V5","value":"` + base64.StdEncoding.EncodeToString([]byte(putValue)) + `"}`,
		"/etcdserverpb.KV/Put", 2,
	}
	positionPattern  = regexp.MustCompile(`"(?:index|revision)": ?"?(\d+)`)
	succeededPattern = regexp.MustCompile(`(\d+) succeeded, 0 failed`)
)

// frame returns the body of a gRPC request.
func (a putAPI) frame() []byte {
	m := protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), "key")
	m = protowire.AppendString(protowire.AppendTag(m, a.valueField, protowire.BytesType), putValue)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(m))), m...)
}

// position makes a put, and returns its index or revision.
func (a putAPI) position(address string) (int, error) {
	response, err := http.Post("http://"+address+a.path, "application/json", strings.NewReader(a.body))
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err
	}
	return numberIn(text, positionPattern)
}

// load is send for a system. To h2load an error of gRPC is a success, so the position of the system
// must have grown by the number of puts.
func (a putAPI) load(dir, address string, isGRPC bool, d time.Duration) (int, error) {
	before, err := a.position(address)
	if err != nil {
		return 0, err
	}
	n, err := a.send(dir, address, isGRPC, d)
	if err != nil {
		return 0, err
	}
	after, err := a.position(address)
	if err == nil && after-before < n {
		err = fmt.Errorf("%d puts were answered, and %d carried out", n, after-before)
	}
	return n, err
}

// send runs h2load, and returns the number of puts.
func (a putAPI) send(dir, address string, isGRPC bool, d time.Duration) (int, error) {
	body, args := []byte(a.body), []string{"--h1", "http://" + address + a.path}
	if isGRPC {
		body, args = a.frame(), []string{
			"-H", "content-type: application/grpc", "-H", "te: trailers", "http://" + address + a.method,
		}
	}
	file := filepath.Join(dir, "body")
	if err := os.WriteFile(file, body, 0o600); err != nil {
		return 0, err
	}
	return h2load(d, append(args, "-d", file)...)
}

// h2load runs that program for a time, and returns the number of requests. All must succeed.
func h2load(d time.Duration, args ...string) (int, error) {
	args = append(args, "-c", strconv.Itoa(apiClients), "-D", fmt.Sprint(d.Milliseconds(), "ms"))
	ctx, cancel := context.WithTimeout(context.Background(), d+h2loadGrace)
	defer cancel()
	out, err := exec.CommandContext(ctx, "h2load", args...).CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("h2load, of the package nghttp2-client: %w: %s", err, out)
	}
	return numberIn(out, succeededPattern)
}

// numberIn returns the number that the first group of a pattern matches.
func numberIn(text []byte, pattern *regexp.Regexp) (int, error) {
	match := pattern.FindSubmatch(text)
	if match == nil {
		return 0, fmt.Errorf("no %s in %s", pattern, text)
	}
	return strconv.Atoi(string(match[1]))
}
