package task

import (
	"context"
	"strings"

	"volant/actions"
	"volant/bootstrap"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// start runs the action with the agent or in ansible-core's executor. Under keep_remote_files, the
// agent takes over the tasks that the executor cannot start. The executor takes over if the first
// connection shows that the host cannot run an agent.
func (it *item) start(ctx context.Context, run *actions.Run) (res actions.Result, onAgent bool, err error) {
	if internal := it.runner.opt.Internal; internal != nil {
		res, err = internal(ctx, run)
		return res, true, err
	}
	if e, optional := it.elsewhere(ctx); e != nil {
		builtIn, untrusted := run.Spec == nil, it.untrustedAnswer
		e.Direct = !optional && builtIn && run.Local
		res, err = it.inExecutor(ctx, *run, e)
		if !optional && !e.Direct {
			return res, false, err
		}
		// The executor reads every variable, but only templates and plugins use more than their arguments.
		if builtIn && actions.Short(it.resolved) != "template" {
			it.untrustedAnswer = untrusted || !it.host.ownAnswer(ctx)
		}
		switch {
		case e.Direct:
			return res, false, err
		case err == nil && interpreterMissing(res): // native modules need none
			it.warnNotKept("the Python interpreter was not found")
		case e.Refused && builtIn && run.Local: // the agent starts modules without a shell
			it.warnNotKept("a local task uses text from a managed host")
		default:
			return res, false, err
		}
	}
	task := *run.Task // the action may replace its arguments
	res, err = actions.Start(ctx, run)
	if exc, ok := res.Lookup("exception").(*value.Dict); ok && value.Str(exc.Lookup("msg")) == moduleFailed {
		convertException(res) // of a module that a plugin ran through its own connection
	}
	if !it.host.agentless || it.host.continued {
		return res, true, err
	}
	*run.Task = task
	if e, _ := it.elsewhere(ctx); e != nil {
		res, err = it.inExecutor(ctx, *run, e)
		return res, false, err
	}
	return nil, false, actions.ErrAgentless
}

// ResetSSH resets the SSH connection of ansible-core's executor, if that runs the host's tasks.
func (x *HostTask) ResetSSH(ctx context.Context) error {
	it, err := x.bareItem(ctx)
	if err != nil {
		return err
	}
	it.host = &managedHost{item: it}
	e, _ := it.elsewhere(ctx)
	if e == nil || actions.Short(e.Connection) != "ssh" {
		return nil
	}
	// debug makes the executor set up the connection plugin without contacting the host.
	e.Reset, it.action, it.args.Dict = true, "ansible.builtin.debug", value.NewDict(0)
	_, err = it.inExecutor(ctx, *it.actionRun(ctx), e)
	return err
}

// keepsFiles reports whether keep_remote_files moves the task from the agent to ansible-core's
// executor. It warns if the setting cannot be honored.
func (it *item) keepsFiles(ctx context.Context, connection string) bool {
	why := it.reach.NeedsAgent(ctx, connection)
	switch {
	case why != "":
	case !it.reach.Local(ctx):
		if actions.Short(connection) == "ssh" && !bootstrap.HasOpenSSH() {
			why = "ssh is not installed"
		}
	case it.keywords.async > 0: // the agent could not take over a job that has started
		why = "a local task uses async"
	}
	if why != "" {
		it.warnNotKept(why)
	}
	return why == ""
}

func (x *HostTask) warnNotKept(why string) {
	x.Report().Warn(events.Warning{Msg: "The setting keep_remote_files has no effect on tasks that the agent runs: " + why + "."})
}

// interpreterMissing reports whether a result of ansible-core's executor says that no module
// started because the host lacks the interpreter.
func interpreterMissing(res *value.Dict) bool {
	if modules, ok := res.Lookup("failed_modules").(*value.Dict); ok { // of gather_facts
		for _, v := range modules.All() {
			if d, ok := v.(*value.Dict); ok && interpreterMissing(d) {
				return true
			}
		}
	}
	msg, _ := res.Str("msg")
	return res.Lookup("rc") == int64(127) && strings.Contains(msg, "The module interpreter ")
}
