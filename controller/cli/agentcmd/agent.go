package agentcmd

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"sort"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/link/fleet"
	"volant/internal/plural"
	"volant/internal/throttle"
)

// agentOptions are those of volant agent.
type agentOptions struct {
	cli.VerbosityOptions
	cli.HostOptions
	cli.VaultOptions   `group:"Vault options"`
	cli.ConnectOptions `group:"Connection options"`
	cli.BecomeOptions  `group:"Privilege escalation options"`

	ExtraVars   []string `short:"e" sep:"none" help:"Set variables as key=value, YAML, JSON or @FILE. Can be repeated."`
	Forks       int      `short:"f" default:"16" help:"Number of hosts to process in parallel."`
	JSON        bool     `help:"Print JSON."`
	Revoke      string   `placeholder:"KEY" help:"Revoke the controller with this fingerprint or name, or all."`
	Rotate      bool     `help:"Generate a new controller key and replace the old one on every host."`
	Scope       string   `help:"The scope under which the runs of a job register what agents watch. Required."`
	Rollout     string   `placeholder:"ID" help:"The rollout that has ended. Required."`
	Run         string   `placeholder:"ID" help:"The whole ID of the armed run. Required."`
	PlaybookDir string   `help:"Use this directory as the playbook directory, for its group_vars, host_vars and inventory plugins."`
	Action      string   `arg:"" optional:""`
	Pattern     string   `arg:"" optional:""`
	More        []string `arg:"" optional:""` // further hosts of admit and configure

	enrolOptions

	unmatched []string // the parts of Pattern and Limit that match nothing
}

func agentMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt agentOptions
	if err := cli.Parse(p, &opt, "Manage the agents of an inventory.", args); err != nil {
		return err
	}
	var err error
	opt.Action, _, err = p.SelectAction(p.Arguments)
	if err != nil {
		return err
	}
	if opt.Action == "listen" && opt.Scope == "" {
		return cli.UsageError("volant agent listen requires --scope")
	}
	if opt.Action == disarm && opt.Run == "" {
		return cli.UsageError("volant agent disarm requires --run with the ID of the armed run")
	}
	if err := cmp.Or(refuseEmptyLinkOptions(&opt, args), checkEnrolOptions(&opt), checkRemovalOptions(&opt, args, p.Arguments)); err != nil {
		return err
	}
	if opt.Action == "listen" {
		return listenMain(ctx, p, &opt)
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	j.Printable(opt.JSON)
	if opt.Action == "enroll" || opt.Action == "admit" || opt.Action == "configure" {
		return onServer(ctx, j, &opt)
	}
	if opt.Action == "doctor" {
		return doctorMain(ctx, j, &opt)
	}
	everywhere := opt.Pattern == ""
	opt.Pattern = cmp.Or(opt.Pattern, "all")
	targets, agentless, err := agentTargets(ctx, j, &opt)
	if err != nil {
		return err
	}
	if opt.ListHosts && opt.Action != "status" {
		return listHosts(j, targets, opt.JSON)
	}
	if opt.Action == dropUndo && len(targets)+len(agentless) == 0 {
		return errors.New("the host pattern and the limit select no host with an agent, so nothing was dropped")
	}
	if opt.Action == disarm && len(targets) == 0 {
		return errors.New("the host pattern and the limit select no host with an agent, so none was disarmed")
	}
	if opt.Action == "upgrade" && len(targets)+len(agentless) == 0 {
		return errors.New("the inventory, the host pattern and the limit select no remote host, so no agent was upgraded")
	}
	if opt.revokesAccess() && len(targets)+len(agentless) == 0 {
		return errors.New("the inventory, the host pattern and the limit select no remote host, so nothing was removed")
	}
	if opt.Action == "uninstall" && everywhere {
		if yes, err := sure(ctx, j, "Remove the agents of the whole inventory ("+plural.Count(len(targets), "host")+")?"); !yes {
			return err
		}
	}
	key, err := j.Identity()
	if err != nil {
		return err
	}
	limit, err := run.TransferLimit(j.Config)
	if err != nil {
		return err
	}
	w := agentWork{j: j, opt: &opt, key: key}
	w.upgrades.StateDir, w.upgrades.Release, w.upgrades.Retry = j.StateDir(), j.Release, true
	if opt.Rotate {
		if w.retired, err = retireKey(j.StateDir(), key); err != nil {
			return err
		}
		if _, w.next, err = ed25519.GenerateKey(rand.Reader); err != nil {
			return err
		}
	}
	states := withAgentless(w.all(throttle.With(ctx, limit), targets), agentless)
	sort.Slice(states, func(a, b int) bool { return states[a].Host < states[b].Host })
	if opt.Action == disarm {
		var hosts []string
		for _, s := range states {
			if s.State == "disarmed" {
				hosts = append(hosts, s.Host)
			}
		}
		w.recordDisarmed(hosts)
	}
	if w.next != nil {
		if err := j.ReplaceIdentity(w.next); err != nil {
			return err
		}
	}
	defer w.finishUpgrades() // its warning follows the hosts
	return cmp.Or(w.show(states), opt.checkMissedHosts(j.Inventory.Unread))
}

func listHosts(j *cli.Session, targets []fleet.Target, asJSON bool) error {
	names := []string{} // an empty list in JSON
	for _, t := range targets {
		names = append(names, t.Name)
	}
	if asJSON {
		return j.PrintJSON(names)
	}
	for _, name := range names {
		fmt.Fprintln(j.Stdout, name)
	}
	return nil
}

// sure asks for confirmation if there is a terminal. Otherwise the answer is yes.
func sure(ctx context.Context, p *cli.Session, question string) (bool, error) {
	if p.Prompt == nil || !p.Color { // nobody would see the question
		return true, nil
	}
	return p.Prompt.Confirm(ctx, question)
}
