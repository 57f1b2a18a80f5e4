package playbookcmd

import (
	"strconv"
	"strings"

	"volant/controller/cli"
)

// commandLine collects options in the form of ansible-core's commands.
type commandLine []string

func (c *commandLine) texts(name string, values ...string) {
	for _, v := range values {
		if v != "" {
			*c = append(*c, "--"+name+"="+v)
		}
	}
}

func (c *commandLine) flag(name string, set bool) {
	if set {
		*c = append(*c, "--"+name)
	}
}

func (c *commandLine) shared(v cli.VerbosityOptions, i cli.InventoryOptions, r cli.RunOptions, n cli.ConnectOptions, b cli.BecomeOptions) {
	if v.Verbose > 0 {
		*c = append(*c, "-"+strings.Repeat("v", v.Verbose))
	}
	c.texts("inventory", i.Inventory...)
	c.texts("limit", i.Limit)
	c.flag("flush-cache", i.FlushCache)
	c.texts("extra-vars", r.ExtraVars...)
	c.flag("check", r.Check)
	c.flag("diff", r.Diff)
	if r.Forks != nil {
		c.texts("forks", strconv.Itoa(*r.Forks))
	}
	c.texts("module-path", r.ModulePath...)
	c.texts("private-key", n.PrivateKey)
	c.texts("user", n.User)
	c.texts("connection", n.Connection)
	c.texts("ssh-common-args", n.SSHCommonArgs)
	c.texts("ssh-extra-args", n.SSHExtraArgs)
	c.texts("sftp-extra-args", n.SFTPExtraArgs)
	c.texts("scp-extra-args", n.SCPExtraArgs)
	if n.Timeout > 0 {
		c.texts("timeout", strconv.Itoa(n.Timeout))
	}
	c.flag("become", b.Become)
	c.texts("become-method", b.BecomeMethod)
	c.texts("become-user", b.BecomeUser)
}

// coreArgs is the command line for ansible-core, which gives callbacks its options.
func (o *playbookOptions) coreArgs() []string {
	c := commandLine{"ansible-playbook"}
	c.shared(o.VerbosityOptions, o.InventoryOptions, o.RunOptions, o.ConnectOptions, o.BecomeOptions)
	c.texts("tags", o.Tags...)
	c.texts("skip-tags", o.SkipTags...)
	c.flag("force-handlers", o.ForceHandlers)
	c.flag("step", o.Step)
	c.texts("start-at-task", o.StartAtTask)
	return append(append(c, "--"), o.Playbook...)
}

func (o *adhocOptions) coreArgs() []string {
	c := commandLine{"ansible"}
	c.shared(o.VerbosityOptions, o.InventoryOptions, o.RunOptions, o.ConnectOptions, o.BecomeOptions)
	c.texts("module-name", o.Module)
	c.texts("args", o.Args)
	c.texts("playbook-dir", o.PlaybookDir)
	c.flag("one-line", o.OneLine)
	return append(c, "--", o.Pattern)
}
