package importer

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/definitions"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// The commands of the key-value machine, which are used without --command.
const (
	defaultCommand  = "put"
	expiringCommand = "put_until" // for rows that expire
)

// enforcedFrom is the first version of the language that checks classes, and members that are null.
const enforcedFrom = 13

// maxCall bounds an encoded call, in bytes. It leaves room in a request for the batch and the user.
const maxCall = 6<<20 - 16<<10

// minExpiry is the least time at which a key of the key-value machine may expire, in milliseconds.
// It is in 1973; as seconds it would be in the year 5138.
const minExpiry = 100_000_000_000

// binder converts rows to calls.
type binder struct {
	usual       *command            // nil: the machine has no defaultCommand
	expiring    *command            // nil: usual also gets the rows that expire
	byMap       map[string]*command // for rows with the field rowfile.Map
	columns     columns
	checksTypes bool
	language    uint32 // of the machine
	noUsual     error  // why usual is nil
	now         time.Time
	expired     int64 // rows for expiring whose time is not after now

	anything, number *valuetype.Type

	warnings []string
	warned   map[string]bool // the subjects of warnings
	asText   []string        // columns whose numbers or booleans are passed as text

	fields, record []field  // of the current row, and of its value
	arguments      [][]byte // the arguments of the current call
	buf            []byte   // holds the converted arguments
}

// command is a command with the types of its parameters.
type command struct {
	core.Function
	types   []*valuetype.Type
	checks  []func(name string, r *value.Reader) error // nil before enforcedFrom
	isOfMap bool                                       // it was chosen by the field rowfile.Map
	passing passing
	claimed int // so many parameters at the end are for the fields of records; see claims

	reader  value.Reader // of checkArgument, which would otherwise allocate one
	fields  []string     // the columns of the last row
	targets []int        // the parameter index for each of fields; -1: it is omitted
}

// newBinder returns a binder for the values of --command.
func newBinder(machine core.Description, commands []string, columns columns) (*binder, error) {
	b := &binder{
		byMap: map[string]*command{}, columns: columns, checksTypes: machine.ChecksTypes,
		anything: valuetype.OrAny("any"), number: valuetype.OrAny("number"), warned: map[string]bool{},
	}
	b.now, b.language = time.Now(), machine.Language
	for _, word := range commands {
		within, name, isOfMap := strings.Cut(word, "=")
		if !isOfMap {
			within, name = "", word
		}
		c, err := findCommand(machine, name)
		switch {
		case err != nil:
			return nil, err
		case isOfMap && b.byMap[within] == nil:
			c.isOfMap, b.byMap[within] = true, c
		case !isOfMap && b.usual == nil:
			b.usual = c
		default:
			return nil, exit.Usagef("--command %s: these rows already have a command", word)
		}
	}
	if b.usual == nil {
		b.usual, b.noUsual = findCommand(machine, defaultCommand)
		if !slices.ContainsFunc(columns.ignored, func(s setting) bool { return isExpires(s.column) }) {
			b.expiring, _ = findCommand(machine, expiringCommand) // earlier versions of kv have none
		}
	}
	if len(b.byMap) == 0 {
		return b, b.noUsual
	}
	return b, nil
}

func findCommand(machine core.Description, name string) (*command, error) {
	f, ok := machine.Find(name, false)
	if !ok {
		var names []string
		for _, f := range machine.Functions {
			if !f.IsQuery {
				names = append(names, f.Name)
			}
		}
		return nil, exit.Usagef("%s has no command %.64q; set --command to one of: %.1000s",
			machine.Name, name, strings.Join(names, ", "))
	}
	c, names := &command{Function: f}, valuetype.NamesOf(machine.Named)
	for i := range f.Parameters {
		c.types = append(c.types, names.OrAny(f.Annotation(i).Type))
		if machine.Language >= enforcedFrom {
			c.checks = append(c.checks, definitions.CheckOf(c.types[i]))
		}
	}
	return c, nil
}

// warn records a warning, unless there is one about the subject.
func (b *binder) warn(subject, format string, args ...any) {
	if !b.warned[subject] {
		b.warned[subject], b.warnings = true, append(b.warnings, fmt.Sprintf(format, args...))
	}
}

// choose sets b.fields to the fields of a row, and returns its command.
func (b *binder) choose(row *rowfile.Row) (*command, error) {
	b.fields = b.fields[:0]
	for _, f := range row.Fields {
		b.fields = append(b.fields, b.columns.apply(f, f.Name))
	}
	return b.commandOf(b.fields)
}

