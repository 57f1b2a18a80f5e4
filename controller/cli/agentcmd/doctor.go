package agentcmd

import (
	"cmp"
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/inspect/doctor"
	"volant/controller/link/reach"
	"volant/controller/project/union"
	"volant/internal/throttle"
	"volant/wire"
)

// codeAttention is the exit code of doctor if a feature is unavailable or unknown.
const codeAttention = 3

// doctorReport is the output of doctor --json.
type doctorReport struct {
	Format int             `json:"format"`
	Volant string          `json:"volant"`
	Groups []*doctor.Group `json:"groups"`
}

// doctorMain implements volant agent doctor.
func doctorMain(ctx context.Context, j *cli.Session, opt *agentOptions) error {
	opt.Pattern = cmp.Or(opt.Pattern, "all")
	selected, err := selectHosts(ctx, j, opt)
	if err != nil {
		return err
	}
	if len(selected.hosts) == 0 {
		return errors.New("the host pattern and the limit select no host")
	}
	examiner := &doctor.Examiner{
		Agents: j.Agents, StateDir: j.StateDir(), Release: j.Release, Hide: j.Masker.Hide,
		Undo: j.Config.Bool("VOLANT_UNDO") && j.Config.Bool("VOLANT_RECORD"),
	}
	if core, err := j.Core(); err == nil {
		examiner.Core = core.Version
	} else if !errors.As(err, new(*union.MissingError)) {
		return err
	}
	limit, err := run.TransferLimit(j.Config)
	if err != nil {
		return err
	}

	report := new(doctor.Report)
	hosts := doctorHosts(ctx, j, selected, examiner, report)
	ctx = throttle.With(ctx, limit)
	var examinations errgroup.Group
	examinations.SetLimit(max(1, opt.Forks))
	for _, h := range hosts {
		examinations.Go(func() error { // ends with the host, which its timeouts bound
			if observed, err := examiner.Examine(ctx, h); err != nil {
				report.Fail(h.Target.Name, err, examiner.Text(err.Error()))
			} else {
				report.Add(h.Target.Name, observed)
			}
			return ctx.Err()
		})
	}
	if err := examinations.Wait(); err != nil {
		return err
	}
	return showReport(j, report.Groups(), opt.JSON)
}

// doctorHosts returns the hosts that can be examined, and adds the others to the report.
func doctorHosts(ctx context.Context, j *cli.Session, selected *selection, examiner *doctor.Examiner, report *doctor.Report) (hosts []doctor.Host) {
	settings := &reach.Settings{Login: *selected.login, Config: j.Config, CoreVersion: examiner.Core, Secret: j.Masker.DiscoverPassword}
	despiteNone := &reach.Settings{Login: settings.Login, Config: j.Config, CoreVersion: examiner.Core, Secret: settings.Secret, IgnoreNone: true}
	describe := func(name string) (h doctor.Host, local bool, err error) {
		variables, err := selected.variables(name)
		if err != nil {
			return h, false, err
		}
		k := settings.Login.Keywords()
		host := settings.Host(name, &k, variables)
		t, err := host.RootTarget(ctx)
		if h.NoAgent = errors.As(err, new(*reach.NotBuiltIn)); h.NoAgent {
			t, err = despiteNone.Host(name, &k, variables).RootTarget(ctx)
		}
		if err != nil {
			return h, false, err
		}
		var python wire.Python
		err = host.Interpreter(ctx, "", &python)
		h.Target, h.Become, h.Pythons = t.Fleet, t.Become, python.Fallback
		if !j.Config.Behavior.Discovers(python.Interpreter) {
			h.Pythons = []string{python.Interpreter}
		}
		return h, t.Local, err
	}

	for _, selectedHost := range selected.hosts {
		name := selectedHost.Name
		switch h, local, err := describe(name); {
		case errors.As(err, new(*reach.NotBuiltIn)):
			report.Skip(name, "ansible-core runs the tasks with another connection or shell, without undo, plans, lockout revert or watch", "")
		case err != nil:
			report.Skip(name, "the connection settings are invalid", examiner.Text(err.Error()))
		case local:
			report.Skip(name, "the connection is local, without undo, lockout revert or watch", "")
		case h.Target.Relay != nil:
			report.Skip(name, "the host has an outbound agent; set ansible_connection to ssh to examine it", "")
		default:
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// showReport prints the groups. Its error is the exit code.
func showReport(j *cli.Session, groups []*doctor.Group, asJSON bool) error {
	if !asJSON {
		doctor.WriteText(j.Stdout, groups)
	} else if err := j.PrintJSON(doctorReport{Format: doctor.Format, Volant: j.Release, Groups: groups}); err != nil {
		return err
	}
	code := 0
	for _, g := range groups {
		if g.State == doctor.Unreachable {
			return &cli.Exit{Code: run.CodeParser}
		}
		if g.NeedsAttention() {
			code = codeAttention
		}
	}
	if code != 0 {
		return &cli.Exit{Code: code}
	}
	return nil
}
