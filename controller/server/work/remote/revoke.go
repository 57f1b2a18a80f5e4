package remote

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/runspec"
	"volant/internal/wait"
)

// Revoke removes controller keys from the hosts of all projects, so that their holders must log in over SSH
// again. It continues in the background and logs the result. The keys of this server stay.
func (rm *Service) Revoke(ctx context.Context, keys []string) error {
	own, err := rm.OwnKeys(ctx)
	if err != nil {
		return err
	}
	for _, p := range rm.Projects.List() {
		for _, key := range keys {
			if slices.Contains(own[""], key) || slices.Contains(own[p.Name], key) {
				continue
			}
			for _, j := range reaches(p) {
				rm.Work.Go(func() { rm.revoke(context.WithoutCancel(ctx), p, key, j) }) // ends with revokeWithin
			}
		}
	}
	return nil
}

// OwnKeys returns the keys that this server's runs used. A run as another user can claim any key, so its keys
// count only for its project; the others are under "".
func (rm *Service) OwnKeys(ctx context.Context) (map[string][]string, error) {
	keys, err := rm.DB.RequestedRunKeys(ctx)
	out := map[string][]string{}
	for _, k := range keys {
		if u, _ := rm.Projects.User(k.Project); u == nil {
			k.Project = ""
		}
		out[k.Project] = append(out[k.Project], k.Key)
	}
	return out, err
}

// reaches returns the distinct ways in which the jobs of a project reach hosts.
func reaches(p *projects.Project) (out []*model.Definition) {
	for _, j := range p.Jobs {
		if d := runspec.AccessOf(j); !slices.ContainsFunc(out, func(o *model.Definition) bool { return reflect.DeepEqual(o, d) }) {
			out = append(out, d)
		}
	}
	return out
}

func (rm *Service) revoke(ctx context.Context, p *projects.Project, key string, j *model.Definition) {
	rm.Access.Log(ctx, "key revoked", key, rm.onHosts(ctx, p, j, "agent", "keys", "--revoke", key))
}

// SpreadRevocations immediately tells all hosts about a server that was shut out. Each later run also tells its hosts.
func (rm *Service) SpreadRevocations() { wait.Signal(rm.revocations) }

// contactHosts sends a question to all hosts. Every connection carries the revoked keys.
func (rm *Service) contactHosts(ctx context.Context) {
	for _, p := range rm.Projects.List() {
		for _, j := range reaches(p) {
			rm.Access.Log(ctx, "key revoked", "of an evicted server", rm.onHosts(ctx, p, j, "ask", "kernel"))
		}
	}
}

// onHosts runs a command of volant on the inventory of a job, and describes the result for the log.
func (rm *Service) onHosts(ctx context.Context, p *projects.Project, j *model.Definition, command ...string) string {
	ctx, cancel := context.WithTimeout(ctx, executor.RevokeWithin)
	defer cancel()
	cmd, files, err := rm.Executor.HostCommand(ctx, p, j, command)
	if err != nil {
		return fmt.Sprintf("not on the hosts of %s: %s", p.Name, err)
	}
	var said bytes.Buffer
	cmd.Stderr = &said
	if err := files.Run(cmd); err != nil {
		text, _, _ := strings.Cut(strings.TrimSpace(rm.Executor.HideEnv(ctx, p.Name, j, said.String())), "\n")
		return fmt.Sprintf("not on all hosts of %s: %s (%s)", p.Name, text, err)
	}
	return "on the hosts of " + p.Name
}

// RemoveUser removes a user, and revokes the controller keys that nobody else uses.
func (rm *Service) RemoveUser(ctx context.Context, name, reason string) error {
	if err := rm.Access.Remove(ctx, name, reason); err != nil {
		return err
	}
	keys, err := rm.Access.Keys(ctx, name)
	var alone []string
	for _, k := range keys {
		if len(k.Others(name)) == 0 {
			alone = append(alone, k.Fingerprint)
		}
	}
	if err == nil {
		err = rm.Revoke(ctx, alone)
	}
	if err != nil {
		rm.Log.Error("Revoking the keys of a removed user failed", "person", name, "error", err)
	}
	return nil
}
