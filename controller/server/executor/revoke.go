package executor

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/projects"
)

// revokeWithin bounds how long all hosts of a project may take.
const revokeWithin = 15 * time.Minute

// Revoke takes keys of controllers off the hosts of all projects, so that whoever has them
// has to log in over SSH again. It goes on after it returned; the log says how it ended. The
// keys of this server stay.
func (e *Executor) Revoke(ctx context.Context, keys []string) error {
	own, err := e.ownKeys(ctx)
	if err != nil {
		return err
	}
	for _, p := range e.Projects.List() {
		for _, key := range keys {
			if slices.Contains(own[""], key) || slices.Contains(own[p.Name], key) {
				continue
			}
			for _, j := range reaches(p) {
				e.work.Go(func() { e.revoke(context.WithoutCancel(ctx), p, key, j) }) // ends with revokeWithin
			}
		}
	}
	return nil
}

// ownKeys are those that runs of this server used. A run that works as another user can name
// any, so that its keys are those of its project alone; the others are under "".
func (e *Executor) ownKeys(ctx context.Context) (map[string][]string, error) {
	keys, err := e.DB.RequestedRunKeys(ctx)
	out := map[string][]string{}
	for _, k := range keys {
		if u, _ := e.Projects.User(k.Project); u == nil {
			k.Project = ""
		}
		out[k.Project] = append(out[k.Project], k.Key)
	}
	return out, err
}

// reaches are the different ways in which the jobs of a project reach hosts.
func reaches(p *projects.Project) (out []*model.Definition) {
	for _, j := range p.Jobs {
		if d := accessOf(j); !slices.ContainsFunc(out, func(o *model.Definition) bool { return reflect.DeepEqual(o, d) }) {
			out = append(out, d)
		}
	}
	return out
}

func (e *Executor) revoke(ctx context.Context, p *projects.Project, key string, j *model.Definition) {
	e.Access.Log(ctx, "key revoked", key, e.onHosts(ctx, p, j, "agent", "keys", "--revoke", key))
}

// SpreadRevocations has all hosts told at once of a server that was shut out. Each later run
// tells its hosts, too.
func (e *Executor) SpreadRevocations() { signal(e.revocations) }

// contactHosts asks all hosts a question. The revoked keys travel with every link.
func (e *Executor) contactHosts(ctx context.Context) {
	for _, p := range e.Projects.List() {
		for _, j := range reaches(p) {
			e.Access.Log(ctx, "key revoked", "of an evicted server", e.onHosts(ctx, p, j, "ask", "kernel"))
		}
	}
}

// onHosts runs a command of volant on the inventory of a job, and says for the log where it worked.
func (e *Executor) onHosts(ctx context.Context, p *projects.Project, j *model.Definition, command ...string) string {
	ctx, cancel := context.WithTimeout(ctx, revokeWithin)
	defer cancel()
	cmd, files, err := e.hostCommand(ctx, p, j, command)
	if err != nil {
		return fmt.Sprintf("not on the hosts of %s: %s", p.Name, err)
	}
	var said bytes.Buffer
	cmd.Stderr = &said
	if err = files.Start(cmd); err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		text, _, _ := strings.Cut(strings.TrimSpace(e.hideEnv(ctx, p.Name, j, said.String())), "\n")
		return fmt.Sprintf("not on all hosts of %s: %s (%s)", p.Name, text, err)
	}
	return "on the hosts of " + p.Name
}

// RemoveUser removes a user, and revokes the controller keys that nobody else uses.
func (e *Executor) RemoveUser(ctx context.Context, name, reason string) error {
	if err := e.Access.Remove(ctx, name, reason); err != nil {
		return err
	}
	keys, err := e.Access.Keys(ctx, name)
	var alone []string
	for _, k := range keys {
		if len(k.Others(name)) == 0 {
			alone = append(alone, k.Fingerprint)
		}
	}
	if err == nil {
		err = e.Revoke(ctx, alone)
	}
	if err != nil {
		e.Log.Error("Revoking the keys of a removed user failed", "person", name, "error", err)
	}
	return nil
}
