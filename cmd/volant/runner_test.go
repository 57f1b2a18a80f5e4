package main

import (
	"volant/bootstrap"
)

func testApp() *app {
	return &app{
		Commands: map[string]*command{"playbook": playbookCommand, "adhoc": adhocCommand},
		Release:  "devel",
		Agents:   func() bootstrap.Binaries { return bootstrap.FromDir(".", "", "devel") },
	}
}
