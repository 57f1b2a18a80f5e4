package cli

import (
	"errors"
	"fmt"

	"volant/controller/project/config"
	"volant/controller/project/union"
	"volant/wire"
)

// PrintVersion implements volant version. Scripts parse its first line. Of the settings, only a
// wrong core_behavior is an error.
func PrintVersion(p *Process) error {
	const setting = "VOLANT_CORE_BEHAVIOR"
	s := newProject(p)
	s.Config = config.Salvage(config.Source{Getenv: p.Getenv, Dir: p.Dir, Home: p.Home})
	_ = s.applyLock() // it only warns
	s.SelectBehavior()
	b := s.Config.Behavior
	_, _ = fmt.Fprintf(p.Stdout, "volant %s (protocol %d, follows ansible-core %s)\n", p.App.Release, wire.Version, b.Release())
	chosen := s.Config.String(setting)
	switch {
	case chosen == "":
		_, err := Configure(p, 0)
		return err
	case chosen != b.String():
		chosen += ", which is " + b.String()
	}
	_, _ = fmt.Fprintf(p.Stdout, "core_behavior: %s (%s)\n", chosen, s.Config.Lookup(setting).Origin)
	installed := "not installed"
	if core, err := s.Core(); err == nil {
		installed = fmt.Sprintf("%s (%s)", core.Version, core.Path)
	} else if !errors.As(err, new(*union.MissingError)) {
		installed = err.Error()
	}
	_, _ = fmt.Fprintf(p.Stdout, "ansible-core: %s\n", installed)
	return nil
}
