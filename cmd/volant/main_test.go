package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"volant/controller/cli"
	"volant/controller/cli/setupcmd"
)

// TestMain lets the test binary be volant for what starts it as that.
func TestMain(m *testing.M) {
	name := filepath.Base(os.Args[0])
	if name == "volant" || cli.Aliases[name] != "" || setupcmd.PassedOn[name] || len(os.Args) > 1 && commands[os.Args[1]] != nil {
		os.Exit(start(os.Args))
	}
	// ansible-core, which tests start with this environment, reads and writes below HOME.
	home, err := os.MkdirTemp("", "volant-home-")
	if err := errors.Join(err, os.Setenv("HOME", home)); err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(home) }()
	m.Run()
}
