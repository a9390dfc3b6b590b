package capacity

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestThresholdIsExactForAnyLimit(t *testing.T) {
	for _, limit := range []int64{0, 1, 999, 1 << 30, 1<<30 + 7, MaxMemoryBytes} {
		if Growth.Of(limit) != limit*2/3 || burst.Of(limit) != limit*17/20 {
			t.Errorf("%d: got %d and %d", limit, Growth.Of(limit), burst.Of(limit))
		}
	}
	if got := usualPace.Of(MaxDiskBytes); got != 2*MaxDiskBytes {
		t.Errorf("got %d, want twice the largest disk", got)
	}
}

func TestRowsOfTheTableAscendAndHaveReasons(t *testing.T) {
	files, info := token.NewFileSet(), &types.Info{Defs: map[*ast.Ident]types.Object{}}
	file, err := parser.ParseFile(files, "thresholds.go", nil, parser.ParseComments)
	if err == nil {
		_, err = new(types.Config).Check("capacity", files, []*ast.File{file}, info)
	}
	if err != nil {
		t.Fatal(err)
	}
	rows := 0
	for _, decl := range file.Decls {
		block, ok := decl.(*ast.GenDecl)
		if !ok || !strings.HasPrefix(block.Doc.Text(), "Fractions") {
			continue
		}
		last := constant.MakeInt64(0)
		for _, spec := range block.Specs {
			row := spec.(*ast.ValueSpec)
			name, value := row.Names[0].Name, info.Defs[row.Names[0]].(*types.Const).Val()
			if constant.Compare(value, token.LSS, last) || !strings.HasPrefix(row.Doc.Text(), name+" ") {
				t.Errorf("%s is less than the row before it, or has no reason", name)
			}
			last, rows = value, rows+1
		}
	}
	if rows == 0 {
		t.Error("the table has no rows")
	}
}

func TestOnlyTheTableHasFractionsOfALimit(t *testing.T) {
	const limit = `(?:[Ll]imit|LimitBytes|Reserve|\b(?:d|disk)\.Size)\b`
	fraction := regexp.MustCompile(limit + ` ?[*/] ?\d|\d ?\* ?[\w.]*` + limit)
	for _, dir := range []string{".", "../space", "../../groups/placement"} {
		names, _ := filepath.Glob(dir + "/*.go")
		if len(names) == 0 {
			t.Errorf("%s has no source", dir)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if found := fraction.Find(text); found != nil && !strings.HasSuffix(name, "_test.go") {
				t.Errorf("%s has %q, want a row of thresholds.go", name, found)
			}
		}
	}
}

// Package diagnose cannot import the table; see also warnings_test.go.
func TestDiagnoseKnowsTheFloorOfSnapshots(t *testing.T) {
	text, err := os.ReadFile("../../../../../transport/api/diagnose/space.go")
	if err != nil {
		t.Fatal(err)
	}
	small, large := Disk{Reserve: 8 * mib}, Disk{Reserve: maxDefaultReserve}
	for _, want := range []string{
		fmt.Sprintf("min(d.ReserveBytes/%d, maxSnapshotFloor)", small.Reserve/small.snapshotFloor(0)),
		fmt.Sprintf("maxSnapshotFloor = %d << 20", large.snapshotFloor(0)>>20),
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("diagnose lacks %q", want)
		}
	}
}
