package setupcmd

import (
	"errors"
	"fmt"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"

	"volant/controller/cli"
)

// PassedOn are the commands of ansible-core that run no tasks of users and that Volant
// leaves to it.
var PassedOn = map[string]bool{"ansible-galaxy": true, "ansible-test": true}

// PassOn becomes ansible-core's own command of the name that this program was called by.
func PassOn(p *cli.Process, args []string) error {
	j, err := cli.Configure(p, 0)
	if err != nil {
		return err
	}
	u, err := j.Modules(nil)
	if err != nil {
		return err
	}
	if u == nil {
		return fmt.Errorf("%s is ansible-core's, of which there is none here: `volant setup` installs it", p.Name)
	}
	command, environ := u.Core().Command(p.Name, args...)
	program, err := exec.LookPath(command[0])
	if err == nil {
		err = unix.Exec(program, command, append(os.Environ(), environ...)) // returns only if it fails
	}
	return errors.Join(fmt.Errorf("%s of the ansible-core in %s does not start", p.Name, u.Core().Path), err)
}
