package rules

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
)

// SignUpsSays is the rule of docs/operate/tenants.md and docs/clients/http.md about sign-ups.
const SignUpsSays = "A sign-up ends once its machine takes commands. Of all its callers, one " +
	"learns that it has created the machine, also when it asks again. The machine has the script, " +
	"replicas and size limit of its template, and none of its data."

// TenantScript is the script of the template for SignUps.
const TenantScript = `local names = state.map("names")
return { name = "tenant", version = 1,
  commands = { enter = function(name) names:set(name, true) end },
  queries = { names = function()
    local all = {}
    for i, row in ipairs(names:range()) do all[i] = row[1] end
    return table.concat(all, " ")
  end } }`

// signUpCallers is the number of clients that ask for the same machine at once.
const signUpCallers = 3

// SignUps is a backend that creates a machine for each tenant. One goroutine uses it.
type SignUps struct {
	*Workload
	template string
	judge    *Judge
	tenants  []*Tenant
}

// Tenant is a machine that was asked for.
type Tenant struct {
	Name    string
	created [signUpCallers]*bool // what each caller was told; nil: nothing yet
}

// NewSignUps returns the backend of a cluster without faults, and gives the template some data. The
// judge gets the rule SignUpsSays.
func NewSignUps(c Config, t Truth, template string, j *Judge) (*SignUps, error) {
	s := &SignUps{Workload: newWorkload(c, t), template: template, judge: j}
	return s, insist(func() error { return errorOf(s.enter(s.anywhere(), template)) })
}

// Begin has all callers ask once for a new machine. It returns an error unless one has succeeded.
func (s *SignUps) Begin() (*Tenant, error) {
	t := &Tenant{Name: fmt.Sprint("tenant-", len(s.tenants)+1)}
	s.tenants = append(s.tenants, t)
	return t, s.Repeat(t)
}

// Repeat is Begin for a machine that was asked for before.
func (s *SignUps) Repeat(t *Tenant) error {
	if errs := s.askAll(t); !slices.Contains(errs, nil) {
		return errors.Join(errs...)
	}
	return nil
}

// End repeats the requests for a machine in a cluster without faults, until all have succeeded.
func (s *SignUps) End(t *Tenant) error {
	if err := insist(func() error { return errors.Join(s.askAll(t)...) }); err != nil {
		return err
	}
	creators := 0
	for _, isCreated := range t.created {
		if *isCreated {
			creators++
		}
	}
	s.judge.Holds("creators", creators == 1, "%d callers have created %s", creators, t.Name)
	return insist(func() error { return errorOf(s.enter(s.anywhere(), t.Name)) })
}

// Finish checks that each machine has only its own data.
func (s *SignUps) Finish() {
	for _, t := range s.tenants {
		var reply Reply
		err := insist(func() error {
			r := Request{Function: "names", IsQuery: true, Token: s.config.Users.App}
			reply = s.Send(context.Background(), HTTP, s.anywhere(), t.Name, r)
			return errorOf(reply)
		})
		s.judge.Holds("data", err == nil && reply.Text == t.Name, "machine %s has %q, want its name",
			t.Name, reply.Text)
	}
}

func (s *SignUps) anywhere() Node { return s.newCaller(s.seeds).anywhere() }

// askAll has all callers ask at once, and returns their errors. One that succeeds writes at once.
func (s *SignUps) askAll(t *Tenant) []error {
	errs := make([]error, signUpCallers)
	var asking sync.WaitGroup
	for i := range errs {
		at := s.anywhere()
		asking.Go(func() { // ends with the timeouts of the requests
			var isCreated bool
			if isCreated, errs[i] = s.put(at, t.Name, fmt.Sprint(t.Name, "-", i)); errs[i] != nil {
				return
			}
			if was := t.created[i]; was != nil {
				s.judge.Holds("repetitions", *was == isCreated, "the creation of %s at %v answers %v to "+
					"the key that got %v", t.Name, at, isCreated, *was)
			}
			t.created[i] = &isCreated
			reply := s.enter(at, t.Name)
			s.judge.Holds("first commands", reply.Outcome != Refused,
				"%v has signed %s up, and then refuses a command: %s", at, t.Name, reply.Text)
		})
	}
	asking.Wait()
	return errs
}

// put asks for a machine, and reports whether the request with this key has created it.
func (s *SignUps) put(at Node, name, key string) (isCreated bool, _ error) {
	l := s.openHTTP(at.API)
	defer l.close()
	ctx, cancel := context.WithTimeout(context.Background(), callTime+graceTime+s.config.Slack)
	defer cancel()
	response, err := l.send(ctx, http.MethodPut, rootOf(name), fmt.Sprintf(`{"like":%q}`, s.template),
		Request{Token: s.config.Users.App, Key: key}.headers())
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return false, err
	}
	status := response.StatusCode
	failure := fmt.Errorf("the creation of %s at %v: %d %s", name, at, status, text)
	if status >= http.StatusInternalServerError {
		return false, failure
	}
	var answer struct{ Created bool }
	isValid := json.Unmarshal(text, &answer) == nil &&
		(status == http.StatusCreated && answer.Created || status == http.StatusOK && !answer.Created)
	s.judge.Holds("answers", isValid, "%v", failure)
	if !isValid {
		return false, failure
	}
	return answer.Created, nil
}

// enter writes the name of a machine into that machine.
func (s *SignUps) enter(at Node, machine string) Reply {
	r := Request{Function: "enter", Args: []string{quoted(machine)}, Token: s.config.Users.App}
	return s.Send(context.Background(), HTTP, at, machine, r)
}

// errorOf returns an error unless a reply is Done.
func errorOf(r Reply) error {
	if r.Outcome != Done {
		return fmt.Errorf("%s: %s", r.Outcome, r.Text)
	}
	return nil
}
