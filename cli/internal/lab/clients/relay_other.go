//go:build !linux

package main

import (
	"errors"
	"time"
)

var errNoRelay = errors.New("delayed connections need Linux")

type relay struct{}

func startRelay(time.Duration) (*relay, error) { return nil, errNoRelay }

func raisePriority() error { return errNoRelay }

func (*relay) frontAt(string, string) (string, error) { return "", errNoRelay }
func (*relay) setDelay(time.Duration)                 {}
func (*relay) takeHeld() holding                      { return holding{} }
func (*relay) close() error                           { return errNoRelay }
