//go:build ui

package uitest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

const shop = `local stock, orders = state.map("stock"), state.map("orders")
return { name = "shop", version = 1,
	commands = {
		buy = function(item, n)
			if n % 7 == 0 then fail("sold_out", "no " .. item) end
			stock:add(item, -1)
			if n % 40 == 1 then print("sold", item) end
		end,
		refund = function(order) stock:add(orders:get(order).item, 1) end,
	},
	queries = { left = function(item) return stock:get(item) or 0 end },
}`

func TestPageShowsAFunctionThatCrashes(t *testing.T) {
	c := newCluster(t)
	for id := range c.ports {
		c.start(id)
	}
	if err := os.WriteFile(filepath.Join(c.dir, "shop.lua"), []byte(shop), 0o600); err != nil {
		t.Fatal(err)
	}
	c.run("client", "machine", "create", "shop", "--script", "shop.lua", "--replicas", "1")
	post := func(path, body string) {
		response, err := http.Post("http://"+local(c.ports[1])+"/v1/machines/shop/"+path,
			"application/json", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
	}
	tick := time.Tick(20 * time.Millisecond)
	if *shots != "" { // the charts need some periods
		tick = time.Tick(400 * time.Millisecond)
	}
	for n := 1; n <= 140; n++ {
		post("commands/buy", fmt.Sprintf(`["tea",%d]`, n))
		post("queries/left", `["tea"]`)
		if n > 100 && n%8 == 0 {
			post("commands/refund", `["a"]`)
		}
		<-tick
	}

	b := newBrowser(t)
	b.do(chromedp.Navigate("http://" + local(c.ports[1]) + "/ui?machine=shop"))
	leader := b.see("#totals", `Leader (node \d) May fail 0 of 1`)
	b.see("#verdict", "^Healthy, with warnings machine shop: 1 voter")
	b.see("#machine-rows tr:last-child .badge.bad", "^failing$")
	b.await(`document.querySelector("#machine-rows tr:last-child [title]").title`, "keeps failing")
	b.see("#nodes h3", "(?i)^"+leader+"$")
	b.see("#findings", "the command refund keeps failing with script errors")
	b.see("#machine-charts h3", "^Calls Failures Time in the machine$")
	b.look("named")
	b.view("functions")
	b.see("#function-rows", `^buy command 140 0 sold_out 20 .* left query 140 0 .* `+
		`refund command keeps failing 5 5 `)
	b.see("#line-rows", `refund error shop.lua:9: .* buy shop.lua:7 sold tea`)
	b.look("functions")

	post("commands/buy", `["<img src=x>",1]`)
	b.see("#line-rows tr:first-child", "sold <img src=x>$")
	b.press("#function-rows tr:last-child a", "\r")
	b.see("#line-rows td:nth-child(2)", "^(refund ?){5}$")
	b.press("#chooser", "d")
	b.await(totals, "May fail . of 3")
	b.see("#function-state", "^No function was called yet")
}
