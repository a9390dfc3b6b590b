package diagnose

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestTextIsMadeFromTheRemedy(t *testing.T) {
	r := Report{Findings: []Finding{finding(Error, causeDown, nil, "")}}
	f := &r.Findings[0]
	f.advise(run("tidelock cluster resync %d", 2), look("df -h").at(2), freeSpace(2))
	f.adviseIf(persists(), run("tidelock script push FILE --endpoints %s", "a b"))
	f.adviseLoss(disksLost(2), Loss{[]string{"it's"}, []core.NodeID{2}},
		run("tidelock cluster recover --on-machine %s --plan", "it's"))
	f.onMachine("it's")
	r.Connect([]string{"--endpoints=h:1"})
	want := `tidelock cluster resync 2 --on-machine 'it'\''s' --endpoints=h:1
then on the host of node 2: df -h
then free some space on the disk of node 2
if this persists: tidelock script push FILE --endpoints 'a b' --on-machine 'it'\''s'
if the data of node 2 is lost for good (recent writes to machine it's may be lost):
  tidelock cluster recover --on-machine 'it'\''s' --plan --endpoints=h:1`
	if got := strings.Join(f.Next, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	got, err := json.Marshal(f.Remedies[1])
	want = `{"if":{"name":"persists","text":"this persists"},"steps":[{"act":"run","command":` +
		`["tidelock","script","push","FILE","--endpoints","a b","--on-machine","it's"],` +
		`"fill":["FILE"]}]}`
	if string(got) != want || err != nil {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
}

func TestEveryFindingHasARemedyThatStartsNoNodeAlone(t *testing.T) {
	var all []Finding
	for _, c := range problems {
		w := healthyNodes()
		c.wrong(w)
		all = append(all, NewView(w).checkedFindings()...)
	}
	for _, c := range machineCases {
		h := newHosting()
		c.change(h)
		v := NewView(h.nodes)
		v.setCensus(&h.Census)
		all = append(all, v.checkedFindings()...)
	}
	for _, f := range all {
		if len(f.Remedies) == 0 {
			t.Errorf("%s has no remedy", f.Cause)
		}
		for _, r := range f.Remedies {
			if len(r.Steps) == 0 || slices.ContainsFunc(r.Steps, func(s Step) bool {
				return begins(s.Command, "tidelock", "node") ||
					s.Act == actStartEmpty && !slices.Contains(s.Flags, "--join")
			}) {
				t.Errorf("%s: got %+v", f.Cause, r)
			}
		}
	}
}

// TestManualListsActsAndConditions keeps the names that programs read on their page.
func TestManualListsActsAndConditions(t *testing.T) {
	source, err := os.ReadFile("remedies.go")
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../../../docs/reference/json.md")
	if err != nil {
		t.Fatal(err)
	}
	names := regexp.MustCompile(`\t(?:act|if)\w+ += "(\w+)"`).FindAllSubmatch(source, -1)
	if names == nil {
		t.Fatal("remedies.go declares no acts")
	}
	for _, m := range names {
		if !strings.Contains(string(page), "`"+string(m[1])+"`") {
			t.Errorf("docs/reference/json.md lacks %s", m[1])
		}
	}
}

func TestNodeThatHasMissedItsNewAddressIsMovedWithJoin(t *testing.T) {
	for _, hasMissed := range []bool{false, true} {
		w := healthyNodes()
		electing(w)
		for i := range w {
			groupOf(&w[i]).LastIndex = 50
			if i < 2 || !hasMissed {
				groupOf(&w[i]).LastIndex, groupOf(&w[i]).Members[2].Addr = 51, "new:1"
			}
		}
		var f Finding
		v := NewView(w)
		newAdviser(v, &f).adviseOnAddress(v.find(3))
		flags := f.Remedies[0].Steps[0].Flags
		if flags[1] != "new:1" || slices.Contains(flags, "--join") != hasMissed {
			t.Errorf("has missed it: %t; got %q", hasMissed, f.Next)
		}
	}
}
