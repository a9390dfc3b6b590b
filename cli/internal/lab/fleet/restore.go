package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"
)

// restore saves all machines while the ledger writes, ends the cluster, and restores the backup
// into new nodes. The ledger then continues there.
func (s *site) restore(ctx context.Context) (string, error) {
	file := filepath.Join(s.dir, "all.tar")
	before, began := s.ledger.counts(), time.Now()
	if _, err := output(s.command(ctx, "cluster snapshot save --all "+file)); err != nil {
		return "", err
	}
	saving := time.Since(began)
	if err := s.close(); err != nil {
		return "", err
	}
	after := s.ledger.counts()
	began = time.Now()
	if err := s.restoreNodes(ctx, file); err != nil {
		return "", err
	}
	if _, err := output(s.command(ctx, "machine restore --all "+file)); err != nil {
		return "", err
	}
	figure := seconds(saving) + " and " + seconds(time.Since(began))
	got, err := s.queryAll(ctx, "count")
	if err == nil {
		err = between(got, before, after)
	}
	if err != nil {
		return "", err
	}
	app, err := s.dial(ctx)
	if err != nil {
		return "", err
	}
	s.ledger.client = app
	for i, count := range got {
		s.ledger.accounts[i].count.Store(count)
	}
	if err := s.writeToAll(ctx, signUps); err != nil {
		return "", err
	}
	isDropped, err := app.DropMachine(ctx, nameOf(0)) // its template is restored with it
	if err == nil && !isDropped {
		err = fmt.Errorf("%s was not there to drop", nameOf(0))
	}
	return figure, err
}

// restoreNodes starts a second cluster from the default machine of a backup.
func (s *site) restoreNodes(ctx context.Context, file string) error {
	err := s.place("second")
	for _, n := range s.cluster.Members() {
		args := append([]string{"restore", file}, n.Args[1:]...)
		_, failed := output(exec.CommandContext(ctx, s.program, args...))
		err = errors.Join(err, failed)
	}
	if err != nil {
		return fmt.Errorf("restore the nodes: %w", err)
	}
	return s.launch(ctx)
}
