package server

import "testing"

func TestBudgetsFitTheMemoryLimit(t *testing.T) {
	const garbageBytes = 32 << 20
	for _, m := range []memoryLimit{512 << 20, 1 << 30, 2 << 30, 4 << 30, 64 << 30} {
		clients := m.part(5, 1, 256<<20) // see core.NewBudget and garbage.Tend
		sum := clients + m.queueBytes() + m.queueBytes()/2 + m.uncommittedBytes() +
			2*m.applyBytes() + 2*m.keptBytes(0) + garbageBytes
		if sum > int(m)/8*7 {
			t.Errorf("the budgets for %d MiB have %d MiB", m>>20, sum>>20)
		}
	}
}
