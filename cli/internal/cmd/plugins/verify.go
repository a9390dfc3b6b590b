package plugins

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins"
)

// check is one rule of a contract with its test.
type check struct {
	name, rule string
	run        func() error // errNotApplicable if the rule does not apply to the plugin
}

// plan has the checks of a plugin, and the names of the abilities that it lacks.
type plan struct {
	checks      []check
	notProvided []string
}

// errNotApplicable is returned by a check that does not apply to the plugin.
var errNotApplicable = errors.New("does not apply")

// result is the result of a check.
type result string

const (
	pass    result = "PASS"
	fail    result = "FAIL"
	skipped result = "skipped" // "not checked" in text
)

// verdict and report are the output in JSON.
type verdict struct {
	Check  string `json:"check"`
	Rule   string `json:"rule"`
	Result result `json:"result"`
	Reason string `json:"reason,omitempty"`
}

type report struct {
	Kind    string         `json:"kind"`
	Name    string         `json:"name"`
	Grade   string         `json:"grade"`
	Results map[result]int `json:"results"`
	Checks  []verdict      `json:"checks"`

	NotProvided []string `json:"not_provided,omitempty"`
}

func (o Options) verify() *cli.Command {
	return &cli.Command{
		Name: "verify", Usage: "check that a plugin obeys its contract", ArgsUsage: "NAME",
		Description: "Runs the conformance suite for the kind of the plugin, with crashes and disk\n" +
			"faults, and prints PASS or FAIL for each rule of the contract, or \"not checked\" with\n" +
			"the reason if the check has exercised nothing. The grade is A if all checks pass, B if\n" +
			"some rules are not checked, and F if one fails; the exit code is then 5. Beside the\n" +
			"grade are the optional abilities that the plugin does not provide. The checks run in\n" +
			"this process, on 127.0.0.1 and in temporary directories. Set small limits so that a\n" +
			"store reaches them often.\n\n" +
			"  tidelock plugins verify tcp\n" +
			"  tidelock plugins verify store.memory\n" +
			"  tidelock plugins verify wal --option segment=4KiB\n" +
			"  tidelock plugins verify crypto\n" +
			"  tidelock plugins verify lua --option script=bank.lua --calls bank.jsonl",
		Flags: append(flags(),
			&cli.StringSliceFlag{Name: "option", Usage: "`OPTION=VALUE` of the plugin, repeatable"},
			&cli.StringFlag{Name: "calls", Usage: "`FILE` of calls for a machine, one per line, as for " +
				"tidelock run; by default, calls of a key-value machine"}),
		Action: func(c *cli.Context) error {
			o, err := o.read(c)
			if err != nil {
				return err
			}
			p, err := o.find(c)
			if err != nil {
				return err
			}
			options, err := pairs(c.StringSlice("option"))
			if err == nil {
				err = plugins.Validate(p.Kind, p.Name, options)
			}
			if err != nil {
				return err
			}
			return o.runChecks(p, subject{p.Name, options, c.String("calls"), p.Version})
		},
	}
}

// subject is a plugin that is opened by name.
type subject struct {
	name    string
	options map[string]string
	calls   string
	version int // of a library
}

// runChecks runs all checks for the kind of the plugin, and prints the report.
func (o Options) runChecks(p plugins.Plugin, s subject) error {
	suite, ok := map[plugins.Kind]func(subject) (plan, error){
		plugins.Transport: transportChecks, plugins.Store: storeChecks, plugins.Machine: machineChecks,
		plugins.Library: libraryChecks,
	}[p.Kind]
	if !ok {
		return exit.Usagef("verify: there are no checks for an %s; package transport/api/apitest has "+
			"a suite for tests", p.Kind)
	}
	todo, err := suite(s)
	if err != nil {
		return err
	}
	r := report{Kind: string(p.Kind), Name: nameOf(p), Grade: "A", Results: map[result]int{}}
	r.NotProvided = todo.notProvided
	progress := o.Out
	if o.JSON {
		progress = io.Discard
	}
	for _, c := range todo.checks {
		v := c.verdict()
		r.Checks = append(r.Checks, v)
		r.Results[v.Result]++
		if err := v.print(progress); err != nil {
			return err
		}
	}
	switch {
	case r.Results[fail] > 0:
		r.Grade = "F"
	case r.Results[skipped] > 0:
		r.Grade = "B"
	}
	if o.JSON {
		err = connect.PrintJSON(o.Out, r)
	} else {
		_, err = fmt.Fprintln(o.Out, r.summary())
	}
	if err == nil && r.Grade == "F" {
		err = exit.Reported(exit.Mark(errors.New("the plugin violates its contract"), exit.ErrUnhealthy))
	}
	return err
}

func (r report) summary() string {
	text := fmt.Sprintf("%s %s: grade %s: %d passed, %d failed, %d not checked",
		r.Kind, r.Name, r.Grade, r.Results[pass], r.Results[fail], r.Results[skipped])
	if len(r.NotProvided) > 0 {
		text += "; not provided: " + strings.Join(r.NotProvided, ", ")
	}
	return text
}

func (c check) verdict() verdict {
	v := verdict{Check: c.name, Rule: c.rule, Result: pass}
	if err := c.recovered(); errors.Is(err, errNotApplicable) {
		v.Result, v.Reason = skipped, err.Error()
	} else if err != nil {
		v.Result, v.Reason = fail, err.Error()
	}
	return v
}

// recovered runs the check. It returns a panic of the plugin as an error.
func (c check) recovered() (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	return c.run()
}

// print prints a verdict as text, with the reason below if the check did not pass.
func (v verdict) print(w io.Writer) error {
	head := fmt.Sprintf("%-8s%s", v.Result, v.Check)
	if v.Result == skipped {
		head = "not checked " + v.Check
	}
	_, err := fmt.Fprintf(w, "%-29s %s\n", head, v.Rule)
	if err == nil && v.Reason != "" {
		_, err = fmt.Fprintf(w, "        %s\n", quote.Lines(v.Reason))
	}
	return err
}

// pairs parses the values of --option.
func pairs(list []string) (map[string]string, error) {
	options := map[string]string{}
	for _, text := range list {
		name, value, found := strings.Cut(text, "=")
		if !found || name == "" {
			return nil, exit.Usagef("--option must be OPTION=VALUE, got %q", text)
		}
		options[name] = value
	}
	return options, nil
}
