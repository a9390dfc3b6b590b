package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// keptDir is the directory of the site that stays after a run that has passed.
	keptDir = "profiles"
	// profileShare is the fraction of a part that a CPU profile lasts: 30 s in a full run.
	profileShare = 30
	maxProfile   = 30 * time.Second
)

// hostFiles have the counters of the kernel: for the page cache, the disks, and waits for either.
var hostFiles = []string{
	"/proc/meminfo", "/proc/vmstat", "/proc/diskstats",
	"/proc/pressure/cpu", "/proc/pressure/io", "/proc/pressure/memory",
}

// profile keeps what is needed to find out afterwards why a figure has grown. Each call fills a
// directory with the next number.
func (s *soak) profile(ctx context.Context) error {
	s.profiles++
	dir := filepath.Join(keptDir, fmt.Sprint(s.profiles))
	if err := os.Mkdir(filepath.Join(s.dir, dir), 0o700); err != nil {
		return err
	}
	if err := s.load.ask(ctx, "beginProfile", nil); err != nil {
		return err
	}
	length := min(max(s.period/profileShare, time.Second), maxProfile).Truncate(time.Second)
	out, err := s.output(ctx, "tidelock diag %s/diag.tar.gz --profile %v", dir, length)
	if err == nil && strings.Contains(out, "missing") {
		err = fmt.Errorf("diag lacks files: %s", out)
	}
	if err := errors.Join(err, s.load.ask(ctx, "endProfile", nil)); err != nil {
		return err
	}
	return errors.Join(s.sh(ctx, "mv load.cpuprofile %s", dir),
		os.WriteFile(filepath.Join(s.dir, dir, "kernel.txt"), s.kernelCounters(), 0o600))
}

// kernelCounters returns hostFiles and the counters of each node, each after a line with its name.
func (s *soak) kernelCounters() (text []byte) {
	add := func(title, path string) {
		data, err := os.ReadFile(path)
		if err != nil { // kernels differ in what they count
			data = fmt.Appendln(nil, err)
		}
		text = fmt.Appendf(text, "== %s%s\n%s", title, path, data)
	}
	for _, path := range hostFiles {
		add("", path)
	}
	for i, p := range s.places {
		title, proc := fmt.Sprintf("node %d: ", p.ID), fmt.Sprintf("/proc/%d/", s.meter.pid(i))
		for _, name := range []string{"stat", "status", "io"} {
			add(title, proc+name)
		}
		groups, _ := os.ReadFile(proc + "cgroup") // add reports that the process is missing
		add(title, memoryStat(string(groups)))
	}
	return text
}

// memoryStat returns the path of a container's memory.stat, given its /proc/PID/cgroup. The page
// cache counts towards the limit of the container.
func memoryStat(groups string) (path string) {
	for line := range strings.Lines(groups) {
		line = strings.TrimSpace(line)
		if _, group, ok := strings.Cut(line, ":memory:"); ok { // version 1
			return filepath.Join("/sys/fs/cgroup/memory", group, "memory.stat")
		}
		if group, ok := strings.CutPrefix(line, "0::"); ok {
			path = filepath.Join("/sys/fs/cgroup", group, "memory.stat")
		}
	}
	return path
}
