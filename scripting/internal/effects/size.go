package effects

// historyShare: the history has at most 1/historyShare of the size limit of its machine, but always
// room for the largest event.
const historyShare = 4

// SetSizeLimit bounds the history by the size limit of the machine; zero is none. It is called
// between commands, and before Replace.
func (s *Store) SetSizeLimit(bytes int64) {
	s.Trim() // by the old limit, as on a replica whose batch of entries has ended here
	s.room = 0
	if bytes > 0 {
		s.room = int(min(max(bytes/historyShare, maxLargeEvent), maxLargeKeptSize))
	}
	s.Trim()
}

func (s *Store) maxKeptSize() int {
	if s.room == 0 {
		return s.most.keptSize
	}
	return min(s.room, s.most.keptSize)
}

// EventBytes returns the bytes of the topics and values in the history.
func (s *Store) EventBytes() int64 { return int64(s.keptSize) }

// MadeBytes returns the bytes of the events that are not committed yet.
func (s *Store) MadeBytes() int64 { return int64(s.lastMade().size) }

// Growth estimates by how many bytes the events of the current command change the history. Once
// that is full, they replace older events.
func (s *Store) Growth() int64 {
	first := len(s.made)
	for first > 0 && s.made[first-1].mark >= s.held.mark {
		first--
	}
	n, bytes := len(s.made)-first, s.lastMade().size-s.held.size
	if replaced := min(s.excess()+n, n, s.kept); replaced > 0 {
		bytes -= int(int64(replaced) * int64(s.keptSize) / int64(s.kept))
	}
	return int64(min(bytes, max(s.maxKeptSize()-s.keptSize, 0)))
}

// TakeEmitted returns the bytes of the events that were committed since its last call.
func (s *Store) TakeEmitted() (bytes int) {
	bytes, s.emitted = s.emitted, 0
	return bytes
}
