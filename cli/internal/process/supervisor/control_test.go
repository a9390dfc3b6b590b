package supervisor

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func TestOperationsNeedTheSecretAndTheLock(t *testing.T) {
	dir := t.TempDir()
	plan := strings.NewReader(fmt.Sprintf(`{"Dir":%q}`, dir))
	s, ctx, err := Open(t.Context(), plan, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	var at contact
	if err := Load(contactPath(dir), &at); err != nil {
		t.Fatal(err)
	}
	if _, err := (contact{Port: at.Port}).send(ctx, down, 0); err == nil || ctx.Err() != nil {
		t.Errorf("without the secret: got %v, and the context has %v", err, ctx.Err())
	}
	if _, err := Do(t.Context(), dir, down, 0); err != nil || ctx.Err() == nil {
		t.Errorf("with it: got %v, and the context has %v", err, ctx.Err())
	}
	if err := errors.Join(s.Close(), Save(contactPath(dir), at)); err != nil {
		t.Fatal(err)
	}
	if _, err := Do(t.Context(), dir, Look, 0); !errors.Is(err, ErrNotRunning) {
		t.Errorf("with the file of a supervisor that has ended: got %v", err)
	}
}
