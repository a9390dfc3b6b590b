package rules

import (
	"strings"
	"testing"
	"time"
)

func TestClusterBackupRuleRejects(t *testing.T) {
	second := func(n int64) time.Time { return time.Unix(n, 0) }
	first, next := Record{Number: 1, ID: "a"}, Record{Number: 2, ID: "b"}
	for want, spoil := range map[string]func(*ClusterRestore){
		"":                    func(*ClusterRestore) {},
		"lacks machine m":     func(r *ClusterRestore) { delete(r.Found, "m") },
		"machine m lacks":     func(r *ClusterRestore) { r.Found["m"] = MachineState{Replicas: 3} },
		"has 1 replicas":      func(r *ClusterRestore) { r.Found["m"] = MachineState{Replicas: 1} },
		"the dropped machine": func(r *ClusterRestore) { r.Found["gone"] = MachineState{} },
		"the users are":       func(r *ClusterRestore) { r.UsersAfter = "none" },
		"the size limit 9":    func(r *ClusterRestore) { r.Found["m"] = MachineState{MaxSize: 9} },
		"a second restore":    func(r *ClusterRestore) { r.Again = r.Found },
	} {
		h := FleetHistory{
			Lives: []*Life{
				{Name: "m", Replicas: 3, Writes: []Written{{second(1), first}}},
				{Name: "gone", Drop: Span{second(1), second(2)}},
			},
			Restore: &ClusterRestore{
				From:  ClusterBackup{Span: Span{second(3), second(4)}, Fresh: second(3)},
				Found: map[string]MachineState{"m": {3, []Record{first}, 0}},
				Again: map[string]MachineState{"m": {3, []Record{first, next}, 0}},
			},
		}
		spoil(h.Restore)
		got := strings.Join(h.Check().Violations, "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
