package librarytest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// rounds is the number of repetitions of a call; a map of two keys has its rarer order in 1 of 8.
const rounds = 24

func checkExamples(s Subject, calls []call) error {
	if len(s.Library.Functions) == 0 {
		return errors.New("the library has no functions")
	}
	for _, name := range slices.Sorted(maps.Keys(s.Library.Functions)) {
		if !slices.ContainsFunc(calls[:len(s.Library.Examples)], func(c call) bool {
			if c.name != name {
				return false
			}
			o := c.run()
			return o.err == "" && o.panic == ""
		}) {
			return fmt.Errorf("no example of %s succeeds", name)
		}
	}
	return nil
}

func checkFrozen(s Subject, _ []call) error {
	hash, err := scripting.HashLibrary(s.Library)
	switch {
	case err != nil:
		return err
	case s.Hash == "":
		return fmt.Errorf("%w: before its release, set Hash to %q", ErrNotApplicable, hash)
	case hash != s.Hash:
		return fmt.Errorf("the hash is %s, want %s; register a change as a new version", hash, s.Hash)
	}
	return nil
}

func checkAnyArguments(_ Subject, calls []call) error {
	for _, c := range calls {
		if err := c.run().check(); err != nil {
			return fmt.Errorf("%v: %w", c, err)
		}
	}
	return nil
}

// check returns what is wrong with an outcome by itself.
func (o outcome) check() error {
	switch {
	case o.panic != "":
		return errors.New(o.panic)
	case o.steps < 1:
		return fmt.Errorf("the price is %d, want at least 1", o.steps)
	}
	for r := value.NewReader([]byte(o.results)); r.More(); {
		if err := r.Skip(); err != nil {
			return fmt.Errorf("the results: %w", err)
		}
	}
	return nil
}

func checkReadOnly(_ Subject, calls []call) error {
	const held = "held"
	for _, c := range calls {
		args, dst := slices.Clone(c.args), append(make([]byte, 0, 1<<10), held...)
		o := c.runOn(dst, args)
		switch {
		case !bytes.Equal(args, c.args):
			return fmt.Errorf("%v changes its arguments", c)
		case string(dst) != held || o.results != "" && !strings.HasPrefix(o.results, held):
			return fmt.Errorf("%v does not append to dst", c)
		}
	}
	return nil
}

func outcomes(calls []call) []outcome {
	all := make([]outcome, len(calls))
	for i, c := range calls {
		all[i] = c.run()
	}
	return all
}

// repeat makes the calls again, last to first, and compares their outcomes.
func repeat(calls []call, want []outcome) error {
	for i, c := range slices.Backward(calls) {
		if got := c.run(); got != want[i] {
			return fmt.Errorf("%v gives %v, but gave %v before", c, got, want[i])
		}
	}
	return nil
}

func checkRepeatable(s Subject, calls []call) error {
	want := outcomes(calls)
	for round := range rounds {
		if round == 2 { // the examples are enough
			calls = calls[:len(s.Library.Examples)]
		}
		if err := repeat(calls, want); err != nil {
			return err
		}
	}
	return nil
}
