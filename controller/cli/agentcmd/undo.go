package agentcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/bootstrap"
	"volant/controller/cli"
	"volant/controller/link/fleet"
	"volant/controller/report/record"
	"volant/internal/agenthome"
	"volant/internal/py/shlex"
	"volant/wire"
)

// Actions on the undo stores of a host.
const (
	dropUndo    = "drop-undo"
	releaseUndo = "release-undo"
)

func (o *agentOptions) onUndoStores() bool { return o.Action == dropUndo || o.Action == releaseUndo }

// removes reports whether the action removes agents, keys, undo data or lockout timers.
func (o *agentOptions) removes() bool {
	return slices.Contains([]string{dropUndo, disarm, "uninstall"}, o.Action) || o.Revoke != ""
}

func (o *agentOptions) revokesAccess() bool { return o.Action == "uninstall" || o.Revoke != "" }

// checkMissedHosts returns an error if access may remain on hosts that the user meant to select.
// It follows the action, so that one broken source does not delay a revocation on other hosts.
func (o *agentOptions) checkMissedHosts(unreadSources []string) error {
	if !o.revokesAccess() {
		return nil
	}
	if len(unreadSources) > 0 {
		return fmt.Errorf("access may remain on other hosts: the inventory source %s cannot be read", unreadSources[0])
	}
	for _, pattern := range o.unmatched {
		if excluded := strings.Contains(o.Pattern+","+o.Limit, "!"+pattern); !excluded {
			return fmt.Errorf("access may remain on other hosts: the pattern %q matches nothing", pattern)
		}
	}
	return nil
}

// checkRemovalOptions refuses an empty selection, as from an unset shell variable, so that it never means all hosts.
// words are the positional arguments.
func checkRemovalOptions(opt *agentOptions, args, words []string) error {
	if opt.Action == releaseUndo && opt.Rollout == "" || len(opt.Rollout) > wire.MaxText {
		return cli.UsageError("volant agent release-undo requires --rollout with the ID of a rollout")
	}
	namesRevoke := slices.Contains(args, "--revoke") || slices.Contains(args, "--revoke=")
	if opt.Action == "keys" && namesRevoke && opt.Revoke == "" {
		return cli.UsageError("--revoke requires the fingerprint or name of a controller, or all")
	}
	if !opt.removes() && opt.Action != "doctor" {
		return nil
	}
	if len(words) > 1 && strings.Trim(opt.Pattern, " \t\n,:") == "" {
		return cli.UsageError("volant agent %s requires a host pattern; use all for the whole inventory", opt.Action)
	}
	return nil
}

func (w *agentWork) undoArgs() []string {
	args := []string{dropUndo, "--json"}
	if w.opt.Rollout != "" {
		args = append(args, "--release="+w.opt.Rollout)
	}
	return args
}

// undoOverSSH has each agent of the login drop or release undo data.
func (w *agentWork) undoOverSSH(ctx context.Context, c *bootstrap.Client, t fleet.Target, s *agentState) error {
	if s.State == "absent" {
		return nil
	}
	become := t.Enrol.AsRoot
	if become != nil && become.Password == "" && !w.opt.Become { // the agent knows whom its tasks have become
		become = nil
	}
	others, othersErr := otherAgents(ctx, c)
	var stores []agenthome.UndoStore
	for _, agent := range append([]agentState{*s}, others...) {
		out, err := c.AgentBecoming(ctx, agent.Home, become, w.undoArgs()...)
		if err != nil {
			return err
		}
		found, err := parseUndoStores(out.Stdout, string(out.Stderr))
		if err != nil {
			return err
		}
		for _, store := range found {
			// Agents share the stores of the users that they become.
			counted := slices.ContainsFunc(stores, func(other agenthome.UndoStore) bool { return other.Dir == store.Dir })
			if !counted || store.Error != "" {
				stores = append(stores, store)
			}
		}
	}
	return errors.Join(w.reportUndoStores(s, stores), othersErr)
}

// undoThroughAgent is undoOverSSH for an outbound agent.
func (w *agentWork) undoThroughAgent(ctx context.Context, l fleet.Link, host string, s *agentState) error {
	stdout, stderr, _, err := shellOutput(ctx, l, host, "/bin/sh -c "+shlex.Quote(bootstrap.AgentLine(w.undoArgs()...)))
	if err != nil {
		return err
	}
	_, list, _ := strings.Cut(stdout, "VOLANT-AGENT")
	stores, err := parseUndoStores([]byte(list), stderr+stdout)
	if err != nil {
		return err
	}
	return w.reportUndoStores(s, stores)
}

func parseUndoStores(list []byte, diagnostics string) ([]agenthome.UndoStore, error) {
	var stores []agenthome.UndoStore
	if json.NewDecoder(bytes.NewReader(list)).Decode(&stores) != nil {
		return nil, fmt.Errorf("unexpected answer of the agent: %.300q", strings.TrimSpace(diagnostics))
	}
	return stores, nil
}

func (w *agentWork) reportUndoStores(s *agentState, stores []agenthome.UndoStore) error {
	sum := agenthome.SumUndoStores(stores)
	failure := sum.Error
	sum.Error = ""
	if w.opt.Action == dropUndo {
		s.Undo = &sum
	}
	if failure != "" {
		return fmt.Errorf("%.1000s", record.Cell(failure))
	}
	return nil
}
