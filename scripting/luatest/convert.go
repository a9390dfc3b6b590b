package luatest

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"path"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// ConvertOwnRows tries the functions of convert on all rows of a machine that runs the script src,
// as the push of a next version with these functions would. It changes no row, but afterwards the
// machine accepts a push of the same version.
func (r *Reach) ConvertOwnRows(m *scripting.Machine, src scripting.Source) error {
	if !r.HasConvert() || !r.isIn(m) {
		return nil
	}
	running, _ := m.Running()
	m.AllowSameVersion()
	if err := r.tryRows(m, src, running.Language); err != nil {
		return fmt.Errorf("convert must accept the rows that its own version writes: %w", err)
	}
	return nil
}

// tryRows tries the functions of convert of src on all rows, as tidelock script push does.
func (r *Reach) tryRows(m *scripting.Machine, src scripting.Source, language uint32) error {
	src.Name = path.Base(src.Name) // its length is limited
	for cursor, more := "", true; more; {
		data, err := scripting.EncodeTrial(src, language, cursor)
		if err != nil {
			return err
		}
		page, err := queryAs[trialPage](m, data)
		if err != nil {
			return err
		}
		if more = page.Next != nil; more {
			cursor = *page.Next
		}
	}
	if sha256.Sum256(src.Text) != r.hash {
		return nil
	}
	data, _ := scripting.EncodeCall(reserved.Collections) // it has no arguments
	collections, err := queryAs[[]collectionSize](m, data)
	for _, c := range collections {
		if c.Rows > 0 {
			r.note("convert." + c.Name)
		}
	}
	return err
}

// trialPage is a part of the answer to the query of scripting.EncodeTrial.
type trialPage struct {
	Next *string `msgpack:"next"` // the cursor; nil after the last page
}

// collectionSize is a part of an element of the answer to reserved.Collections.
type collectionSize struct {
	Name string `msgpack:"name"`
	Rows int64  `msgpack:"rows"`
}

// queryAs returns the decoded answer to a reserved query, or its failure.
func queryAs[T any](m *scripting.Machine, query []byte) (answer T, _ error) {
	result := m.Query(query)
	if result.Failure != nil {
		return answer, result.Failure
	}
	return govalue.Decode[T](result.Value)
}

// preparePush tries the conversions of a script on all rows, and returns the command that pushes
// it. fire applies an entry that fires timers.
func (w *world) preparePush(src scripting.Source, fire func() error) ([]byte, error) {
	for w.machine.IsFreeing() && w.machine.IsWorking() { // or these rows would be tried too
		if err := fire(); err != nil {
			return nil, err
		}
	}
	language := cmp.Or(w.file.language, scripting.NewestLanguage)
	if err := w.file.Reach.tryRows(w.machine, src, language); err != nil {
		return nil, err
	}
	running, _ := w.machine.Running()
	src.Name = path.Base(src.Name)
	data, err := scripting.EncodePushIn(src, running.Hash, language)
	return scripting.WithSeed(data, testSeed()), err
}
