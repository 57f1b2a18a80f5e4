package executor

import (
	"cmp"
	"strconv"
	"strings"

	"volant/controller/record"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/osuser"
	"volant/internal/lazyregexp"
)

// maxArguments bounds the arguments of a command.
const maxArguments = 64 << 10

var (
	moduleForm = lazyregexp.New(`^[A-Za-z0-9_]+(\.[A-Za-z0-9_]+)*$`)
	userForm   = lazyregexp.New(`^[A-Za-z0-9_][A-Za-z0-9_.@-]*\$?$`)
)

// validateCommand rejects a command that could run code on the server.
func validateCommand(c *model.Command, a *jobs.Adhoc) error {
	switch {
	case strings.TrimSpace(c.Pattern) == "":
		return userError("Specify the hosts to run the command on.")
	case strings.Contains(c.Pattern, "{{"), strings.Contains(c.Pattern, "{%"), strings.Contains(c.Pattern, "{#"):
		return userError("The host pattern cannot contain a template, because templates run code on the server.")
	case !moduleForm.MatchString(c.Module):
		return userError("%.100q is not a valid module name.", c.Module)
	case !a.May(c.Module):
		return userError("The module %s is not allowed by default, because it may also run code on the server. To allow it, list it in %s under adhoc.modules.", c.Module, jobs.Name)
	case c.BecomeUser != "" && !userForm.MatchString(c.BecomeUser):
		return userError("%.100q is not a valid username.", c.BecomeUser)
	}
	return nil
}

// reviewable rejects an ad hoc command that an approver could not read exactly. secrets are those
// of its request.
func reviewable(o model.Options, secrets map[string]string) error {
	c := o.Command
	if c == nil {
		return nil
	}
	args, sealed := secrets[argumentsName]
	masked := record.MaskArguments(c.Module, cmp.Or(args, c.Args))
	switch {
	case sealed && masked.Text != c.Args:
		return userError("An earlier release masked more of this command than its secrets. Request it again.")
	case !model.Legible(c.Pattern + o.Limit + c.Args):
		return userError("This command cannot be shown to an approver: it has control or invisible characters.")
	case masked.Ambiguous:
		return userError("This command cannot be shown to an approver: a value that looks like a secret could also run as code. " +
			"Write it as --NAME=VALUE without special characters, as NAME='VALUE' before the program, or as a parameter of a module.")
	}
	return nil
}

// adhocArgs returns the last arguments of an ad hoc command, or none for a playbook.
func adhocArgs(c *model.Command, secrets map[string]string, files *osuser.Files) ([]string, error) {
	if c == nil {
		return nil, nil
	}
	text := c.Args
	if c.Hidden {
		var ok bool
		if text, ok = secrets[argumentsName]; !ok {
			return nil, userError("The server restarted before this command started. Its arguments contain a secret and were not stored. Request it again.")
		}
	}
	args := []string{"--module-name", c.Module}
	if text != "" {
		args = append(args, "--args-file", files.Add(text))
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
