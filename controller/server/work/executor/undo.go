package executor

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
	"volant/internal/jobenv"
)

// An undo is a request of the job whose run it reverses. It has the commit, the inventory and the
// variables of that run, and the job's current rules and SSH key. A directory has no earlier state,
// so there it has the job as it is now.

// maxUndoRecord bounds the record that an undo gets as a file in memory.
const maxUndoRecord = 1 << 30

func undoArgs(u *model.Undo) []string {
	args := []string{"undo", u.Target()}
	if u.Override {
		args = append(args, "--override")
	}
	for _, item := range u.Keep {
		args = append(args, "--keep="+item)
	}
	if u.Credentials {
		args = append(args, "--restore-credentials")
	}
	if u.Handlers {
		args = append(args, "--run-handlers")
	}
	if u.SkipHTTPCheck {
		args = append(args, "--skip-http-check")
	}
	if u.NoVerify {
		args = append(args, "--no-verify")
	}
	if u.NoDrain {
		args = append(args, "--no-drain")
	}
	if u.Purge {
		args = append(args, "--purge")
	}
	if u.Exact {
		args = append(args, "--exact")
	}
	for _, host := range u.AllowMixed {
		args = append(args, "--allow-mixed="+host)
	}
	return args
}

// needsIdentity reports whether a run depends on undo data.
func needsIdentity(s model.RunSpec) bool {
	return s.Options.Undo != nil || s.Definition != nil && !s.Options.Check &&
		(s.Definition.RevertOnLockout > 0 || s.Definition.Rollout != nil && s.Definition.Rollout.Undo)
}

// LacksIdentity reports whether a run needs an identity that this server cannot decrypt.
func (e *Executor) LacksIdentity(s model.RunSpec) bool {
	if !needsIdentity(s) {
		return false
	}
	_, err := e.Projects.UndoIdentity(s.Project)
	return err != nil
}

// PassUndoData gives a run its project's identity, and an undo the record of its run and the hosts
// that have departed since. Without the identity, a run that does not depend on undo data keeps
// none.
func (e *Executor) PassUndoData(ctx context.Context, s model.RunSpec, cmd *exec.Cmd, files *osuser.Files) error {
	identity, err := e.Projects.UndoIdentity(s.Project)
	switch {
	case err == nil:
		cmd.Env = append(cmd.Env, "VOLANT_UNDO_IDENTITY="+files.Add(identity))
	case errors.Is(err, store.ErrUnavailable):
		return err
	case needsIdentity(s):
		return model.Errorf("The project's key for undo data is unavailable: %s.", err)
	default:
		e.Log.Error("A run keeps no undo data because the project's key is unavailable", "project", s.Project, "job", s.Job, "error", err)
		cmd.Env = append(cmd.Env, "VOLANT_UNDO=off")
	}
	if s.Options.Undo == nil {
		return nil
	}
	_, summary, err := e.History.Summary(ctx, s.Options.Undo.Run)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return model.Errorf("The record of the run to undo was deleted.")
	case err != nil:
		return err
	case summary.Job != s.FullName() || summary.Size > maxUndoRecord:
		return model.Errorf("The record of the run to undo belongs to another job, or is larger than %d GiB.", maxUndoRecord>>30)
	}
	departures, err := e.Departures(ctx, s)
	if err != nil {
		return err
	}
	if hosts := departures.hostsSince(summary.Begun); len(hosts) > 0 {
		cmd.Env = append(cmd.Env, jobenv.DepartedHosts+"="+files.Add(strings.Join(hosts, "\n")))
	}
	text, err := os.ReadFile(summary.Path)
	cmd.Env = append(cmd.Env, jobenv.UndoRecord+"="+files.Add(string(text)))
	return err
}
