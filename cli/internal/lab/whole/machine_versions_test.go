package whole

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

func TestUnfinishedPushIsListedAndReported(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(_ *testing.T, h hosting) {
		o := operator(h)
		for i := 8; i <= 12; i++ {
			o.CreateMachine(fmt.Sprint("t-", i), adder, 3)
		}
		next := strings.Replace(adder, "version = 1", "version = 2", 1)
		o.Check(os.WriteFile(o.Dir+"/next.lua", []byte(next), 0o600))
		push := func(name string) {
			o.says("123", "script push DIR/next.lua --on-machine "+name, "OK version=2")
		}
		const cause = "script_versions_differ"
		isQuiet := func(when string) {
			if got := o.run("123", "cluster why"); strings.Contains(got, cause) {
				t.Errorf("%s: got %s", when, got)
			}
		}
		o.Pass(2 * time.Minute)
		push("t-9")
		o.Pass(14 * time.Minute)
		isQuiet("14 minutes after the push")
		o.each((*Host).Kill, 2)
		o.each((*Host).Start, 2)
		o.Pass(time.Minute)
		o.says("123", "cluster why", "warning "+cause+": 5 machines have run different versions")
		o.says("123", "cluster why", "runs on 4 machines (t-8, t-10, t-11, t-12)\n")
		o.says("123", "cluster why", "tidelock script push FILE --on-machine 't-*'")
		o.says("123", "machine list t-* --summary", ": 4 on adder v1, 1 on adder v2\n")

		list := o.Host(2).API + "/v1/machines?"
		o.answers(list+"name=t-*&sort=version&reverse=true&limit=1", "", `{"machines":[{"name":"t-9",`)
		o.answers(list+"script=adder&version=%3C2&limit=1", "", `"total":6,"matched":4,"scripts":[`+
			`{"script_name":"adder","script_version":1,"script_hash":"`)
		o.answers(list+"state=leaderless", "", `200 {"machines":[],"total":6,"matched":0,"scripts":[]}`)
		o.answers(list+"sort=age", "", "400 ")

		o.each((*Host).Stop, 1, 2, 3)
		o.each((*Host).Start, 1, 2, 3)
		isQuiet("after a restart of all nodes")
		o.Pass(15 * time.Minute)
		o.says("123", "cluster why", cause)

		o.says("123", "script push DIR/next.lua --on-machine t-*", "changed")
		isQuiet("after the remedy")
	})
}
