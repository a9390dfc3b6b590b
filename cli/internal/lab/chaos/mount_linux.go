package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// namespaceVariable is set in the process that has its own mounts.
const namespaceVariable = "CHAOS_HAS_NAMESPACE"

// inNamespace runs this command again in a mount namespace of its own, unless it is in one. It
// reports whether it has, and whether that run has passed.
func inNamespace(ctx context.Context) (hasRun, passed bool, err error) {
	if os.Getenv(namespaceVariable) != "" {
		return false, false, nil
	}
	command := exec.CommandContext(ctx, "/proc/self/exe", os.Args[1:]...)
	command.Env = append(os.Environ(), namespaceVariable+"=1")
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	command.Cancel = func() error { return command.Process.Signal(syscall.SIGTERM) }
	command.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	err = command.Run()
	if _, hasFailed := errors.AsType[*exec.ExitError](err); hasFailed { // it has said why
		return true, false, nil
	} else if err != nil {
		return true, false, fmt.Errorf("small disks need a user namespace: %w", err)
	}
	return true, true, nil
}

// mountDisk makes a directory an empty disk in memory.
func mountDisk(dir string, bytes int) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprint("size=", bytes)); err != nil {
		return fmt.Errorf("mount a disk at %s: %w", dir, err)
	}
	return nil
}

func unmountDisk(dir string) error { return syscall.Unmount(dir, syscall.MNT_DETACH) }
