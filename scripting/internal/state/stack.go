package state

// stack is a list that grows and shrinks by chunks. A long one is never copied, so it needs no more
// memory than its elements have.
type stack[T any] struct {
	full [][]T // of stackChunk elements each
	last []T
}

const stackChunk = 4 << 10

func (s *stack[T]) len() int { return len(s.full)*stackChunk + len(s.last) }

// push appends an element. The result is valid until the next push.
func (s *stack[T]) push(element T) *T {
	if len(s.last) == stackChunk {
		s.full, s.last = append(s.full, s.last), make([]T, 0, stackChunk)
	}
	s.last = append(s.last, element)
	return &s.last[len(s.last)-1]
}

func (s *stack[T]) at(i int) *T {
	if i/stackChunk < len(s.full) {
		return &s.full[i/stackChunk][i%stackChunk]
	}
	return &s.last[i-len(s.full)*stackChunk]
}

// truncate keeps the first n elements, and the memory of one chunk.
func (s *stack[T]) truncate(n int) {
	if i := n / stackChunk; i < len(s.full) {
		s.last = s.full[i]
		clear(s.full[i:])
		s.full = s.full[:i]
	}
	s.last = s.last[:n-len(s.full)*stackChunk]
}
