package state

// Written calls f for each key written since the last Commit, in the order of their first writes,
// without those rolled back. The value is the last one, or empty if the key was deleted. The
// strings are valid until the next Commit. Of a Cut it reports the rows, and not their stamps.
func (s *Space) Written(f func(collection, key, val string)) {
	type row struct {
		in  *collection
		key string
	}
	var seen map[row]bool
	if s.journal.len() > 1 {
		seen = make(map[row]bool, min(s.journal.len(), stackChunk))
	}
	report := func(c *collection, at cell) {
		key, val := s.key(at), ""
		if seen[row{c, key}] {
			return
		}
		if seen != nil {
			seen[row{c, key}] = true
		}
		if c.holder().detached > 0 {
			at = s.recall(c.holder(), raw(key))
		}
		if at != 0 {
			val = s.shown(c, at, liveEpoch)
		}
		f(c.name, key, val)
	}
	for i := range s.journal.len() {
		switch ch := s.journal.at(i); {
		case ch.in.by != "" || ch.cuts && s.cuts[ch.was].isHidden:
		case ch.cuts:
			for at := range s.cuts[ch.was].shares[0].all() {
				report(ch.in, at)
			}
		default:
			report(ch.in, ch.at)
		}
	}
}
