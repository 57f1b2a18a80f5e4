package undocmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"volant/controller/change/undo"
	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/report/record"
)

func records(j *cli.Session) record.Dir { return record.Dir(filepath.Join(j.StateDir(), "records")) }

// enter moves the process into the project of a recorded run, and completes opt with the run's
// options. dir replaces the recorded directory unless it is empty. It returns the options that
// could not be repeated, and leaves those of the command line in given. The configuration has to be loaded again afterward.
func enter(j *cli.Session, plan *undo.Plan, dir string, opt, given *hostOptions) (missing []string, err error) {
	p := j.Process
	opt.resolve(j.Absolute)
	*given = *opt
	if dir != "" {
		dir = j.Absolute(dir)
	} else if st, err := os.Stat(plan.Dir); err == nil && st.IsDir() && filepath.IsAbs(plan.Dir) {
		dir = plan.Dir
	} else {
		j.Display.Note("The directory of run %s, %s, does not exist. Using the current directory.", plan.ID, plan.Dir)
		dir = p.Dir
	}
	plan.MoveTo(dir, p.Home)
	was := recordedOptions(p.App, plan.Summary)
	was.resolve(plan.Locate)
	missing = opt.inherit(was)

	// Settings that name files stay as they are here: the state directory has the record and the keys.
	fixed := map[string]string{"VOLANT_STATE_DIR": j.StateDir()}
	if _, set := p.Getenv("ANSIBLE_CONFIG"); set && j.Config.File != "" {
		fixed["ANSIBLE_CONFIG"] = j.Config.File
	} else if plan.Hosts != nil && plan.Config != "" {
		fixed["ANSIBLE_CONFIG"] = plan.Locate(plan.Config)
	}
	for _, name := range []string{"VOLANT_UNDO_IDENTITY", "VOLANT_PRIVATE_KEY_FILE"} {
		if _, set := p.Getenv(name); set {
			fixed[name] = j.Config.String(name)
		}
	}
	getenv := p.Getenv
	p.Getenv = func(name string) (string, bool) {
		if v, ok := fixed[name]; ok {
			return v, true
		}
		return getenv(name)
	}
	if err := p.App.Chdir(dir); err != nil {
		return nil, fmt.Errorf("changing to the directory of run %s: %w", plan.ID, err)
	}
	p.Dir = dir
	return missing, nil
}

// gather reads passwords, variables and the inventory.
func gather(ctx context.Context, j *cli.Session, opt *hostOptions, playbookDir string) (run.Request, error) {
	r := opt.request()
	if err := j.AskPasswords(ctx, &r.Login, opt.ConnectOptions, opt.BecomeOptions); err != nil {
		return r, err
	}
	if err := j.LoadSecrets(ctx, opt.VaultOptions); err != nil {
		return r, err
	}
	return r, j.Gather(ctx, r.ExtraVars, r.Inventory, playbookDir, false)
}

// warnMissing names the options of a run that a failed command went without.
func warnMissing(j *cli.Session, id string, missing []string) {
	if len(missing) > 0 {
		j.Display.Note("Run %s had options whose values are not recorded: %s. Pass them again if they are needed to reach the hosts.", id, record.Cell(strings.Join(missing, ", ")))
	}
}
