package executor

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/inputs"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
	"volant/internal/jobenv"
)

// maxConfirmedText keeps jobenv.ConfirmedVariables below the kernel's limit. Without that variable,
// the hosts stay pending.
const maxConfirmedText = 100 << 10

// inputEnviron returns the variables by which a run reports its secrets and learns which hosts its
// tasks see, or by which a listing reports the inventory.
func (e *Executor) inputEnviron(ctx context.Context, s model.RunSpec, p *projects.Project, files *osuser.Files) (env []string, _ error) {
	o := s.Options
	switch {
	case o.ListVariables != nil:
		return []string{jobenv.ListVariables + "=" + files.Add(strings.Join(o.ListVariables, "\n")+"\n")}, nil
	case o.Undo != nil || o.Command != nil:
		return nil, nil
	}

	digests, err := e.secretDigests(ctx, s)
	if err != nil {
		return nil, err
	}
	if len(digests) > 0 {
		text, _ := json.Marshal(digests) // it has only strings
		env = append(env, jobenv.SecretDigests+"="+string(text))
	}
	if r := s.Definition.Rollout; r != nil && o.MakesPlan() {
		text, _ := json.Marshal(jobenv.WaveQuestions{Patterns: r.Patterns(), By: r.By}) // it has only strings
		env = append(env, jobenv.Waves+"="+string(text))
	}
	if tags := e.skippableTags(s); len(tags) > 0 {
		env = append(env, jobenv.SkippableTags+"="+strings.Join(tags, "\n"))
	}
	confirmed, err := e.History.ConfirmedVariables(model.Unrestricted(ctx), s.Project, s.Job, e.Now())
	if err != nil {
		return nil, err
	}
	if names := strings.Join(confirmed, "\n"); names != "" && len(names) <= maxConfirmedText && !strings.Contains(names, "\x00") {
		env = append(env, jobenv.ConfirmedVariables+"="+names)
	}
	if o.Converge != nil && len(o.Converge.Groups) > 0 {
		env = append(env, jobenv.RequiredGroups+"="+strings.Join(o.Converge.Groups, "\n"))
	}
	if hasAutomaticLimit(s) {
		env = append(env, jobenv.AutomaticLimit+"=true")
	}
	if !s.FollowsInventory() || o.OtherHosts() {
		return env, nil
	}

	visible, err := e.DB.VisibleHosts(model.Unrestricted(ctx), s.Project, s.Job)
	if visible == nil {
		return env, err
	}

	isRequestedRun := o.RunsJob() && o.Converge == nil
	if isRequestedRun && visible.Incomplete != "" {
		return nil, model.Errorf("This run could drop hosts that have enrolled since the backup. %s "+
			"To run it anyway, add the group to allow_empty of converge.", visible.Incomplete)
	}
	if isRequestedRun && len(visible.Lost) > 0 {
		return nil, model.Errorf("No host of the group %s has connected and converged since the restore, so this run could drop the hosts that serve now. "+
			"First confirm the other jobs, so that hosts can enroll again. If the group is no longer needed, add it to allow_empty of converge.", visible.Lost[0])
	}

	// A schedule or a push must not write the empty list that follow has refused.
	if s.Requester.Kind.IsTrigger() && isRequestedRun && len(visible.Unready) > 0 {
		env = append(env, jobenv.RequiredGroups+"="+strings.Join(visible.Unready, "\n"))
	}

	// A host in neither list has arrived this moment, unless the run has another inventory than the
	// listing.
	lines := slices.Concat([]string{jobenv.ExceptHosts}, visible.Waiting)
	sameInventory := visible.Sources != "" && visible.Sources == e.InventoryDigest(p, s.Definition)
	if o.Converge != nil || sameInventory {
		lines = slices.Concat([]string{jobenv.OnlyHosts}, visible.Ready)
	}
	return append(env, jobenv.VisibleHosts+"="+files.Add(strings.Join(lines, "\n")+"\n")), nil
}

// hasAutomaticLimit reports whether a run gets jobenv.AutomaticLimit.
func hasAutomaticLimit(s model.RunSpec) bool {
	byServer := slices.Contains([]model.RequesterKind{model.ByConverge, model.ByRemediation, model.ByWatch}, s.Requester.Kind)
	return s.Options.Limited() && (byServer || s.Options.Remediation != nil)
}

// skippableTags returns jobenv.SkippableTags, or nil if the run may leave out such tasks itself.
func (e *Executor) skippableTags(s model.RunSpec) []string {
	j, err := e.Projects.Job(s.Project, s.Job)
	if err != nil || s.Options.Variant() {
		return nil
	}

	tags := slices.Concat(j.Converge.SkipTags, j.Remediate.SkipTags)
	tags = slices.DeleteFunc(tags, func(tag string) bool { return slices.Contains(j.SkipTags, tag) })
	skipped := runspec.Launched(s).SkipTags
	if slices.ContainsFunc(tags, func(tag string) bool { return slices.Contains(skipped, tag) }) {
		return nil
	}
	return tags
}

// InventoryDigest identifies the inventory sources of a job and their files. It is "" if they
// cannot be read.
func (e *Executor) InventoryDigest(p *projects.Project, d *model.Definition) string {
	files, err := e.Projects.FilesDigest(p, d.Inventories)
	if err != nil || len(d.Inventories) == 0 {
		return ""
	}
	return store.Digest(append([]string{files}, d.Inventories...)...)
}

// secretDigests returns jobenv.SecretDigests. It must be called before the values are read: if a
// secret changes in between, the run then counts as outdated, and not the other way round.
func (e *Executor) secretDigests(ctx context.Context, s model.RunSpec) (map[string]string, error) {
	secretOf := map[string]string{}
	for variable, secret := range s.Definition.Secrets {
		secretOf[inputs.VariableKey(variable, secret)] = secret
	}
	for variable, v := range s.Definition.Env {
		if v.Secret != "" {
			secretOf[inputs.EnvironmentKey(variable, v.Secret)] = v.Secret
		}
	}

	digests := map[string]string{}
	for key, secret := range secretOf {
		digest, err := e.Projects.SecretDigest(ctx, s.Project, secret)
		if err != nil {
			if _, readErr := e.Projects.Secret(ctx, s.Project, secret); readErr != nil {
				return nil, readErr
			}
			// Only the key is missing, which did not keep the job from running in earlier releases.
			e.Log.Warn("A change of a secret will go unnoticed", "project", s.Project, "job", s.Job, "secret", secret, "error", err)
			continue
		}
		digests[key] = digest
	}
	return digests, nil
}

// hasConvergedHosts reports whether a job has hosts with its release. A revision whose plays then
// match no host has a mistake, and must not be released: all those hosts would depart.
func (e *Executor) hasConvergedHosts(ctx context.Context, s model.RunSpec) (bool, error) {
	rows, err := e.DB.Convergences(model.Unrestricted(ctx), s.Project, s.Job, "")
	return slices.ContainsFunc(rows, func(c model.Convergence) bool {
		return c.HasRelease() && model.HasManagedHost([]string{c.Host})
	}), err
}