// bind sets b.fields to the fields for a command, to which its targets then belong.
func (b *binder) bind(c *command) (err error) {
	b.fields, err = b.spread(c, b.fields)
	isSame := func(column string, f field) bool { return column == f.column }
	if err == nil && (len(b.fields) == 0 || !slices.EqualFunc(c.fields, b.fields, isSame)) {
		err = c.assign(b.fields)
	}
	if err != nil {
		c.fields = c.fields[:0] // the next row is assigned anew
	}
	return err
}

// appendCall appends the call for a row.
func (b *binder) appendCall(dst []byte, row *rowfile.Row) ([]byte, error) {
	c, err := b.choose(row)
	if err != nil {
		return dst, err
	}
	return b.appendCallOf(dst, c, row)
}

// appendCallOf appends a call of a command with b.fields, which are those of row.
func (b *binder) appendCallOf(dst []byte, c *command, row *rowfile.Row) (_ []byte, err error) {
	if err := b.bind(c); err != nil {
		return dst, err
	}
	b.buf = b.buf[:0]
	b.arguments = append(b.arguments[:0], make([][]byte, slices.Max(c.targets)+1)...)
	for i, f := range b.fields {
		if at := c.targets[i]; at >= 0 {
			if b.arguments[at], err = b.convert(f, b.typeOf(c, at), row); err != nil {
				return dst, fmt.Errorf("%s: %w", f.column, err)
			}
		}
	}
	if err := b.check(c, row.Line); err != nil {
		return dst, err
	}
	if err := b.checkExpiry(c); err != nil {
		return dst, err
	}
	dst = value.AppendString(value.AppendArray(dst, 1+len(b.arguments)), c.Name)
	for _, a := range b.arguments {
		dst = append(dst, jsonvalue.For(b.language, a)...)
		if a == nil {
			dst = value.AppendNil(dst)
		}
	}
	if len(dst) > maxCall {
		return dst, fmt.Errorf("the call has %d bytes, the limit is %d", len(dst), maxCall)
	}
	return dst, nil
}

func (b *binder) commandOf(fields []field) (*command, error) {
	for _, f := range fields {
		if b.expiring != nil && isExpires(f.Name) {
			return b.expiring, nil
		}
		if len(b.byMap) == 0 || !strings.EqualFold(f.Name, rowfile.Map) {
			continue
		}
		if name, _ := rowfile.TextOf(f.Value); b.byMap[string(name)] != nil {
			return b.byMap[string(name)], nil
		}
	}
	return b.usual, b.noUsual
}

func isExpires(field string) bool { return strings.EqualFold(field, rowfile.Expires) }

// typeOf returns the type of a parameter. An argument beyond those with names may have any.
func (b *binder) typeOf(c *command, at int) *valuetype.Type {
	if at < len(c.types) {
		return c.types[at]
	}
	return b.anything
}

// assign chooses the parameters for the fields of a row.
func (c *command) assign(fields []field) error {
	c.fields, c.targets = c.fields[:0], c.targets[:0]
	unnamed := map[string]int{} // fields that are placed by their order
	for i, f := range fields {
		isNamed := func(name string) bool { return strings.EqualFold(name, f.Name) }
		at, name := slices.Index(c.Parameters, f.Name), strings.ToLower(f.Name)
		if f.isInner {
			name = innerPrefix + f.Name
		} else if at < 0 {
			at = slices.IndexFunc(c.Parameters, isNamed)
		}
		_, isTaken := unnamed[name]
		switch {
		case f.isIgnored, at < 0 && name == rowfile.Map && c.isOfMap:
			at = -1
		case isTaken || at >= 0 && slices.Contains(c.targets, at):
			return fmt.Errorf("the row has the field %.64q twice", f.Name)
		case at >= 0:
		case name == rowfile.Owner || name == rowfile.Key || name == rowfile.Value:
			unnamed[name] = i
		case name == rowfile.Map:
			within, _ := rowfile.TextOf(f.Value)
			return fmt.Errorf("the row is nested in another; add --command %.64s=NAME", within)
		case name == rowfile.Expires && c.Name == defaultCommand:
			return fmt.Errorf("%s does not take an expiry time. Version 2 of the key-value machine does: "+
				"run tidelock script push kv, or add --ignore expires", c.Signature())
		default:
			return c.noParameter(f)
		}
		c.fields, c.targets = append(c.fields, f.column), append(c.targets, at)
	}
	if len(fields) == 0 || slices.Max(c.targets) < 0 && len(unnamed) == 0 {
		return errors.New("the row has only fields that are ignored")
	}
	return c.assignUnnamed(fields, unnamed)
}

