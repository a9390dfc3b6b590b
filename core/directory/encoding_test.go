package directory

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// golden is an encoded directory in which no field is zero, a part in each line.
const golden = `{"index":9,"floor":8,"access":true,` +
	`"nodes":[{"id":1,"zone":"z","disk":"0000000000000065","down":true,"draining":true}],` +
	`"plan":[{"group":10,"from":1,"to":2,"leader":3}],"planned":4,` +
	`"failures":[{"name":"shop","index":5,"reason":"why"}],"groups":1}` + "\n" +
	`{"id":10,"name":"bank","state":"creating",` +
	`"history":{"history":"0000000000000007","continues":"0000000000000006","from":5},` +
	`"epoch":3,"settled":2,"changed_ns":77,"replicas":[1,2],"leader":2,` +
	`"wanted_replicas":3,"wanted_later":true,"grows":true,"from":[1,3],` +
	`"cancelled":true,"stalled":true,"small":true,"grew_from":[1],"voters_unknown":true,` +
	`"holders":[1,2,3],"removed":[{"node":4,"epoch":2}],` +
	`"seed":{"node":1,"disk":"0000000000000065","history":"0000000000000009","install":"AQI=",` +
	`"max_size":2048,"services":["bank"]},` +
	`"replaces":20,"first":30,"ancestors":["0000000000000006"],` +
	`"lost_keys":40,"like":"template","key":"6b"}`

func encodeLines(d *Directory) []byte { return bytes.Join(slices.Collect(d.Parts()), []byte("\n")) }

func readLines(src []byte) (*Directory, error) {
	return Read(func() (part []byte) {
		part, src, _ = bytes.Cut(src, []byte("\n"))
		return part
	})
}

// checkRoundTrip checks that a restored replica has the directory and the digest of the others.
func checkRoundTrip(t *testing.T, d *Directory) {
	t.Helper()
	got, err := readLines(encodeLines(d))
	if err != nil || !bytes.Equal(Encode(got), Encode(d)) || got.Digest() != d.Digest() {
		t.Fatalf("got %s, %v, want %s with an equal digest", Encode(got), err, Encode(d))
	}
}

func TestGolden(t *testing.T) {
	d, err := readLines([]byte(golden))
	if err != nil {
		t.Fatal(err)
	}
	if got := string(encodeLines(d)); got != golden {
		t.Errorf("got %s, want %s", got, golden)
	}
	for _, v := range []any{*d, d.Nodes[0], d.Plan[0], *d.Groups[0], *d.Groups[0].Seed} {
		for field, value := range reflect.ValueOf(v).Fields() {
			isInNoPart := slices.Contains([]string{"Unrestored", "RestoredTo", "marks"}, field.Name)
			if value.IsZero() && !isInNoPart {
				t.Errorf("%T.%s is zero", v, field.Name)
			}
		}
	}
}

func TestReadRefusesDamage(t *testing.T) {
	for _, src := range []string{
		``, `{"groups":-1}`, `{"groups":32769}`, `{"groups":1}`, `{"other":1}`, `{} {}`,
		"{\"groups\":2}\n{\"id\":3}\n{\"id\":3}",
	} {
		if d, err := readLines([]byte(src)); err == nil {
			t.Errorf("%q: got %s, want an error", src, Encode(d))
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte(golden))
	f.Add(encodeLines(fixture(f)))
	f.Fuzz(func(t *testing.T, src []byte) {
		if d, err := readLines(src); err == nil {
			checkRoundTrip(t, d)
		}
	})
}

// FuzzApply applies a change from each line.
func FuzzApply(f *testing.F) {
	for _, changes := range [][]Change{
		{moveAndBack, placing(10, 1, 1, 2, 4), reportOf(10, 2, 1, 2, 4), deletion(10, 3, 2)},
		{moveAndBack, placing(10, 1, 1, 2, 4), {Op: OpCancel, Node: 1}, reportOf(10, 3, 1, 2, 3)},
		{{Op: OpAdopt, Group: 10, Epoch: 4, Replicas: ids(2, 5)}, {Op: OpForget, Node: 5}},
		{creation(30, "bank", replacing(10)), reportOf(30, 1, 1, 2, 3), {Op: OpDrop, Group: 30}},
		{{Op: OpDown, Node: 1, Down: true}, {Op: OpFail, Group: 20, Reason: "why"}},
	} {
		var src []byte
		for _, c := range changes {
			src = append(append(src, Encode(c)...), '\n')
		}
		f.Add(src)
	}
	first := fixture(f)
	f.Fuzz(func(t *testing.T, src []byte) {
		d := first
		for line := range bytes.Lines(src) {
			was := Encode(d)
			changed, _ := d.Apply(&core.Entry{Position: core.Position{Index: d.Index + 1}, Data: line})
			if !bytes.Equal(Encode(d), was) {
				t.Fatalf("%s has modified its directory", line)
			}
			d = changed
			checkRoundTrip(t, d)
			for _, g := range d.Groups {
				for _, r := range g.Removed {
					if g.State != Dropped && slices.Contains(g.Replicas, r.Node) {
						t.Fatalf("node %d is wanted and has a removal: %s", r.Node, Encode(g))
					}
				}
			}
		}
	})
}

func FuzzDecodeRequest(f *testing.F) {
	f.Add(Encode(Request{Verb: Create, Name: "bank", Replicas: 3, Script: []byte("a")}))
	f.Add([]byte(`{"verb":"drop","name":"default"}`))
	f.Fuzz(func(t *testing.T, src []byte) {
		r, err := DecodeRequest(src)
		if err != nil {
			return
		}
		if again, err := DecodeRequest(Encode(r)); err != nil || !bytes.Equal(Encode(again), Encode(r)) {
			t.Errorf("got %+v, %v, want %+v", again, err, r)
		}
		if r.Verb == Drop && r.Name == core.DefaultMachine {
			t.Error("the default machine can be dropped")
		}
	})
}
