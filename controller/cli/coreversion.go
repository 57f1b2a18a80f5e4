package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/config"
	"volant/controller/project/union"
	"volant/internal/py/value"
)

// shadowedCore returns the ansible-core that the command's name would start without the shims. It
// returns nil if there is none, or if Volant was called by its own name.
func (p *Session) shadowedCore() *union.Core {
	if !p.AsCore {
		return nil
	}
	core, err := p.UsersCore()
	if err != nil {
		core, _ = p.Core() // a run reports this error
	}
	return core
}

// banner is what --version prints. Under the names of ansible-core's commands it has the installed
// version, because ansible-lint and Molecule refuse one that differs from their Python package's.
func (p *Session) banner() string {
	version, location := p.Config.Behavior.Release(), "None"
	if core := p.shadowedCore(); core != nil {
		version, location = core.Version, core.Path
	}
	self, _ := os.Executable()

	lines := []string{
		fmt.Sprintf("%s [core %s]", strings.TrimPrefix(p.Name, "volant "), version),
		"config file = " + cmp.Or(p.Config.File, "None"),
		"configured module search path = " + value.Repr(value.Strings(p.Config.Strings("DEFAULT_MODULE_PATH")...)),
	}
	if p.AsCore {
		lines = append(lines, "ansible python module location = "+location)
	}
	lines = append(lines,
		"ansible collection location = "+strings.Join(p.Config.Strings("COLLECTIONS_PATHS"), ":"),
		"executable location = "+self,
		"volant version = "+p.Release,
		"core behavior = "+p.Config.Behavior.String(),
	)
	return strings.Join(lines, "\n  ")
}

// PassOnSyntaxCheck replaces the process of `ansible-playbook --syntax-check` with ansible-core's
// program if Volant does not reproduce the messages of the version in the banner. ansible-lint
// parses them in the form of that version. Otherwise it returns nil.
func (p *Process) PassOnSyntaxCheck(ctx context.Context, args []string) error {
	if p.ownName() || p.Gave("--on") {
		return nil
	}
	s := newProject(p)
	s.Config = config.Salvage(config.Source{Getenv: p.Getenv, Dir: p.Dir, Home: p.Home})
	if err := s.applyLock(); err != nil {
		return nil //nolint:nilerr // Configure reports it
	}
	s.SelectBehavior()

	core := s.shadowedCore()
	if s.Lock != "" {
		core, _ = s.Core() // the locked collections may need the locked version
	}
	if core == nil {
		return nil
	}
	behavior := s.Config.Behavior
	if !behavior.Newer(core.Version) && !behavior.Older(core.Version) && !compat.Predates(core.Version) {
		return nil
	}
	program := &CoreProgram{name: "ansible-playbook", session: s, core: core}
	return program.Exec(ctx, args...)
}
