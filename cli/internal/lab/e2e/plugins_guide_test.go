package e2e

import (
	"encoding/gob"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// goFile matches an example that is a whole file of Go, and the name of its package.
var goFile = regexp.MustCompile("(?s)```go\n((?://[^\n]*\n)?package (\\w+)\n.*?)```")

// TestPluginsOfTheGuideKeepTheirContracts follows the page on writing plugins in a module of its
// own: it saves the files, runs their tests, builds the program and starts a node.
func TestPluginsOfTheGuideKeepTheirContracts(t *testing.T) {
	page := readPage(t, "reference/writing-plugins.md")
	blocks := examplesOf(page, "sh")
	script := lineByLine(blocks[0])
	for _, file := range goFile.FindAllStringSubmatch(page, -1) {
		dir, name := file[2], file[2]+".go"
		if dir == "main" {
			dir = "."
		} else if strings.Contains(file[1], `"testing"`) {
			name = dir + "_test.go"
		}
		script += "mkdir -p " + dir + "\n" + saving(dir+"/"+name, "go", file[1])
	}
	connect, err := os.ReadFile("testdata/bus/connect.go")
	if err != nil {
		t.Fatal(err)
	}
	script += saving("bus/connect.go", "go", string(connect))
	script += fmt.Sprintf("export BROKER=%s GOFLAGS=\"$GOFLAGS -v\"\n", startBroker(t))
	checks, node := cutLastLine(blocks[1])
	script += lineByLine(checks) + node + " &\n" + lineByLine("./cards client put x 1")

	output := outsideTheClone(t, ownAddress(), script)
	for _, name := range []string{"boltstore", "luhn", "verbs", "bus", "mptcp"} {
		before, _, passed := strings.Cut(output, "\nok  \texample.org/cards/"+name)
		log := before[strings.LastIndex(before, "\nok  \t")+1:]
		isTransport := name == "bus" || name == "mptcp"
		if !passed || isTransport &&
			(strings.Contains(log, "not checked") || !strings.Contains(log, "PASS: TestConformance/TLS")) {
			t.Errorf("%s has not passed all checks:\n%s", name, log)
		}
	}
}

// startBroker starts a broker for testdata/bus, and returns its address. The first letter of a
// connection subscribes to its topic, and comes back.
func startBroker(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	var subscribers sync.Map
	serve := func(conn net.Conn) {
		defer conn.Close()
		for in, isFirst := gob.NewDecoder(conn), true; ; isFirst = false {
			var letter struct {
				Topic  string
				Packet []byte
			}
			if in.Decode(&letter) != nil {
				return
			}
			if isFirst {
				subscribers.Store(letter.Topic, gob.NewEncoder(conn))
			}
			if out, ok := subscribers.Load(letter.Topic); ok {
				_ = out.(*gob.Encoder).Encode(letter) // the subscriber may have left
			}
		}
	}
	go func() { // ends with the listener, and each serve with its client
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go serve(conn)
		}
	}()
	return listener.Addr().String()
}
