package prompt

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/term"

	"github.com/tidelock-raft/tidelock/core/quote"
)

// The keys that this package handles or sends.
const (
	keyInterrupt = 3  // Ctrl-C
	keyEnd       = 5  // Ctrl-E
	keyErase     = 21 // Ctrl-U
)

// maxTypedAhead is the number of bytes that are read while a command runs.
const maxTypedAhead = 4096

// terminal is a Prompt with a line editor.
type terminal struct {
	*term.Terminal
	in, out   *os.File
	saved     *term.State
	completer Completer
	cancel    atomic.Pointer[context.CancelFunc] // cancels the running command; nil: none is running
}

func openTerminal(in, out *os.File, complete Completer) (Prompt, error) {
	saved, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return nil, fmt.Errorf("set up the terminal: %w", err)
	}
	typed := make(keys, maxTypedAhead)
	t := &terminal{in: in, out: out, saved: saved, completer: complete}
	t.Terminal = term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{typed, out}, "")
	t.AutoCompleteCallback = t.complete
	go t.readKeys(typed) // ends with the input, or with the process
	return t, nil
}

// readKeys passes keys to the editor. Ctrl-C cancels the running command or erases the line; the
// editor would take it for the end of the input.
func (t *terminal) readKeys(typed keys) {
	defer close(typed)
	for in := bufio.NewReader(t.in); ; {
		key, err := in.ReadByte()
		switch cancel := t.cancel.Load(); {
		case err != nil:
			return
		case key != keyInterrupt:
			typed <- key
		case cancel != nil:
			(*cancel)()
		default:
			typed <- keyEnd
			typed <- keyErase
		}
	}
}

// keys is the input of the editor.
type keys chan byte

func (k keys) Read(p []byte) (n int, err error) {
	for ; n < len(p) && (n == 0 || len(k) > 0); n++ {
		key, ok := <-k
		if !ok {
			return n, io.EOF
		}
		p[n] = key
	}
	return n, nil
}

func (t *terminal) ReadLine(text string) (string, error) {
	if width, height, err := term.GetSize(int(t.out.Fd())); err == nil && width > 0 {
		if err := t.SetSize(width, height); err != nil {
			return "", err
		}
	}
	t.SetPrompt(text)
	line, err := t.Terminal.ReadLine()
	if err != nil {
		fmt.Fprint(t.out, "\r\n")
	}
	return line, err
}

func (t *terminal) Interruptible(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	t.cancel.Store(&cancel)
	return ctx, func() {
		t.cancel.Store(nil)
		cancel()
	}
}

func (*terminal) IsTerminal() bool { return true }
func (t *terminal) Close() error   { return term.Restore(int(t.in.Fd()), t.saved) }

// complete handles Tab. It extends the word before the cursor as far as all candidates agree, and
// lists them if there are several.
func (t *terminal) complete(line string, at int, key rune) (string, int, bool) {
	if key != '\t' {
		return "", 0, false
	}
	start := strings.LastIndex(line[:at], " ") + 1
	word := line[start:at]
	list, hint := t.completer(strings.Fields(line[:start]))
	list = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(list))), func(c string) bool {
		return !strings.HasPrefix(c, word)
	})
	switch {
	case len(list) == 1:
		word = list[0] + " "
	case len(list) > 1:
		for word = list[0]; !strings.HasPrefix(list[len(list)-1], word); {
			word = strings.ToValidUTF8(word[:len(word)-1], "")
		}
		fmt.Fprintln(t, quote.Terminal(strings.Join(list, "  ")))
	case hint != "":
		fmt.Fprintln(t, quote.Lines(hint))
	}
	return line[:start] + word + line[at:], start + len(word), true
}
