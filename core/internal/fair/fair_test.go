package fair

import "testing"

// TestGreedyGroupsLeaveRoom: each takes all it gets, and keeps it.
func TestGreedyGroupsLeaveRoom(t *testing.T) {
	const limit = 1 << 16
	for _, groups := range []int{1, 2, 3, 16, 1024} {
		used := 0
		for range groups {
			got := Share(limit, used, groups)
			used += got
			if got < limit/groups/2 || (got == limit) != (groups == 1) {
				t.Errorf("one of %d groups gets %d of %d", groups, got, limit)
			}
		}
		if used > limit*3/2 {
			t.Errorf("%d groups use %d, want at most 1.5 times %d", groups, used, limit)
		}
	}
}
