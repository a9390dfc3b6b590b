package guard

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// provisioner adds the user backend, who creates the machines t-* like t-granted.
func (f *fleet) provisioner() *core.Credentials {
	f.want(root, changeOf(access.Change{Op: access.AddUser, User: "backend", Grants: []access.Grant{
		{Role: access.Provision, Machine: "t-*", Like: "t-granted"},
	}}), "ok")
	return &core.Credentials{Certificate: "backend"}
}

func TestClaimOpensNoTemplate(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.turnOn()
		who := identity{
			account: &access.User{Grants: []access.Grant{
				{Role: access.Write, Machine: "t-{org}"},
			}},
			claims: "{}", naming: access.Claims{"org": {"7", "granted", "used"}},
		}
		put := func(machine string) core.Action {
			return core.Action{Kind: access.Command, Name: "put", Machine: machine}
		}
		wantOpen := func(want string) {
			t.Helper()
			who.templates = f.guard.templatesOf(f.guard.policy())
			var open []string
			for _, machine := range []string{"t-7", "t-granted", "t-used"} {
				if who.may(put(machine)) {
					open = append(open, machine)
				}
			}
			if got := strings.Join(open, " "); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			if f.guard.templatesOf(f.guard.policy()) != who.templates {
				t.Error("the templates are collected again without a change")
			}
		}
		wantOpen("t-7 t-granted t-used")
		f.provisioner()
		wantOpen("t-7 t-used")
		d := &directory.Directory{Groups: []*directory.Group{{Name: "t-7", Like: "t-used"}}}
		f.guard.config.Directory = func() *directory.Directory { return d }
		wantOpen("t-7 t-used") // the copy of a tenant's script does not lock that tenant out
		if got := who.refusal(put("t-granted")).Message; !strings.Contains(got, "it is a template") {
			t.Errorf("got the refusal %q", got)
		}
		who.account = &access.User{Grants: []access.Grant{{Role: access.Read, Machine: "t-granted"}}}
		if !who.may(core.Action{Kind: access.Query, Name: "get", Machine: "t-granted"}) {
			t.Error("a grant that names the template does not apply")
		}
	})
}

func TestRefusedDropNamesItsReason(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.turnOn()
		backend := f.provisioner()
		for _, v := range []directory.Verb{directory.List, directory.Deprovision} {
			f.want(backend, verb(directory.Request{Verb: v, Name: "t-granted"}), "forbidden: user backend "+
				"may not create or drop the machine t-granted, which is a template of that user")
		}
		f.want(backend, verb(directory.Request{Verb: directory.List, Name: "shop"}),
			"forbidden: user backend may not read the status, nor create or drop the machine shop")
	})
}
