package language

import (
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

const (
	printSteps    = 300     // whether or not a printer is set
	oldPrintSteps = 10      // without lua.Rules.PricedPrint
	maxExamined   = 1 << 10 // slots of tables for one line, including those of removed keys
	maxPrinted    = 1 << 10 // bytes of a line
	maxPrintDepth = 4       // tables within each other
)

// print is the global function. Only some nodes format its arguments, so that must neither charge
// nor call the script, nor fail.
func (s *interpreter) print(f *lua.Frame, args []lua.Value) []lua.Value {
	f.Charge(oldPrintSteps, 0)
	if s.Rules.PricedPrint {
		f.Charge(printSteps-oldPrintSteps, 0)
	}
	if !s.isHeard() {
		if s.Counter != nil {
			s.Counter.Drop()
		}
		return nil
	}
	s.examined = 0
	line := make([]byte, 0, 256)
	for i := 0; i < len(args) && len(line) <= maxPrinted; i++ {
		if i > 0 {
			line = append(line, ' ')
		}
		line = s.appendPrinted(line, args[i], 0)
	}
	if len(line) > maxPrinted {
		line = append(line[:maxPrinted-3], "..."...)
	}
	s.output(script.Output{Place: strings.TrimSuffix(f.Where(), ":"), Text: string(line)})
	return nil
}

// isHeard reports whether the next output is wanted. Conversions in steps and loading have none.
func (s *interpreter) isHeard() bool {
	return s.Printer != nil && s.function != "" && s.Printer.Accepts(s.Entry == nil)
}

func (s *interpreter) output(o script.Output) {
	o.Function = strings.Clone(s.function)
	if s.Entry != nil {
		o.Entry = s.Entry.Position
	}
	switch s.Printer.Print(o); {
	case s.Counter == nil:
	case o.Place == "":
		s.Counter.Trace(o.Traceback)
	default:
		s.Counter.Print(o.Place, o.Text)
	}
}

// trace reports the traceback of a failure that is not the script's own.
func (s *interpreter) trace(f *core.Failure) {
	if s.evaluated != nil { // its user gets the failure itself
		return
	}
	if (f.Code == script.Error || f.Code == script.Limit) && s.Wait == nil && s.isHeard() {
		s.output(script.Output{Text: f.Message, Traceback: s.vm.Traceback()})
	}
}

// appendPrinted appends a value, until the line is longer than maxPrinted.
func (s *interpreter) appendPrinted(dst []byte, v lua.Value, depth int) []byte {
	switch t := v.Table(); {
	case v.IsString() && depth == 0:
		return append(dst, script.Clip(v.Text(), maxPrinted+1)...)
	case v.IsString():
		return strconv.AppendQuote(dst, script.Clip(v.Text(), maxPrinted))
	case v == s.null:
		return append(dst, "json.null"...)
	case t != nil && depth == maxPrintDepth:
		return append(dst, "{...}"...)
	case t != nil:
		return s.appendPrintedTable(dst, t, depth+1)
	}
	return append(dst, literal(v)...)
}

func (s *interpreter) appendPrintedTable(dst []byte, t *lua.Table, depth int) []byte {
	dst = append(dst, '{')
	n := 0
	for i := 0; i < t.Places() && len(dst) <= maxPrinted; i++ {
		k, v := t.Place(i)
		if s.examined++; v.IsNil() && s.examined <= maxExamined {
			continue
		}
		if n++; n > 1 {
			dst = append(dst, ", "...)
		}
		if s.examined > maxExamined {
			return append(dst, "...}"...)
		}
		switch {
		case k.IsNumber() && k.Float() == float64(n):
		case k.IsString() && script.IsName(k.Text()):
			dst = append(append(dst, k.Text()...), " = "...)
		default:
			dst = append(s.appendPrinted(append(dst, '['), k, depth), "] = "...)
		}
		dst = s.appendPrinted(dst, v, depth)
	}
	return append(dst, '}')
}
