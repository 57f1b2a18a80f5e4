package setupcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"

	"golang.org/x/sys/unix"

	"volant/controller/cli"
)

// PassedOn are the commands of ansible-core that run no tasks of users and that Volant
// leaves to it.
var PassedOn = map[string]bool{"ansible-galaxy": true, "ansible-test": true}

// galaxyMain is ansible-galaxy. It interprets only a request for help without an action.
func galaxyMain(_ context.Context, p *cli.Process, args []string) error {
	if p.Describe != nil || len(args) == 1 && slices.Contains([]string{"-h", "--help", "--help-all"}, args[0]) {
		var options struct {
			Argument []string `arg:"" optional:"" help:"The arguments of ansible-galaxy."`
		}
		return cli.Parse(p, &options, "Run ansible-galaxy.", args)
	}
	p.Name = "ansible-galaxy"
	return PassOn(p, args)
}

// PassOn replaces this process with the ansible-core command whose name this program was called by.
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
		return fmt.Errorf("%s requires ansible-core, which is not installed; run `volant setup` to install it", p.Name)
	}
	if j.Lock != "" && slices.ContainsFunc(args, func(arg string) bool { return arg == "install" || arg == "remove" }) {
		j.LeaveEnvironment()
		j.Warn("This does not change the versions that the project runs with. For that, edit its requirements and run `volant lock`.")
	}
	command, environ := u.Core().Command(p.Name, args...)
	program, err := exec.LookPath(command[0])
	if err == nil {
		err = unix.Exec(program, command, append(os.Environ(), environ...)) // returns only if it fails
	}
	return errors.Join(fmt.Errorf("cannot start %s from the ansible-core in %s", p.Name, u.Core().Path), err)
}
