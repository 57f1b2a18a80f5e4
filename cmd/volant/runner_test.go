package main

import (
	"volant/bootstrap"
)

func testApp() *App {
	return &App{
		Commands: map[string]*Command{"playbook": PlaybookCommand, "adhoc": AdhocCommand},
		Release:  "devel",
		Agents:   func() bootstrap.Binaries { return bootstrap.FromDir(".", "", "devel") },
	}
}
