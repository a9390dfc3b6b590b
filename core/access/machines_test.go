package access

import "testing"

func TestPolicyCountsGrantsForSomeMachines(t *testing.T) {
	p := &Policy{Enabled: true}
	for machine, want := range map[string]bool{"": false, "*": false, "shop": true, "a*": true} {
		p.set("u", &User{Name: "u", Grants: []Grant{{Role: Admin, Machine: machine}}})
		if got := p.HasMachineGrants(); got != want {
			t.Errorf("a grant for %q: got %v, want %v", machine, got, want)
		}
	}
}
