package state

// MemoryOf calls Space.Memory.
//
// Deprecated: use the method.
func MemoryOf(s *Space) Memory { return s.Memory() }

// SizeWith calls Space.SizeWith.
//
// Deprecated: use the method.
func SizeWith(s *Space, number int, by []string) int64 { return s.SizeWith(number, by) }
