package rules

import (
	"strings"
	"testing"
	"time"
)

func TestRepeatedViolationDoesNotHideALaterOne(t *testing.T) {
	j := NewJudge("rule", "It holds.", time.Now())
	for range 100 {
		j.Holds("steps", false, "known")
	}
	j.Holds("steps", false, "new")
	v := j.Verdict()
	if last := v.Violations[len(v.Violations)-1]; !strings.HasSuffix(last, "new") {
		t.Errorf("the last violation is %q, want the new one", last)
	}
	if got := strings.Count(v.Err().Error(), "\n"); got != shownViolations {
		t.Errorf("the error shows %d violations, want %d", got, shownViolations)
	}
}
