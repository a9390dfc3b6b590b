//go:build ui

package uitest

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

// shopCopy is a copy of examples/shop on a loopback address of its own.
type shopCopy struct {
	t                   *testing.T
	dir, host, packages string
}

func copyShop(t *testing.T) shopCopy {
	s := shopCopy{t, t.TempDir(), fmt.Sprintf("127.%d.%d.1", 1+rand.IntN(254), rand.IntN(256)),
		t.TempDir()}
	paths, _ := filepath.Glob("../../../../examples/shop/*.*") // the pattern is valid
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err == nil {
			text = bytes.ReplaceAll(text, []byte("127.0.0.1"), []byte(s.host))
			err = os.WriteFile(filepath.Join(s.dir, filepath.Base(path)), text, 0o700)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	pack := exec.Command("../../../../transport/sdk/pack.sh", s.packages, "1.2.3")
	if output, err := pack.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return s
}

// command returns a line of the shell that finds the programs under test.
func (s shopCopy) command(line string) *exec.Cmd {
	programs, err := filepath.Abs(filepath.Dir(*program))
	if err != nil {
		s.t.Fatal(err)
	}
	c := exec.Command("sh", "-c", "exec "+line)
	c.Dir, c.Stdout, c.Stderr = s.dir, s.t.Output(), s.t.Output()
	c.Env = append(c.Environ(), "PATH="+programs+":"+os.Getenv("PATH"), "RAFT_TIMEOUT=1m")
	return c
}

func (s shopCopy) run(line string) {
	s.t.Helper()
	if err := s.command(line).Run(); err != nil {
		s.t.Fatal(line, err)
	}
}

// start runs start.sh until the shop is open. stop returns when all its processes have ended.
func (s shopCopy) start() (stop func()) {
	c := s.command("./start.sh " + s.packages)
	c.Stdout = nil
	output, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		_ = c.Process.Signal(syscall.SIGTERM)
		_ = c.Wait() // for all that share its standard error; it reports the signal
	})
	s.t.Cleanup(stop)
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "The shop is at ") {
			return stop
		}
	}
	s.t.Fatal("start.sh has ended")
	return nil
}

func TestShopRunsByOneCommand(t *testing.T) {
	s := copyShop(t)
	stop := s.start()
	s.run("./start.sh " + s.packages + " 2>&1 | grep 'port 8000 is in use'")
	b := newBrowser(t, chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE "+s.host))
	logIn := func(name string) {
		b.do(chromedp.Navigate("http://" + s.host + ":8000"))
		b.press("#name", name+"\r")
		b.see("#who", "^"+name+"$")
	}
	logIn("<b>ann</b>")
	b.press("#Order-samovar", "\r")
	b.see("#products", "samovar 250.00 0 left")
	b.press("#Order-samovar", "\r")
	b.see("#problem", "not enough samovar")
	b.press("#note", "<img src=x>")
	b.press("#Order-tea", "\r")
	b.press("#Pay-1", "\r")
	b.press("#Pay-2", "\r")
	b.see("#orders", `^1 tea \(<img src=x>\) 3.50 shipped Delete 1 samovar 250.00 declined`)
	b.look("shop")

	s.run("tidelock up stop 1 --kill")
	s.run("raft-client call stock rice 200 9 --token-file cluster/root.token --endpoints " +
		s.host + ":8102," + s.host + ":8103")
	b.press("#Order-rice", "\r")
	b.press("#Pay-3", "\r")
	b.press("#Delete-1", "\r")
	b.see("#orders", `^1 rice .* shipped Delete 1 tea .* shipped Delete$`)

	stop()
	b.see("#connection", "^offline$")
	s.start()
	logIn("bo")
	b.see("#products", "rice 2.00 8 left Order samovar 250.00 1 left Order tea 3.50 19 left")
	b.press("#Order-cups", "\r")
	b.press("#Pay-4", "\r")
	b.see("#orders", "^1 cups 12.00 shipped Delete$")
}
