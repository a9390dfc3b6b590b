package replay_test

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

// These tests are of changes that the result and the writes of a call do not show.

func TestHeaderInAnotherFormDiffers(t *testing.T) {
	const listed = `headers = { "x-item" },`
	p := newTape(t, tapeSource(t, deskScript, listed,
		`headers = { "x-item", "cookie" }, digest = { cookie = false },`), scripting.NewestLanguage)
	p.post("/orders/a", "")
	p.differs(p.edited("cookie = false", "cookie = true"), 1,
		"1 POST /orders/{id}: the header cookie")
	r := p.differs(p.edited(`"cookie" },`, `"cookie", "x-new" },`), 1)
	if !slices.Equal(r.NewHeaders, []string{"x-new"}) {
		t.Errorf("got %q as new headers, want x-new", r.NewHeaders)
	}
	p.differs(p.edited(`r.headers["x-item"] })`, `r.headers["x-item"] }) return { status = 201 }`), 1,
		"1 POST /orders/{id}: response.status")
}

func TestOtherRoutesGetTheLoggedDigestOfAHeader(t *testing.T) {
	const listed = `headers = { "x-item" },`
	p := newTape(t, tapeSource(t, deskScript, listed, listed+` digest = { ["x-item"] = true },`),
		scripting.NewestLanguage)
	p.post("/orders/a", "")
	p.differs(p.edited(listed, `headers = { "x-item", "x-new" },`), 1)
}

func TestTimerThatIsNoLongerHeldDiffers(t *testing.T) {
	const again = `timer.at(ctx.time() + 9, "close", id) `
	p := newTape(t, tapeSource(t, deskScript, `orders:set(id, { status = "closed" })`,
		again+`fail("early")`), scripting.NewestLanguage)
	p.call("later", "a")
	p.advance(200)
	r := p.compare(p.edited(again, ""), 1)
	if r.Differ != 1 || r.Groups[0].Summary() != "whether the timer is held" {
		t.Errorf("got %+v", r)
	}
}

func TestRenamedVariableInACrashIsNoDifference(t *testing.T) {
	p := newTape(t, tapeSource(t, deskScript, "return orders.x.y", "local row return row.y"),
		scripting.NewestLanguage)
	p.fails("error", p.encode("crash"))
	p.differs(p.edited("local row return row.y", "local order return order.y"), 1)
}
