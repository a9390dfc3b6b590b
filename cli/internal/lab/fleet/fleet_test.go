package main

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
)

func TestCountsMustLieBetweenTwoReadingsOfTheLedger(t *testing.T) {
	for count, isRight := range map[int64]bool{2: false, 3: true, 5: true, 6: true, 7: false} {
		err := between([]int64{1, count}, []int64{1, 3}, []int64{1, 5})
		if (err == nil) != isRight || err != nil && !strings.Contains(err.Error(), "tenant-2") {
			t.Errorf("count %d: got %v", count, err)
		}
	}
}

func TestEachVisitsEveryMachineOnceAndReportsAFailure(t *testing.T) {
	var visits [100]atomic.Int64
	err := each(len(visits), 7, func(machine int) error {
		visits[machine].Add(1)
		return nil
	})
	for i := range visits {
		if n := visits[i].Load(); n != 1 || err != nil {
			t.Fatalf("machine %d: %d visits, %v", i, n, err)
		}
	}
	failure := errors.New("failure")
	if err := each(100, 7, func(int) error { return failure }); !errors.Is(err, failure) {
		t.Errorf("got %v, want %v", err, failure)
	}
}

func TestTableHasOnlyTheJobsThatHaveRun(t *testing.T) {
	got := table([]column{
		{100, map[string]string{"drain": "2.0 s"}}, {1000, map[string]string{"drain": "20 s"}},
	})
	const want = "| job | 100 machines | 1,000 machines |\n|---|--:|--:|\n" +
		"| drain a node | 2.0 s | 20 s |\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
