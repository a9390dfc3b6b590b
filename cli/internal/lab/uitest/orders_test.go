//go:build ui

package uitest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// startOrders starts the program and the cluster of examples/orders. It returns the address of the
// page, and a function that runs raft-client as root.
func startOrders(t *testing.T, c *cluster) (address string, client func(...string) string) {
	const example = "../../../../examples/orders"
	port := freePorts()
	config, err := os.ReadFile(example + "/config.ini")
	if err == nil {
		err = os.CopyFS(c.dir, os.DirFS(example))
	}
	_, providers, _ := strings.Cut(strings.ReplaceAll(string(config), local(8000), local(port)),
		"[issuer")
	if err == nil {
		err = os.WriteFile(filepath.Join(c.dir, "config.ini"), []byte("[issuer"+providers), 0o600)
	}
	build := exec.Command("go", "build", "-o", filepath.Join(c.dir, "web"))
	build.Dir = example
	if output, failed := build.CombinedOutput(); err != nil || failed != nil {
		t.Fatal(err, failed, string(output))
	}
	c.launch(port, exec.Command(filepath.Join(c.dir, "web"), "-port", fmt.Sprint(port), "-nodes",
		local(c.ports[1])+","+local(c.ports[2])+","+local(c.ports[3])))
	for id := range c.ports {
		c.start(id, "--config", "config.ini", "--script", "orders.lua")
	}
	var token string
	client = func(words ...string) string {
		command := c.command(append([]string{"client"}, words...)...)
		command.Env = append(command.Env, "RAFT_TIMEOUT=1m", "RAFT_TOKEN="+token)
		command.Stderr = t.Output()
		output, err := command.Output()
		if err != nil {
			t.Fatal(words, err, string(output))
		}
		return strings.TrimSpace(string(output))
	}
	client("user", "add", "app", "--role", "write", "--no-password")
	client("user", "add", "root", "--role", "admin", "--no-password")
	token = client("token", "create", "root")
	client("access", "enable")
	return local(port), client
}

func TestPageOfOrders(t *testing.T) {
	c := newCluster(t)
	address, client := startOrders(t, c)
	b := newBrowser(t)
	b.do(chromedp.Navigate("http://" + address))
	const markup = `<img src=x onerror=alert(1)>`
	b.press("[name=name]", "<b>ann</b>\r")
	b.see("#who", "^<b>ann</b> of acme$")
	for _, ref := range []string{"first", "r2", "r3", strings.Repeat("long", 20), markup, "dear"} {
		if ref == "dear" {
			b.press("[name=price]", "250")
		}
		b.press("[name=ref]", ref+"\r")
		b.see("#rows", "^"+regexp.QuoteMeta(ref))
		b.await(`document.querySelector("[name=ref]").value`, "^$")
	}
	b.press("[name=ref]", "dear\r")
	b.see("#problem", "unique")
	b.press("#pay-6", "\r")
	b.press("#pay-5", "\r")
	b.press("#cancel-3", "\r")
	b.see("#rows", "^dear 250.00 declined .* <img src=x onerror=alert.1.> 7.50 paid .* cancelled r2")
	client("script", "push", "orders_v2.lua")
	b.see("#rows", "^dear 250.00 EUR")
	b.look("orders")

	c.kill[1]()
	b.press("#older", "\r")
	b.see("#rows", "^first 7.50 EUR open")
	b.press("#pay-1", "\r")
	b.see("#rows", "^first 7.50 EUR paid$")
	b.press("#newer", "\r")
	b.see("#rows", "^dear")
	b.press("[name=ref]", "late\r")
	b.see("#rows", "^late .* r2 ") // the page still ends where the next one begins
	b.await(`document.querySelector("[name=ref]").value`, "^$")

	b.press("#logout", "\r")
	b.press("[name=name]", "bob\r")
	b.press("[name=ref]", "of bob\r")
	b.see("#rows", "^of bob 250.00 EUR open Pay ?Cancel$")
}
