package runner

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"volant/controller/record"
	"volant/controller/server/auth"
	"volant/controller/server/jobs"
	"volant/controller/server/osuser"
	"volant/internal/lazyregexp"
)

// Command is a single task on hosts, as `volant adhoc` runs it.
type Command struct {
	Pattern    string `json:"pattern" doc:"Hosts or groups"`
	Module     string `json:"module,omitempty" doc:"Default: command"`
	Args       string `json:"args,omitempty" doc:"As k=v or JSON. They are no templates"`
	Become     bool   `json:"become,omitempty" doc:"As another user of the host"`
	BecomeUser string `json:"become_user,omitempty" doc:"Default: root"`
	Diff       bool   `json:"diff,omitempty" doc:"Show differences"`
	Forks      int    `json:"forks,omitempty" minimum:"0" doc:"Hosts at a time"`
	Timeout    int    `json:"timeout,omitempty" minimum:"0" doc:"Seconds it may take"`
	OneLine    bool   `json:"one_line,omitempty" doc:"Show a line for each host"`
	// Hidden says that Args are without a secret, which is only in memory.
	Hidden bool `json:"hidden,omitempty" hidden:"true"`
}

// String is the command as somebody would type it, without secrets.
func (c *Command) String() string {
	text := c.Pattern + " -m " + c.Module
	if c.Args != "" {
		text += " -a '" + c.Args + "'"
	}
	if c.Become {
		text += " -b"
	}
	if c.BecomeUser != "" {
		text += " --become-user " + c.BecomeUser
	}
	return text
}

// argumentsName is what the arguments of a command are kept as where they have a secret.
const argumentsName = "arguments"

// maxArguments bounds the arguments of a command.
const maxArguments = 64 << 10

var (
	moduleForm = lazyregexp.New(`^[A-Za-z0-9_]+(\.[A-Za-z0-9_]+)*$`)
	userForm   = lazyregexp.New(`^[A-Za-z0-9_][A-Za-z0-9_.@-]*\$?$`)
)

// checkCommand refuses a command that a person may not run, or that would do something on
// the server: whoever runs commands gets to hosts alone. It takes secrets out of it.
func (r *Runner) checkCommand(p *auth.Person, project string, j *jobs.Job, c *Command) (secret map[string]string, err error) {
	if !p.Role.May(auth.Administrator) && !slices.ContainsFunc(j.Adhoc.Groups, func(g string) bool { return slices.Contains(r.Settings.Groups[g], p.Name) }) {
		return nil, mistake("You may not run commands on the hosts of %s. Its %s names the groups that may, under adhoc.", project, jobs.Name)
	}
	c.Module = cmp.Or(c.Module, "command")
	if err := c.staysOnHosts(j); err != nil {
		return nil, err
	}
	switch {
	case strings.Contains(c.Args, record.Hidden):
		return nil, mistake("The arguments have %s in place of a secret. Type them again.", record.Hidden)
	case len(c.Args) > maxArguments:
		return nil, mistake("The arguments are too long: %d bytes, and %d are possible.", len(c.Args), maxArguments)
	}
	c.Hidden = false
	if shown := record.Arguments([]string{"-a", c.Args})[1]; shown != c.Args {
		secret = map[string]string{argumentsName: c.Args}
		c.Args, c.Hidden = shown, true
	}
	return secret, nil
}

// staysOnHosts refuses a command that could run code on the server. It is checked again at the
// start: the project may have changed, and others may write to the database.
func (c *Command) staysOnHosts(j *jobs.Job) error {
	switch {
	case j.Adhoc == nil:
		return mistake("The job %s takes no command.", j.Name)
	case strings.TrimSpace(c.Pattern) == "":
		return mistake("Say on which hosts this is to run.")
	case strings.Contains(c.Pattern, "{{"), strings.Contains(c.Pattern, "{%"), strings.Contains(c.Pattern, "{#"):
		return mistake("The hosts of a command cannot be a template: templates run programs on the server.")
	case !moduleForm.MatchString(c.Module):
		return mistake("%q is no name of a module.", c.Module)
	case !j.Adhoc.May(c.Module):
		return mistake("The server does not run %s by itself, since it may work on the server, too. %s can name it under adhoc.modules.", c.Module, jobs.Name)
	case c.BecomeUser != "" && !userForm.MatchString(c.BecomeUser):
		return mistake("%q is no name of a user.", c.BecomeUser)
	}
	return nil
}

// adhocCommand is the command line of an ad-hoc command. Where it may run is up to the job: a
// limit also keeps it off the server itself.
func (r *Runner) adhocCommand(ctx context.Context, q *Request, j *jobs.Job, secret map[string]string, texts *osuser.Files) ([]string, error) {
	c := q.Options.Command
	if err := c.staysOnHosts(j); err != nil {
		return nil, err
	}
	text := c.Args
	if c.Hidden {
		var ok bool
		if text, ok = secret[argumentsName]; !ok {
			return nil, mistake("The server was restarted before this command began, and its arguments were not stored, since they have a secret. Ask for it again.")
		}
	}
	only := *j
	only.Limit, only.Diff, only.Forks = cmp.Or(j.Limit, "all"), c.Diff, cmp.Or(c.Forks, j.Forks)
	plain := *q
	plain.Options.Command = nil
	args, err := r.command(ctx, &plain, &only, nil, texts)
	if err != nil {
		return nil, err
	}
	args[0] = "adhoc"
	args = append(args, "--module-name", c.Module)
	if text != "" {
		args = append(args, "--args-file", texts.Add(text))
	}
	if c.Become {
		args = append(args, "--become")
	}
	if c.BecomeUser != "" {
		args = append(args, "--become-user", c.BecomeUser)
	}
	if c.Timeout > 0 {
		args = append(args, "--task-timeout", strconv.Itoa(c.Timeout))
	}
	if c.OneLine {
		args = append(args, "--one-line")
	}
	return append(args, "--", c.Pattern), nil
}
