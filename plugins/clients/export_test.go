package clients

// Connections returns the connections of the port that has most, and the limit of each.
func (s *Server) Connections() (most, limit int) { return s.connections() }
