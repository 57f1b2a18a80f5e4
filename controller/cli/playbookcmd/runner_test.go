package playbookcmd

import (
	"errors"
	"os"
	"testing"

	"volant/bootstrap"
	"volant/controller/cli"
)

func testApp() *cli.App {
	return &cli.App{
		Commands: map[string]*cli.Command{"playbook": Command, "adhoc": AdhocCommand, "plan": PlanCommand, "apply": ApplyCommand},
		Release:  "devel",
		Agents:   func() bootstrap.Binaries { return bootstrap.FromDir(".", "", "devel") },
	}
}

func TestMain(m *testing.M) {
	// ansible-core, which tests start with this environment, reads and writes below HOME.
	home, err := os.MkdirTemp("", "volant-home-")
	if err := errors.Join(err, os.Setenv("HOME", home)); err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(home) }()
	m.Run()
}
