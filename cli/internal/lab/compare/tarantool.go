package main

import (
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

const tarantoolPart testcluster.Section = "tarantool"

// shops measures the loads of a shop on Tidelock and on Tarantool.
type shops struct {
	schedule
	program, dir, docs string
	storedRows         int // for the figures of memory

	rows []ratioRow // one for each of shopLoads
}

// compareTarantool is `compare tarantool`.
func compareTarantool(f *flag.FlagSet, words []string) error {
	s := &shops{schedule: schedule{pairs: 5, warmUp: defaultWarmUp, duration: time.Second}}
	s.addFlags(f)
	f.StringVar(&s.program, "program", "tidelock", "absolute path of the program, or its name")
	f.StringVar(&s.dir, "dir", "", "where data go and are removed; a temporary directory")
	f.StringVar(&s.docs, "docs", "", "file whose part between markers is written; none")
	f.IntVar(&s.storedRows, "rows", 1_000_000, "number of rows whose memory is measured")
	if err := f.Parse(words); err != nil {
		return err
	}
	if s.storedRows < 1 {
		return errors.New("-rows must be positive")
	}
	if err := s.check(); err != nil {
		return err
	}
	return s.run()
}

func (s *shops) run() error {
	out, err := exec.Command("tarantool", "--version").Output()
	if err != nil {
		return fmt.Errorf("run the program of the package tarantool: %w", err)
	}
	version, _, _ := strings.Cut(string(out), "\n")
	if err := inTemporary(s.dir, s.measureLoads); err != nil {
		return err
	}
	memory, err := s.measureMemory()
	if err != nil {
		return err
	}
	text := fmt.Sprintf("\n%s\n%s\n%s. %s. %v.\n", ratioTable("Tarantool", s.rows), memory,
		measuredIn(s.dir), version, s.schedule)
	if _, err := fmt.Print(text); err != nil || s.docs == "" {
		return err
	}
	return tarantoolPart.Replace(s.docs, text)
}

// measureLoads runs all loads on one shop of each kind.
func (s *shops) measureLoads(dir string) error {
	ours, err := openTidelockShop(s.program, filepath.Join(dir, "ours"))
	defer ours.Close()
	if err != nil {
		return fmt.Errorf("start Tidelock: %w", err)
	}
	theirs, err := openTarantoolShop(filepath.Join(dir, "theirs"))
	defer theirs.Close()
	if err != nil {
		return fmt.Errorf("start Tarantool: %w", err)
	}
	if err := errors.Join(ours.stock(), theirs.stock()); err != nil {
		return err
	}
	for _, l := range shopLoads {
		row, own, other := ratioRow{name: l.name}, ours.runner(l), theirs.runner(l)
		if l.request == nil {
			own, other = repeated(own), nil
		}
		if err := s.measure(&row, own, other); err != nil {
			return err
		}
		s.rows = append(s.rows, row)
	}
	return nil
}

// measureMemory returns the table of the memory.
func (s *shops) measureMemory() (string, error) {
	var ours filled
	var theirs float64
	err := errors.Join(inTemporary(s.dir, func(dir string) (err error) {
		ours, err = fillNode(s.program, dir, s.storedRows, false)
		return err
	}), inTemporary(s.dir, func(dir string) (err error) {
		theirs, err = fillTarantool(dir, s.storedRows)
		return err
	}))
	return fmt.Sprintf("| memory | Tidelock | Tarantool | ratio |\n|---|---|---|---|\n"+
		"| resident bytes a row, with %s rows | %.0f | %.0f | %.2f |\n",
		thousands(float64(s.storedRows)), ours.bytes, theirs, ours.bytes/theirs), err
}