// assignUnnamed gives the first free parameters to the owner, the key and the value. A missing one
// must not move the others up.
func (c *command) assignUnnamed(fields []field, unnamed map[string]int) error {
	has := func(name string) bool {
		return slices.ContainsFunc(fields, func(f field) bool {
			return !f.isInner && strings.EqualFold(f.Name, name)
		})
	}
	switch {
	case len(unnamed) == 0:
	case c.passing == byFields: // join has checked the places
	case c.isOfMap && !has(rowfile.Owner):
		return errors.New("the row has no field owner")
	case !has(rowfile.Key) && has(rowfile.Value) && len(c.Parameters) > len(c.fields):
		return errors.New("the row has no key")
	}
	at := 0
	for _, name := range []string{rowfile.Owner, rowfile.Key, rowfile.Value} {
		i, ok := unnamed[name]
		if !ok {
			continue
		}
		for slices.Contains(c.targets, at) {
			at++
		}
		if at >= len(c.Parameters) && c.Parameters != nil && !c.IsVariadic {
			return c.noParameter(fields[i])
		}
		c.targets[i] = at
	}
	return nil
}

func (c *command) noParameter(f field) error {
	name := fmt.Sprintf("%.64q", f.column)
	if f.isRenamed {
		name += fmt.Sprintf(", renamed to %.64q", f.Name)
	}
	advice := "The first row of a CSV file must be its header"
	if f.isInner || rowfile.IsExported(f.column) {
		advice = "To load the rows of an export unchanged, give the script a command such as " +
			"function(key, value) rows:set(key, value) end"
	}
	return fmt.Errorf("%s has no parameter for the field %s; name one with --rename, or leave the "+
		"field out with --ignore. %s", c.Signature(), name, advice)
}

// check returns an error if the key or the value is missing, or if the leader would refuse the
// arguments for their types. It would refuse the whole batch, and name no row. It warns of a wrong
// type that the leader would let pass.
func (b *binder) check(c *command, line int) error {
	for i, name := range c.Parameters {
		var argument []byte
		if i < len(b.arguments) {
			argument = b.arguments[i]
		}
		isRequired := (name == rowfile.Key || name == rowfile.Value) &&
			!strings.HasSuffix(c.Annotation(i).Type, "?")
		if argument == nil && isRequired {
			return fmt.Errorf("the row has no %s", name)
		}
		if !b.checksTypes && (c.Annotation(i).Type == "" || isNumberForText(argument, c.types[i])) {
			continue
		}
		if err := c.checkArgument(i, argument); err != nil && b.checksTypes {
			return err
		} else if err != nil {
			b.warn(c.Name+" "+name, "line %d: %v. The script does not check types, so such rows are "+
				"imported as they are; correct the file, or convert text with --type FIELD=number", line, err)
		}
	}
	return nil
}

// checkArgument returns an error unless an encoded argument, which may be missing, has its type.
func (c *command) checkArgument(i int, argument []byte) error {
	if c.checks == nil {
		r := value.NewReader(jsonvalue.Plain(argument))
		return c.types[i].Check(c.Parameters[i], &r)
	}
	c.reader = value.NewReader(argument)
	return c.checks[i](c.Parameters[i], &c.reader)
}

// checkExpiry counts a call of expiringCommand that deletes its key. It returns an error for a
// time that is probably in seconds.
func (b *binder) checkExpiry(c *command) error {
	at := slices.IndexFunc(c.Parameters, isExpires)
	if c != b.expiring || at < 0 || at >= len(b.arguments) {
		return nil
	}
	r := value.NewReader(b.arguments[at])
	switch t, err := r.Next(); {
	case err != nil || t.Kind != value.Number: // the machine refuses it
	case t.Number < minExpiry:
		return fmt.Errorf("expires: %.0f milliseconds since 1970 is no later than 1973, and would "+
			"delete the key; give milliseconds, or a time such as 2030-01-31T12:00:00Z", t.Number)
	case t.Number <= float64(b.now.UnixMilli()):
		b.expired++
	}
	return nil
}

// isNumberForText reports whether an argument is a number, and its type admits any string. Scripts
// such as kv declare their keys so, and also store integers as keys.
func isNumberForText(argument []byte, t *valuetype.Type) bool {
	r := value.NewReader(argument)
	token, err := r.Next()
	return err == nil && token.Kind == value.Number && t.Accepts(value.AppendString(nil, ""))
}
