//go:build ui

package uitest

import (
	"fmt"
	"strings"

	"github.com/chromedp/chromedp"
)

func keys(c *cluster, b *browser) {
	items := []string{
		fmt.Sprintf(`"long":[%q,"end"]`, strings.Repeat("x", 200)), `"app/db/url":"postgres://db"`,
		`"app/db/pool":"{\"size\":9007199254740993,\"idle\":[1,2]}"`, `"app/a&b/c":1`, `"app/name":"shop"`,
	}
	for i := range 55 {
		items = append(items, fmt.Sprintf(`"user/%02d":{"score":%[1]d}`, i))
	}
	c.run("client", "call", "put_all", "{"+strings.Join(items, ",")+"}")
	b.view("keys")
	b.see("#key-rows", `^app/ folder user/ folder "7" seven <b>k <i>v</i> long \["x+… visits \d+$`)
	b.look("keys")
	b.press("#browse input", "user/\r")
	b.see("#key-rows", `^00 .* 49 49$`)
	b.press("#next", "\r")
	b.see("#key-rows", `^50 .* 54 54$`)
	b.press("#previous", "\r")
	b.see("#key-rows", `^00 `)
	b.press("#key-path a", "\r")
	b.see("#key-rows", `^app/ folder`)
	b.press("#key-rows a", "\r")
	b.see("#key-rows", `^a&b/ folder db/ folder name shop$`)
	b.press("#key-rows a", "\r")
	b.do(chromedp.Reload()) // the address is a link to the prefix
	b.see("#key-path, #key-rows", `^All keys › app/ › a&b/ c 1$`)
}

func editing(c *cluster, b *browser) {
	expect := func(key, want string) {
		b.t.Helper()
		if got := c.run("client", "query", "entry", key); !strings.Contains(got, want) {
			b.t.Errorf("%s: got %s, want %s", key, got, want)
		}
	}
	b.press("#browse input", "app/db/\r")
	b.see("#key-rows", "^pool")
	b.press("#key-rows button", "\r")
	b.see("#entry-formatted pre", `^{ "size": 9007199254740993, "idle": \[ 1, 2 \] }$`)
	b.explain(c, "#entry", `^tidelock log explain \d+$`, "command put_all(")
	b.look("entry")
	c.run("client", "put", "app/db/pool", "theirs")
	b.press("#entry textarea", "mine")
	b.press("#entry-save", "\r")
	b.see("#entry-error", "has changed")
	expect("app/db/pool", `"theirs"`)
	b.press("#entry-close", "\r")

	b.press("#key-rows button", "\r")
	b.await(`document.querySelector("#entry[open] textarea").value`, "^theirs$")
	b.press("#entry textarea", "mine")
	b.press("#entry [name=ttl]", "soon\r")
	b.see("#entry-error", "time to live must be")
	b.press("#entry [name=ttl]", "2h\r")
	b.see("#key-rows", `^pool mine \d.* url`)
	b.press("#key-rows button", "\r")
	b.await(`document.querySelector("#entry[open] [name=ttl]").value`, `^7\d\d\ds$`)
	b.press("#entry textarea", "again")
	b.press("#entry-save", "\r")
	b.see("#key-rows", `^pool again \d.* url`)
	expect("app/db/pool", `"ttl_ms":7`)

	b.press("#key-rows button", "\r")
	b.press("#entry-delete", "\r\r")
	b.see("#key-rows", "^url postgres://db$")
	b.press("#key-path a", "\r")
	b.see("#key-rows", "^app/ folder")
	b.press("#new-key", "\r")
	b.press("#entry [name=key]", "7\t42\t\t\r")
	b.see("#entry-error", "exists already")
	b.press("#entry [name=key]", "8\r")
	b.see("#key-rows", ` "8" "42" `)
	if got := c.run("client", "get", "8"); got != "42" {
		b.t.Errorf("got %s, want 42", got)
	}
}
