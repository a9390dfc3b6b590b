package rules

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
)

// maxFleetWrites is more than a machine of a Fleet gets.
const maxFleetWrites = 10_000

// FleetHistory is what a Fleet has seen.
type FleetHistory struct {
	Start   time.Time
	Lives   []*Life // in the order of their creation
	Saves   []ClusterBackup
	Restore *ClusterRestore // nil: there was none
	Errors  []TimedError
}

// Life is a machine from its creation to its drop.
type Life struct {
	Name     string
	Replicas int // zero for the default machine
	MaxSize  int64
	Created  time.Time // when that was acknowledged
	Drop     Span      // zero: it has not begun, or was not acknowledged
	Writes   []Written // ascending
}

// Written is an acknowledged write.
type Written struct {
	At time.Time
	Record
}

// MachineState is a machine in a backup or in a cluster.
type MachineState struct {
	Replicas int
	Records  []Record // only of the machines of a Fleet
	MaxSize  int64    // only in a cluster
}

// ClusterBackup is a backup of all machines that was reported as good. It has the machines that
// existed throughout its Span.
type ClusterBackup struct {
	Span
	Fresh    time.Time // it has the writes that were acknowledged before
	File     string
	Machines map[string]MachineState // nil for scheduled backups
}

// ClusterRestore is a restore after the loss of all disks.
type ClusterRestore struct {
	From  ClusterBackup
	At    time.Time
	Found map[string]MachineState
	// Again was read after one more write to each machine, and a repetition of the restore.
	Again                   map[string]MachineState
	UsersBefore, UsersAfter string
}

// newest returns the last machine that had a name.
func (h *FleetHistory) newest(name string) (last *Life) {
	for _, life := range h.Lives {
		if life.Name == name {
			last = life
		}
	}
	return last
}

// Check compares the history with the rule.
func (h *FleetHistory) Check() Verdict {
	v := Verdict{
		Rule: "cluster backups", Judged: map[string]int{}, start: h.Start,
		Says: "A backup of the cluster has every machine, and one restore brings them all back.",
	}
	for _, m := range h.Errors {
		v.fail(m.At, "%v", m.Err)
	}
	for _, b := range h.Saves {
		h.checkMachines(&v, "saved", b, b.Machines)
	}
	if h.Restore != nil {
		h.checkRestore(&v, h.Restore)
	}
	return v
}

func (h *FleetHistory) checkRestore(v *Verdict, r *ClusterRestore) {
	h.checkMachines(v, "restored", r.From, r.Found)
	for _, name := range slices.Sorted(maps.Keys(r.Found)) {
		if life, got := h.newest(name), r.Found[name].MaxSize; life != nil {
			v.judge("size limits", got == life.MaxSize, r.At,
				"machine %s is restored with the size limit %d, want %d", name, got, life.MaxSize)
		}
	}
	v.judge("lists of users", r.UsersAfter == r.UsersBefore, r.At, "the users are %s, want %s",
		r.UsersAfter, r.UsersBefore)
	for _, name := range slices.Sorted(maps.Keys(r.From.Machines)) {
		found, exists := r.Found[name]
		v.judge("machines of the file", exists, r.At, "machine %s is not restored", name)
		got, want := found.Records, r.From.Machines[name].Records
		v.judge("states equal to their files", slices.Equal(got, want), r.At,
			"machine %s has %d writes that differ from the %d of its backup", name, len(got), len(want))
	}
	for _, name := range slices.Sorted(maps.Keys(r.Found)) {
		if h.newest(name) == nil {
			continue
		}
		got, want := len(r.Again[name].Records), len(r.Found[name].Records)+1
		v.judge("repeated restores", got == want, r.At,
			"machine %s has %d writes after a second restore, want %d", name, got, want)
	}
}

// checkMachines compares the machines in a backup, or those restored from it, with their lives.
func (h *FleetHistory) checkMachines(
	v *Verdict, kind string, b ClusterBackup, found map[string]MachineState,
) {
	of := kind + " " + filepath.Base(b.File)
	for _, life := range h.Lives {
		got, exists := found[life.Name]
		switch drop := life.Drop; {
		case !drop.End.IsZero() && drop.End.Before(b.Begin):
			v.judge("dropped machines", !exists || h.newest(life.Name) != life, b.End,
				"%s has the dropped machine %s", of, life.Name)
		case life.Created.After(b.Begin) || !drop.Begin.IsZero() && !drop.Begin.After(b.End):
		case !exists:
			v.fail(b.End, "%s lacks machine %s", of, life.Name)
		default:
			v.judge(kind+" machines", got.Replicas == life.Replicas, b.End,
				"%s: machine %s has %d replicas, want %d", of, life.Name, got.Replicas, life.Replicas)
			for _, w := range life.Writes {
				if w.At.Before(b.Fresh) {
					v.judge(kind+" writes", Contents{Records: got.Records}.has(w.Record), b.End,
						"%s: machine %s lacks %v", of, life.Name, w.Record)
				}
			}
		}
	}
}

func parseRecords(text string) (records []Record) {
	for line := range strings.Lines(text) {
		records = append(records, parseRecord(strings.TrimSuffix(line, "\n")))
	}
	return records
}

// machinesOfFile reads a backup of a cluster as the manual describes it, not with the product's
// reader. It reads the records of the machines that are ledgers.
func machinesOfFile(name string, isLedger func(string) bool) (map[string]MachineState, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var manifest struct {
		Machines []struct {
			Name     string
			Replicas int
		}
	}
	found := map[string]MachineState{}
	for members := tar.NewReader(file); ; {
		header, err := members.Next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		if machine, ok := strings.CutSuffix(path.Base(header.Name), ".snap"); ok && isLedger(machine) {
			found[machine], err = stateOfBackup(members, name+".snap")
		} else if ok {
			found[machine] = MachineState{}
		} else if header.Name == "manifest.json" {
			err = json.NewDecoder(members).Decode(&manifest)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, m := range manifest.Machines {
		if state, ok := found[m.Name]; ok {
			found[m.Name] = MachineState{Replicas: m.Replicas, Records: state.Records}
		}
	}
	return found, nil
}

// stateOfBackup reads the backup of one machine by way of a temporary file.
func stateOfBackup(r io.Reader, temporary string) (state MachineState, _ error) {
	data, err := io.ReadAll(r)
	if err == nil {
		err = os.WriteFile(temporary, data, 0o600)
	}
	if err != nil {
		return state, err
	}
	defer os.Remove(temporary)
	_, err = loadBackup(temporary, func(m *session.Machine) error {
		query, err := scripting.EncodeCall("page", 1, maxFleetWrites)
		if err != nil {
			return err
		}
		result := m.Query(query)
		if result.Failure != nil {
			return result.Failure
		}
		value, err := scripting.DecodeValue(result.Value)
		text, _ := value.(string)
		state.Records = parseRecords(text)
		return err
	})
	return state, err
}
