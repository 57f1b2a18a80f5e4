package playbookcmd

import (
	"volant/bootstrap"
	"volant/controller/cli"
)

func testApp() *cli.App {
	return &cli.App{
		Commands: map[string]*cli.Command{"playbook": PlaybookCommand, "adhoc": AdhocCommand},
		Release:  "devel",
		Agents:   func() bootstrap.Binaries { return bootstrap.FromDir(".", "", "devel") },
	}
}
