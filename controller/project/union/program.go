package union

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// programs are the modules of ansible-core's commands that Volant leaves to it.
var programs = map[string]string{
	"ansible-config":   "ansible.cli.config",
	"ansible-doc":      "ansible.cli.doc",
	"ansible-galaxy":   "ansible.cli.galaxy",
	"ansible-playbook": "ansible.cli.playbook",
	"ansible-test":     "ansible_test._util.target.cli.ansible_test_cli_stub",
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

// UTF8Locale returns a locale that is installed and that ansible-core's programs accept.
func UTF8Locale() string {
	if runtime.GOOS == "darwin" {
		return "en_US.UTF-8"
	}
	return "C.UTF-8"
}

// Command is the command line of one of ansible-core's own programs, and what its environment
// needs beside the user's.
func (c *Core) Command(name string, args ...string) (command, environ []string) {
	python := c.Python
	if python == "" {
		search := append([]string{filepath.Dir(c.Path)}, filepath.SplitList(os.Getenv("PYTHONPATH"))...)
		python = "python3"
		environ = []string{"PYTHONPATH=" + strings.Join(search, string(filepath.ListSeparator))}
	}
	// Without the path of a Python, script would name a file in the working directory.
	script := filepath.Join(filepath.Dir(python), name)
	if c.Python != "" && scriptPython(script) != "" {
		return append([]string{python, script}, args...), environ
	}
	// The programs of a user's own packages are elsewhere, and some have none.
	start := WithoutWorkingDirectory + fmt.Sprintf("sys.argv[0] = %q; from %s import main; sys.exit(main())", name, programs[name])
	return append([]string{python, "-c", start}, args...), environ
}
