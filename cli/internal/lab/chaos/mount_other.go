//go:build !linux

package main

import (
	"context"
	"errors"
)

var errNoDisks = errors.New("small disks need Linux")

func inNamespace(context.Context) (hasRun, passed bool, err error) {
	return true, false, errNoDisks
}

func mountDisk(string, int) error { return errNoDisks }

func unmountDisk(string) error { return errNoDisks }
