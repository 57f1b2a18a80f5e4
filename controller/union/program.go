package union

import (
	"fmt"
	"path/filepath"
)

// programs are the modules of ansible-core's commands that Volant leaves to it.
var programs = map[string]string{
	"ansible-galaxy": "ansible.cli.galaxy",
	"ansible-test":   "ansible_test._util.target.cli.ansible_test_cli_stub",
}

// WithoutWorkingDirectory starts Python code that is passed with -c or on standard input. Unlike a
// script, such code would import modules from the working directory. Python 3.10 has no -P.
const WithoutWorkingDirectory = "import sys; sys.path[:] = filter(None, sys.path); "

// CoreOfProgram returns the ansible-core that a program such as ansible-playbook belongs to.
func CoreOfProgram(program string) (*Core, error) {
	if c := coreOfShim(program, "", program); c != nil {
		return c, nil
	}
	if python := scriptPython(program); python != "" {
		if c := coreOfPython(python, program); c != nil {
			return c, nil
		}
	}
	if c := askWrapper(program, program); c != nil {
		return c, nil
	}
	return nil, fmt.Errorf("%s is not a program of ansible-core", program)
}

// Command is the command line of ansible-core's own ansible-galaxy or ansible-test, and what
// its environment needs beside the user's.
func (c *Core) Command(name string, args ...string) (command, environ []string) {
	python := c.Python
	if python == "" {
		python, environ = "python3", []string{"PYTHONPATH=" + filepath.Dir(c.Path)}
	}
	script := filepath.Join(filepath.Dir(python), name)
	if scriptPython(script) != "" {
		return append([]string{python, script}, args...), environ
	}
	// The programs of a user's own packages are elsewhere, and some have none.
	start := WithoutWorkingDirectory + fmt.Sprintf("sys.argv[0] = %q; from %s import main; sys.exit(main())", name, programs[name])
	return append([]string{python, "-c", start}, args...), environ
}
