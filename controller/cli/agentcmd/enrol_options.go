package agentcmd

import (
	"slices"
	"strings"
	"time"

	"volant/controller/cli"
)

// enrolOptions are those of volant agent enrol.
type enrolOptions struct {
	ServerDir    string        `placeholder:"DIR" help:"Data directory of the server. Default: the same as for volant serve."`
	Hosts        int           `name:"max-hosts" aliases:"hosts" default:"1" placeholder:"N" help:"Maximum number of hosts that can enroll with the command."`
	Within       time.Duration `name:"expires-in" aliases:"within" default:"24h" placeholder:"TIME" help:"Time until the command expires, such as 1h or 720h."`
	Group        []string      `placeholder:"GROUP" help:"Add the hosts to this inventory group. Can be repeated."`
	Project      string        `placeholder:"NAME" help:"Assign the hosts to this project. Default: none."`
	Job          []string      `placeholder:"PROJECT/JOB" help:"Let this job converge on the hosts. JOB is enough if only one project has it. Can be repeated, in the order of convergence."`
	Name         []string      `placeholder:"PATTERN" help:"Allow only host names that match, such as 'web-*'. Can be repeated."`
	Replace      string        `placeholder:"HOST" help:"Give one host this name, even if it has variables or a history. An enrolled host of that name is removed, and passes on its groups, variables, project and jobs unless you specify others."`
	Ephemeral    time.Duration `placeholder:"TIME" help:"Remove hosts that stay away for this long, such as 30m. Their history is kept."`
	RequireProof bool          `help:"Let relay.admit in server.yml verify and name each host. End the printed command with -s -- --proof FILE, or with --proof FILE after --wait."`
	Var          []string      `placeholder:"NAME=TEXT" sep:"none" help:"Give the hosts this inventory variable, or those of a JSON object. Values are never templated. Can be repeated."`
	RemoveGroup  []string      `placeholder:"GROUP" help:"Take the hosts out of this group. Can be repeated."`
	RemoveVar    []string      `placeholder:"NAME" help:"Remove this variable from the hosts. Can be repeated."`
	Withdraw     bool          `help:"Take the jobs away from the hosts."`
	Wait         bool          `help:"Print a command that waits until the jobs have configured the host, and exits with their result."`
}

// refuseEmptyLinkOptions refuses a restriction without a value, as from an unset shell variable.
func refuseEmptyLinkOptions(o *agentOptions, args []string) error {
	empty := map[string]bool{"--job": len(o.Job) == 0, "--name": len(o.Name) == 0, "--replace": o.Replace == "", "--ephemeral": o.Ephemeral == 0}
	for _, arg := range args {
		option, _, _ := strings.Cut(arg, "=")
		if empty[option] {
			return cli.UsageError("%s cannot be empty or zero", option)
		}
	}
	return nil
}

// checkEnrolOptions refuses enroll, admit and configure without an option that they need.
func checkEnrolOptions(o *agentOptions) error {
	for _, group := range o.RemoveGroup {
		if slices.Contains(o.Group, group) {
			return cli.UsageError("--group and --remove-group both name %q", group)
		}
	}

	switch {
	case o.Action == "admit" && (o.Pattern == "" || len(o.Job) == 0):
		return cli.UsageError("volant agent admit requires the names of enrolled hosts and --job")
	case o.Action == "configure" && len(o.Group)+len(o.RemoveGroup)+len(o.Var)+len(o.RemoveVar) == 0:
		return cli.UsageError("volant agent configure requires --group, --remove-group, --var or --remove-var")
	case o.Wait && len(o.Job) == 0 && o.Replace == "":
		return cli.UsageError("--wait requires --job or --replace")
	}
	return nil
}
