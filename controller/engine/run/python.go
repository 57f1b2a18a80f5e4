package run

import "volant/controller/project/union"

// playbookPython returns ansible_playbook_python, which also runs the modules of the implicit
// localhost. It is the Python that has the user's libraries: that of their ansible-core or lock.
// The private copy of `volant setup` lacks them, so python3 on PATH takes its place.
func playbookPython(p *Project) string {
	core := currentCore(p)
	if core == nil || core.Private(p.coreDirs()) {
		return p.python()
	}
	if python := core.Executable(); python != "" {
		return python
	}
	return p.python()
}

// standInPython returns python3 on PATH and the Python of the private copy, if the first takes the
// place of the second in playbookPython.
func (p *Project) standInPython() (standIn, core string) {
	if c := currentCore(p); c != nil && c.Private(p.coreDirs()) {
		return p.python(), c.Executable()
	}
	return "", ""
}

// currentCore returns the project's ansible-core, or nil if there is none.
func currentCore(p *Project) *union.Core {
	if modules := p.modules.Load(); modules != nil {
		return modules.Core()
	}
	if p.noCore.Load() { // a search that fails has started Python
		return nil
	}

	core, _ := p.Core() // Modules reports the error
	return core
}
