package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

var tarantoolPart = part{
	"<!-- tarantool: begin; written by `make compare-tarantool` -->", "<!-- tarantool: end -->",
}

// shops measures the loads of a shop on Tidelock and on Tarantool.
type shops struct {
	program, dir, docs string
	runs               int
	duration           time.Duration

	rows []ratioRow // one for each of shopLoads
}

// compareTarantool is `compare tarantool`.
func compareTarantool(f *flag.FlagSet, words []string) error {
	s := &shops{rows: make([]ratioRow, len(shopLoads))}
	f.StringVar(&s.program, "program", "tidelock", "absolute path of the program, or its name")
	f.StringVar(&s.dir, "dir", "", "where data go and are removed; a temporary directory")
	f.StringVar(&s.docs, "docs", "", "file whose part between markers is written; none")
	f.IntVar(&s.runs, "runs", 3, "laps of each row")
	f.DurationVar(&s.duration, "duration", 2*time.Second, "of each lap")
	if err := f.Parse(words); err != nil {
		return err
	}
	if s.runs < 1 || s.duration < 4*time.Millisecond {
		return errors.New("-runs must be positive, and -duration at least 4ms")
	}
	out, err := exec.Command("tarantool", "--version").Output()
	if err != nil {
		return fmt.Errorf("run the program of the package tarantool: %w", err)
	}
	version, _, _ := strings.Cut(string(out), "\n")
	began := time.Now()
	for n := range s.runs {
		for _, isOurs := range []bool{n%2 == 0, n%2 != 0} {
			if err := inTemporary(s.dir, func(dir string) error { return s.lap(dir, isOurs) }); err != nil {
				return err
			}
		}
	}
	text := "\n" + ratioTable("Tarantool", s.rows) + fmt.Sprintf(
		"\n%s. %s. Medians of %d laps of %v, in turn, each on new servers.\n",
		measuredIn(time.Since(began), s.dir), version, s.runs, s.duration)
	if _, err := fmt.Print(text); err != nil || s.docs == "" {
		return err
	}
	return tarantoolPart.replace(s.docs, text)
}

// lap runs all loads on a new shop.
func (s *shops) lap(dir string, isOurs bool) error {
	name, open := "Tarantool", openTarantoolShop
	if isOurs {
		name, open = "Tidelock", func(dir string) (*shop, error) {
			return openTidelockShop(s.program, dir)
		}
	}
	one, err := open(filepath.Join(dir, "shop"))
	defer one.Close()
	if err != nil {
		return fmt.Errorf("start %s: %w", name, err)
	}
	for i, l := range shopLoads {
		row := &s.rows[i]
		row.name = l.name
		f := &row.ours
		if !isOurs {
			f = &row.theirs
			if l.request == nil {
				continue
			}
		}
		o, err := one.measure(l, s.duration)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", name, l.name, err)
		}
		f.add(o)
		fmt.Fprintf(os.Stderr, "%-10s %-50s %v\n", name, l.name, o)
	}
	return nil
}
