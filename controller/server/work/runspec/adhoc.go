package runspec

import (
	"cmp"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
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
		return model.AtField("pattern", model.Errorf("Specify the hosts to run the command on."))
	case strings.Contains(c.Pattern, "{{"), strings.Contains(c.Pattern, "{%"), strings.Contains(c.Pattern, "{#"):
		return model.AtField("pattern", model.Errorf("The host pattern cannot contain a template, because templates run code on the server."))
	case !moduleForm.MatchString(c.Module):
		return model.AtField("module", model.Errorf("%.100q is not a valid module name.", c.Module))
	case !a.May(c.Module):
		return model.AtField("module", model.Errorf("The module %s is not allowed by default, because it may also run code on the server. To allow it, list it in %s under adhoc.modules.", c.Module, jobs.Name))
	case c.BecomeUser != "" && !userForm.MatchString(c.BecomeUser):
		return model.Errorf("%.100q is not a valid username.", c.BecomeUser)
	}
	return nil
}

// Reviewable rejects an ad hoc command that an approver could not read exactly. secrets are those
// of its request.
func Reviewable(o model.Options, secrets map[string]string) error {
	c := o.Command
	if c == nil {
		return nil
	}
	args, sealed := secrets[ArgumentsName]
	masked := record.MaskArguments(c.Module, cmp.Or(args, c.Args))
	switch {
	case sealed && masked.Text != c.Args:
		return model.Errorf("An earlier release masked more of this command than its secrets. Request it again.")
	case !model.Legible(c.Pattern + o.Limit + c.Args):
		return model.Errorf("This command cannot be shown to an approver: it has control or invisible characters.")
	case masked.Ambiguous:
		return model.Errorf("This command cannot be shown to an approver: a value that looks like a secret could also run as code. " +
			"Write it as --NAME=VALUE without special characters, as NAME='VALUE' before the program, or as a parameter of a module.")
	}
	return nil
}
