package testcluster

import (
	"fmt"
	"io"
	"text/tabwriter"
)

// Verdicts are the results of a test.
type Verdicts []verdict

// verdict is a passed or failed check with its reason.
type verdict struct {
	name, text string
	passed     bool
}

// Pass adds a passed check.
func (v *Verdicts) Pass(name, format string, args ...any) {
	*v = append(*v, verdict{name, fmt.Sprintf(format, args...), true})
}

// Fail adds a failed check if err is not nil, and reports whether it is not.
func (v *Verdicts) Fail(name string, err error) bool {
	if err != nil {
		*v = append(*v, verdict{name, err.Error(), false})
	}
	return err != nil
}

// Judge calls Fail, and Pass if there is no error.
func (v *Verdicts) Judge(name string, err error, format string, args ...any) {
	if !v.Fail(name, err) {
		v.Pass(name, format, args...)
	}
}

// Print prints all verdicts, and reports whether there are any and all are passed.
func (v Verdicts) Print(out io.Writer) bool {
	table, passed := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0), len(v) > 0
	for _, one := range v {
		word := "PASS"
		if !one.passed {
			word, passed = "FAIL", false
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", word, one.name, one.text)
	}
	return table.Flush() == nil && passed
}
