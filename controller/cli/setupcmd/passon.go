package setupcmd

import (
	"context"
	"slices"

	"volant/controller/cli"
)

// PassedOn are the commands of ansible-core that run no tasks of users and that Volant
// leaves to it.
var PassedOn = map[string]bool{"ansible-galaxy": true, "ansible-test": true}

// galaxyMain is ansible-galaxy. It interprets only a request for help without an action.
func galaxyMain(ctx context.Context, p *cli.Process, args []string) error {
	if p.Describe != nil || len(args) == 1 && slices.Contains([]string{"-h", "--help", "--help-all"}, args[0]) {
		var options struct {
			Argument []string `arg:"" optional:"" help:"The arguments of ansible-galaxy."`
		}
		return cli.Parse(p, &options, "Run ansible-galaxy.", args)
	}
	p.Name = "ansible-galaxy"
	return PassOn(ctx, p, args)
}

// PassOn replaces this process with the ansible-core command whose name this program was called by.
func PassOn(ctx context.Context, p *cli.Process, args []string) error {
	j, err := cli.Configure(p, 0)
	if err != nil {
		return err
	}
	program, err := j.CoreProgram(p.Name)
	if err != nil {
		return err
	}
	if j.Lock != "" && slices.ContainsFunc(args, func(arg string) bool { return arg == "install" || arg == "remove" }) {
		j.LeaveEnvironment()
		j.Warn("This does not change the versions that the project runs with. For that, edit its requirements and run `volant lock`.")
	}
	return program.Exec(ctx, args...)
}
