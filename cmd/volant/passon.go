package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// passedOn are the commands of ansible-core that run no tasks of users and that Volant
// leaves to it.
var passedOn = map[string]bool{"ansible-galaxy": true, "ansible-test": true}

// passOn becomes ansible-core's own command of the name that this program was called by.
func passOn(p *process, args []string) error {
	j, err := configure(p, 0)
	if err != nil {
		return err
	}
	u, err := j.Modules(nil)
	if err != nil {
		return err
	}
	if u == nil {
		return fmt.Errorf("%s is ansible-core's, of which there is none here: `volant setup` installs it", p.name)
	}
	command, environ := u.Core().Command(p.name, args...)
	program, err := exec.LookPath(command[0])
	if err == nil {
		err = unix.Exec(program, command, append(os.Environ(), environ...)) // returns only if it fails
	}
	return errors.Join(fmt.Errorf("%s of the ansible-core in %s does not start", p.name, u.Core().Path), err)
}
