package rules

import (
	"errors"
	"fmt"
	"strings"
)

// Consume judges whether the size limit of the large machine lets a new script of EVAL pass that
// only pops. The script is longer than the values that the machine has refused.
func (s *Space) Consume(valueBytes int) {
	if s.Large.kind != RedisShelf {
		return
	}
	script := fmt.Sprintf("return redis.call('lpop', 'none') -- %d %s", s.Large.ids.Add(1),
		strings.Repeat("x", valueBytes+512))
	s.Large.use(func(c *caller) {
		eval := Request{Function: "eval", Args: []string{quoted(script), "0"}}
		_, _, err := s.Large.do(c, Native, eval)
		if r, ok := errors.AsType[refusal](err); !ok || r.Code != codeMachineFull {
			err = nil // faults and full disks have their own rules
		}
		s.Empty.Succeeds("consumers", err)
	})
}
