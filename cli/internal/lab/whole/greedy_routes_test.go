package whole

import "testing"

func TestGreedyStranger(t *testing.T) {
	result := runGreedy(t, 1, nil, greed{way: throughRoutes(), shrink: shrunk, nodes: 3})
	newSeries(t, 1).judge(t, result)
}
