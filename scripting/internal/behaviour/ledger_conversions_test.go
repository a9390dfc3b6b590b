package behaviour

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

const manyOrders = deploy.MaxInEntry + 2000

// try runs all pages of the trial of a push, and returns the last one, or the failure.
func (l *living) try(src Source) (last deploy.Trial, failure string) {
	c := Change{Source: src, Language: NewestLanguage}
	for more := true; more; more = last.Next != "" {
		data, err := c.Trial(last.Next)
		r := l.Query(must(l.t, data, err))
		last = deploy.Trial{}
		if r.Failure != nil {
			return last, r.Failure.Error()
		} else if err := DecodeAnswer(r.Value, &last); err != nil {
			l.t.Fatal(err)
		}
	}
	return last, ""
}

func TestListCanOnlyStayDuringAConversion(t *testing.T) {
	const indexed = `local orders = state.map("orders", { indexes = { by_x = { "x" } } })`
	const waits = "'orders' is still being converted for migration 'double'"
	l := bookedWith(t, booked(1, orderMaps), NewestLanguage, manyOrders)
	l.wantDeploy("OK", 2, orderMaps, doubling, raising)
	l.wantDeploy(waits, 3, orderMaps, doubling, raising, tripling)
	l.wantDeploy(waits, 3, orderMaps, l.retired(0), raising)
	l.wantDeploy(waits, 3, indexed, doubling, raising)
	l.wantDeploy(waits, 1, orderMaps, doubling)
	if page, _ := l.try(booked(3, indexed, doubling, raising)); fmt.Sprint(page.Waits) != "[orders]" {
		t.Errorf("got a trial that waits for %v, want orders", page.Waits)
	}
	l.step()
	l.wantDeploy("OK []", 3, orderMaps, doubling, l.retired(1))
	l.call("put", manyOrders-1, map[string]any{"n": 7})
	for more := true; more; more = l.step() {
		l.wantOrders(2, 5, 6)
		l.wantAnswer(`{"n":7}`, "get", manyOrders-1)
		l.wantValue(fmt.Sprintf("orders:get(%d).n", manyOrders), fmt.Sprint(2*manyOrders))
	}
	l.want(rollbackOf(t, l.Machine), "{")
	l.wantDeploy("the rollback would revert 12,000 rows of 'orders'", 1, orderMaps)
	l.wantDeploy("OK [triple]", 3, indexed, doubling, raising, tripling)
}

func TestTrialFindsWhatTheStepsWouldLose(t *testing.T) {
	const indexed = `local orders = state.map("orders", { indexes = { by_n = { "n" } } })`
	const erasing = `{ name = "m", rollback = false, %s
	  convert = { orders = function(o) o.fax = nil return o end } }`
	lossy := fmt.Sprintf(erasing, "")
	l := bookedWith(t, booked(1, orderMaps), NewestLanguage, manyOrders)
	if _, got := l.try(booked(2, indexed, doubling)); !strings.Contains(got,
		"migration 'double' changes a field of the index 'by_n', and 'orders' has more than") {
		t.Errorf("got %q for a conversion of an indexed field", got)
	}
	if page, got := l.try(booked(2, orderMaps, lossy)); got != "" || page.Total != manyOrders {
		t.Errorf("got %q and %d rows, want a trial of all", got, page.Total)
	}
	l.call("put", 5000, map[string]any{"n": 1, "fax": "555"})
	if _, got := l.try(booked(2, orderMaps, lossy)); !strings.Contains(got,
		`loses orders.fax in 1 row; in the row 5000, "555" becomes nil`) {
		t.Errorf("got %q for a lost field", got)
	}

	l.wantDeploy("OK [m]", 2, orderMaps, lossy) // as if the row were written after the trial
	l.finish()
	l.wantAnswer(`"key":"5000"`, progressQuery)
	got := l.ask("get", 5000)
	if !strings.Contains(got, "loses orders.fax") || strings.Contains(got, "555") {
		t.Errorf("got %s, want a failure without the value", got)
	}
	l.wantDeploy("and has stopped at the row 5000", 3, orderMaps, lossy, doubling)
	l.wantDeploy("OK []", 3, orderMaps, fmt.Sprintf(erasing, `discards = { "orders.fax" },`))
	l.finish()
	l.wantAnswer(`"conversions":[]`, progressQuery)
	l.wantAnswer(`{"n":1}`, "get", 5000)
}

func TestPlanReportsWritesAndWhatCannotBeRolledBack(t *testing.T) {
	for rows, want := range map[int]string{
		3:          "[convert:3 migrate:1] [] ",
		manyOrders: "[migrate:1] [orders] it converts more than 10,000 rows of 'orders'",
	} {
		l := bookedWith(t, booked(1, orderMaps), NewestLanguage, rows)
		data, err := l.changeTo(booked(2, orderMaps, doubling, raising), 2).Plan()
		var r deploy.Report
		result := apply(t, l.Machine, []core.Entry{commandEntry(l.index+1, must(t, data, err))})[0]
		if err := DecodeAnswer(result.Value, &r); err != nil {
			t.Fatal(err, result.Failure)
		}
		var writes []string
		for _, w := range r.Writes {
			writes = append(writes, fmt.Sprint(w.By, ":", w.Changed))
		}
		if got := fmt.Sprint(writes, " ", r.Background, " ", r.Final); got != want ||
			r.After["orders"] != int64(rows) || len(r.Hidden) > 0 {
			t.Errorf("got %s in %+v, want %s", got, r, want)
		}
	}
}
