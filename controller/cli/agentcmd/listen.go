package agentcmd

import (
	"cmp"
	"context"
	"errors"
	"os"

	"volant/bootstrap/enrol"
	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/engine/watch/listen"
	"volant/controller/link/fleet"
	"volant/wire"
)

// listenMain is volant agent listen. Standard input and output belong to its protocol, so nothing prompts.
func listenMain(ctx context.Context, p *cli.Process, opt *agentOptions) error {
	null, err := os.Open(os.DevNull)
	if err != nil {
		return err
	}
	defer null.Close() //nolint:errcheck // nothing was written
	in, out := p.Stdin, p.Stdout
	p.Stdin, p.Stdout, p.TTY = null, p.Stderr, nil
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	j.Ask = run.Questions{}
	opt.Pattern = cmp.Or(opt.Pattern, "all")
	targets, others, err := agentTargets(ctx, j, opt)
	if err != nil {
		return err
	}
	key, err := j.Identity()
	if err != nil {
		return err
	}
	o := listen.Options{Scope: opt.Scope, Fleet: fleet.Config{Key: key, Name: run.ControllerName(), Version: j.Release, StateDir: j.StateDir(), MaxSSH: max(1, opt.Forks)}}
	for _, s := range others {
		line := listen.NoAgent(s.Host)
		if s.Error != "" {
			line = listen.Line{Host: s.Host, Problem: listen.Problem("The host's connection settings are invalid", errors.New(s.Error))}
		}
		o.Problems = append(o.Problems, line)
	}
	for _, t := range targets {
		switch {
		case t.Transient == enrol.TransientAlways:
			o.Problems = append(o.Problems, listen.NoAgent(t.Name))
		case len(wire.WatchKey(opt.Scope, t.Name)) > wire.MaxWatchKey:
			o.Problems = append(o.Problems, listen.Line{Host: t.Name, Problem: "The host's name is too long."})
		default:
			o.Targets = append(o.Targets, t)
		}
	}
	return listen.Run(ctx, o, in, out)
}
