package runner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"volant/controller/server/jobs"
	"volant/controller/server/osuser"
	"volant/controller/server/projects"
)

// revokeWithin bounds how long all hosts of a project may take.
const revokeWithin = 15 * time.Minute

// Revoke takes keys of controllers off the hosts of all projects, so that whoever has them
// has to log in over SSH again. It goes on after it returned; the log says how it ended. The
// keys of this server stay.
func (r *Runner) Revoke(ctx context.Context, keys []string) error {
	own, err := r.ownKeys(ctx)
	if err != nil {
		return err
	}
	for _, p := range r.Projects.List() {
		for _, key := range keys {
			if slices.Contains(own[""], key) || slices.Contains(own[p.Name], key) {
				continue
			}
			for _, j := range reaches(p) {
				r.work.Go(func() { r.revoke(context.WithoutCancel(ctx), p, key, j) }) // ends with revokeWithin
			}
		}
	}
	return nil
}

// ownKeys are those that runs of this server used. A run that works as another user can name
// any, so that its keys are those of its project alone; the others are under "".
func (r *Runner) ownKeys(ctx context.Context) (_ map[string][]string, err error) {
	rows, err := r.DB.Read().QueryContext(ctx, `SELECT DISTINCT coalesce(q.project, ''), r.controller FROM runs r LEFT JOIN requests q ON q.id = r.request
		WHERE r.request > 0 AND r.origin = '' AND r.controller <> ''`)
	if err != nil {
		return nil, fmt.Errorf("reading the keys of the server: %w", err)
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	out := map[string][]string{}
	for rows.Next() {
		var project, key string
		if err := rows.Scan(&project, &key); err != nil {
			return nil, fmt.Errorf("reading the keys of the server: %w", err)
		}
		if u, _ := r.Projects.User(project); u == nil {
			project = ""
		}
		out[project] = append(out[project], key)
	}
	return out, rows.Err()
}

// reaches are the different ways in which the jobs of a project reach hosts.
func reaches(p *projects.Project) (out []*jobs.Job) {
	var had []string
	for _, j := range p.Jobs {
		only := &jobs.Job{Inventory: j.Inventory, SSHKey: j.SSHKey, Vault: j.Vault}
		var from []string
		for _, i := range only.Inventory {
			from = append(from, i.Value)
		}
		way := fmt.Sprintf("%q %q %q", only.SSHKey, only.Vault, from)
		if !slices.Contains(had, way) {
			had, out = append(had, way), append(out, only)
		}
	}
	return out
}

func (r *Runner) revoke(ctx context.Context, p *projects.Project, key string, j *jobs.Job) {
	r.Access.Log(ctx, "key revoked", key, r.onHosts(ctx, p, j, "agent", "keys", "--revoke", key))
}

// SpreadRevocations has all hosts told at once of a server that was shut out. Each later run
// tells its hosts, too.
func (r *Runner) SpreadRevocations() {
	select {
	case r.revocations <- struct{}{}:
	default:
	}
}

// contactHosts asks all hosts a question. The revoked keys travel with every link.
func (r *Runner) contactHosts(ctx context.Context) {
	for _, p := range r.Projects.List() {
		for _, j := range reaches(p) {
			r.Access.Log(ctx, "key revoked", "of a server that was shut out", r.onHosts(ctx, p, j, "ask", "kernel"))
		}
	}
}

// onHosts runs a command of volant on the inventory of a job, and says for the log where it worked.
func (r *Runner) onHosts(ctx context.Context, p *projects.Project, j *jobs.Job, command ...string) string {
	ctx, cancel := context.WithTimeout(ctx, revokeWithin)
	defer cancel()
	u, userErr := r.Projects.User(p.Name)
	texts := osuser.Files{User: u}
	args, err := r.command(ctx, &Request{Project: p.Name}, j, nil, &texts)
	if err = errors.Join(userErr, err); err != nil {
		return fmt.Sprintf("not on the hosts of %s: %s", p.Name, err)
	}
	needed, _ := r.Projects.RunEnviron(p.Name) // the inventory may do without
	cmd := exec.CommandContext(ctx, r.Program, append(command, args[1:]...)...)
	cmd.Dir, cmd.Env = r.Projects.Path(p.Name), append(r.Projects.Environ(p.Name), needed...)
	u.Prepare(cmd)
	var said bytes.Buffer
	cmd.Stderr, cmd.WaitDelay = &said, time.Second
	if err = texts.Start(cmd); err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		text, _, _ := strings.Cut(strings.TrimSpace(said.String()), "\n")
		return fmt.Sprintf("not on all hosts of %s: %s (%s)", p.Name, text, err)
	}
	return "on the hosts of " + p.Name
}
