package log

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// each calls f with some entries.
func each(entries iter.Seq2[*core.Entry, error], f func(e *core.Entry) error) error {
	for e, err := range entries {
		if err == nil {
			err = f(e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// row is an entry in JSON.
type row struct {
	Index     core.Index `json:"index"`
	Term      core.Term  `json:"term"`
	Time      string     `json:"time"`
	Kind      string     `json:"kind"`
	Committed bool       `json:"committed"` // known to be committed
	Client    uint64     `json:"client,string,omitempty"`
	Sequence  uint64     `json:"sequence,omitempty"` // the command's number in the client's session
	User      string     `json:"user,omitempty"`
	Command   string     `json:"command,omitempty"` // for programs; its form is stable
	Words     string     `json:"words,omitempty"`   // for people; empty: Command will do
	Bytes     int        `json:"bytes"`

	request []byte // the command for the machine; nil: the entry has none
	about   string // without a request, what the entry is
}

// text returns the command for people.
func (r *row) text() string { return cmp.Or(r.Words, r.Command) }

func (r *row) setRequest(request []byte) {
	r.Command, r.request = describe(request), request
	if words := wordsOf(request); words != r.Command {
		r.Words = words
	}
}

// known formats whether an entry is known to be committed.
func known(committed bool) string {
	if committed {
		return "yes"
	}
	return "unknown"
}

// client formats the user and the number of the session.
func (r *row) client() string {
	switch {
	case r.Client == 0:
		return cmp.Or(r.User, "-")
	case r.User != "":
		return fmt.Sprintf("%s/%d", r.User, r.Client)
	}
	return fmt.Sprint(r.Client)
}

func rowOf(e *core.Entry, commit core.Index) row {
	bytes := len(e.Data)
	inner, _ := session.CutBound(*e)
	e = &inner
	r := row{
		Index: e.Index, Term: e.Term, Time: time.Unix(0, e.Time).UTC().Format(time.RFC3339Nano),
		Kind: e.Kind.String(), Committed: e.Index <= commit, Bytes: bytes,
	}
	if s, content, ok := new(access.Policy).DecodeStamp(e.Data); ok && e.Kind == core.EntrySession {
		r.User, e = s.User, &core.Entry{Kind: core.EntrySession, Data: content}
		switch s.Content {
		case access.OfCommand:
			e.Kind = core.EntryCommand
		case access.OfChange, access.OfNothing:
			r.Command, r.about = "("+quote.Terminal(s.Note)+")", "action for the audit trail: "+s.Note
			if s.Content == access.OfChange {
				r.about = "change of access control: " + s.Note
			}
			return r
		case access.OfDirectory:
			r.Command = describeChange(content)
			r.about = "change to the cluster's " + strings.Trim(r.Command, "()")
			return r
		case access.OfSizeLimit:
			r.Command = "(set the size limit) " + quote.Terminal(string(content))
			r.about = "change of the machine's size limit: " + string(content)
			return r
		case access.OfCommands:
			r.Command = "(enable commands) " + shorten(string(content))
			r.about = "list of the commands that the machine may run: " + string(content)
			return r
		case access.OfFloor:
			r.Command = "(follow a change of access)"
			r.about = "notice that users or their permissions have changed in the machine default"
			return r
		}
	}
	r.readContent(e)
	return r
}

// readContent reads an entry that has lost its bound and its stamp.
func (r *row) readContent(e *core.Entry) {
	switch e.Kind {
	case core.EntryNoop:
		r.about = "empty entry, such as the first of a new leader"
	case core.EntryCommand:
		r.setRequest(e.Data)
	case core.EntrySession:
		h, command, err := session.Decode(e.Data)
		switch r.Client, r.Sequence = h.Session, h.Sequence; {
		case err != nil:
			r.Command = err.Error()
		case h.Op == session.OpOpen:
			r.Client, r.Command = 0, "(open a session)"
			r.about = "start of a client's session, which keeps its commands from running twice"
		case h.Op == session.OpClose:
			r.Command, r.about = "(close the session)", "end of a client's session"
		default:
			r.setRequest(command)
		}
	case core.EntryMembership:
		members, _, err := core.DecodeMembership(e.Data)
		r.Command = members.String()
		if err != nil {
			r.Command = err.Error()
		}
		r.about = "list of the members: " + r.Command
	}
}

// describeChange formats a change of the directory, without its script.
func describeChange(data []byte) string {
	var c directory.Change
	if err := json.Unmarshal(data, &c); err != nil {
		return shorten(string(data))
	}
	text := "(machines: " + shorten(string(c.Op))
	if c.New != nil {
		text, c.Group, c.Replicas = text+" "+shorten(c.New.Name), c.New.ID, c.New.Replicas
	}
	if c.Group != 0 {
		text += fmt.Sprint(" group=", c.Group)
	}
	if c.Node != 0 {
		text += fmt.Sprint(" node=", c.Node)
	}
	if len(c.Replicas) > 0 {
		text += fmt.Sprint(" replicas=", c.Replicas)
	}
	return text + ")"
}

// maxShown is the number of bytes that are printed of an argument.
const maxShown = 60

// describe formats a command: a call of a script as on a command line, anything else as bytes.
func describe(data []byte) string {
	data = reserved.CallIn(data)
	if c, err := byname.Decode(data); err == nil {
		words := []string{shorten(c.Function)}
		for _, a := range c.Arguments {
			value, _ := scripting.DecodeValue(a.Value) // one that is not valid is shown as nil
			words = append(words, shorten(a.Name)+"="+shorten(connect.Text(value)))
		}
		return strings.Join(words, " ")
	}
	if text, ok := describeRoute(data); ok {
		return reserved.Route + " " + text
	}
	if value, err := scripting.DecodeValue(data); err == nil {
		if call, ok := value.([]any); ok && len(call) > 0 {
			words := make([]string, len(call))
			for i := range call {
				words[i] = shorten(connect.Text(call[i]))
			}
			if at := reserved.SeedAt(words[0]); at > 0 && at < len(words) {
				words[at] = "(secret)"
			}
			return strings.Join(words, " ")
		}
	}
	return shorten(string(data))
}

// routeCall is a call of reserved.Route.
type routeCall struct {
	Name, Pattern, Webhook, Table, Delivery any
	Request                                 struct {
		Body any `msgpack:"body"`
	}
}

// describeRoute formats the arguments of a call if it is reserved.Route. It leaves out the path,
// the query and the body, which may have secrets such as a link that cannot be guessed.
func describeRoute(data []byte) (text string, ok bool) {
	if !reserved.IsRoute(data) {
		return "", false
	}
	c, err := govalue.Decode[routeCall](data)
	if err != nil {
		return "", false
	}
	text = shorten(connect.Text(c.Pattern))
	if c.Webhook != "" {
		text += " webhook=" + shorten(connect.Text(c.Webhook))
		text += " id=" + shorten(connect.Text(c.Delivery))
	}
	body, _ := c.Request.Body.(string)
	return fmt.Sprintf("%s (a body of %d bytes)", text, len(body)), true
}

func shorten(s string) string {
	shown := s[:min(len(s), maxShown)]
	if shown == "" || quote.Terminal(shown) != shown {
		shown = fmt.Sprintf("%q", shown)
	}
	if len(s) > maxShown {
		shown += fmt.Sprintf("… (%d bytes)", len(s))
	}
	return shown
}

// tableRows is the number of rows that are buffered to align their columns.
const tableRows = 1000

func show(ctx context.Context, o Options, log *source.Log) (err error) {
	lo, hi, err := chooseEntries(ctx, o, log)
	if err != nil {
		return err
	}
	n := namer{ctx: ctx, options: o, log: log}
	defer n.close()
	defer func() {
		if errors.Is(err, moment.ErrTrimmed) && n.rows > 0 { // source.Retry would print them again
			err = exit.Usagef("%v", err)
		}
	}()
	read := func(e *core.Entry) row {
		r := rowOf(e, log.Committed)
		n.name(e, &r)
		return r
	}
	entries := log.Entries(ctx, lo, hi)
	if o.JSON {
		return each(entries, func(e *core.Entry) error { return connect.PrintJSON(o.Out, read(e)) })
	}
	table := tabwriter.NewWriter(o.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "INDEX\tTERM\tTIME\tKIND\tCOMMITTED\tCLIENT\tCOMMAND")
	err = each(entries, func(e *core.Entry) error {
		r := read(e)
		_, err := quote.Fprintf(table, "%d\t%d\t%s\t%s\t%s\t%s\t%s\n", r.Index, r.Term, r.Time, r.Kind,
			known(r.Committed), r.client(), r.text())
		if (e.Index-lo+1)%tableRows == 0 {
			err = errors.Join(err, table.Flush())
		}
		return err
	})
	if errors.Is(err, moment.ErrTrimmed) && n.rows == 0 {
		return err // without the heading
	}
	return errors.Join(err, table.Flush())
}
