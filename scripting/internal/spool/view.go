package spool

import "github.com/tidelock-raft/tidelock/scripting/internal/state"

// pageItems is the number of items that a cursor takes from a view at a time.
const pageItems = 64

// Over returns the collections of a view as sections, without a copy. They are valid until the view
// is released.
func Over(v *state.View) map[string]*Section {
	all := map[string]*Section{}
	for number, name := range v.Names() {
		all[name] = &Section{Len: int64(v.Len(number)), view: v, number: number}
	}
	return all
}

// seekInView moves a cursor over a view to the first item whose key is at least from.
func (c *Cursor) seekInView(from string) {
	s := c.section
	c.page, c.next = s.view.Page(c.page[:0], s.number, from, "", pageItems), 0
	c.takeFromPage()
}

// nextInView is Next for a cursor over a view.
func (c *Cursor) nextInView() {
	if c.next == pageItems {
		c.seekInView(string(c.Key) + "\x00")
	} else {
		c.takeFromPage()
	}
}

func (c *Cursor) takeFromPage() {
	if c.Valid = c.next < len(c.page); c.Valid {
		p := c.page[c.next]
		c.Key, c.Value, c.next = append(c.Key[:0], p.Key...), append(c.Value[:0], p.Val...), c.next+1
	}
}
