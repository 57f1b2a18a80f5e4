package executor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
	"volant/internal/jobenv"
	"volant/internal/masking"
)

// JobEnviron returns the variables of a job's env, and shares its files.
func (e *Executor) JobEnviron(ctx context.Context, project string, d *model.Definition, files *osuser.Files) (environ []string, err error) {
	var list []jobenv.Variable
	for _, name := range slices.Sorted(maps.Keys(d.Env)) {
		v, read := d.Env[name], e.Projects.Secret
		if v.File {
			read = e.Projects.SecretFile
		}
		if v.Secret != "" {
			if v.Text, err = read(ctx, project, v.Secret); err != nil {
				return nil, err
			}
		}
		switch {
		case v.File:
			files.Share(name, v.Text)
		case !jobs.FitsEnv(v.Text):
			return nil, model.Errorf("The secret %s cannot be the value of %s: it has a NUL character or more than 100 KiB. Add file: true.", v.Secret, name)
		default:
			environ = append(environ, name+"="+v.Text)
		}
		list = append(list, jobenv.Variable{Name: name, Secret: v.Secret != "" || v.File && record.SecretName(name), File: v.File})
	}
	if len(list) > 0 {
		environ = append(environ, jobenv.Encode(list))
	}
	return environ, nil
}

// HideEnv masks the secrets of a job's env in the output of a command that has no record.
func (e *Executor) HideEnv(ctx context.Context, project string, d *model.Definition, text string) string {
	secrets := record.Secrets{Masker: masking.New()}
	for _, v := range d.Env {
		if v.Secret != "" {
			value, err := e.Projects.Secret(ctx, project, v.Secret)
			if err != nil {
				return err.Error()
			}
			secrets.AddDocument(value)
		}
	}
	return secrets.Hide(text)
}

// RequestEnviron returns the variables that describe a request to its run. They include the
// Ansible variables that AWX defines, for playbooks that were written for it.
func (e *Executor) RequestEnviron(q *model.Request) []string {
	id := strconv.FormatInt(q.ID, 10)
	awx := map[string]any{"job_id": q.ID, "job_template_name": q.Job, "job_type": "run", "job_launch_type": "manual"}
	switch q.Requester.Kind {
	case model.ByUser:
		awx["user_name"] = q.Requester.Name
	case model.BySchedule:
		awx["job_launch_type"], awx["schedule_name"] = "scheduled", cmp.Or(e.scheduleName(q), q.Job)
	case model.ByWatch, model.ByRemediation, model.ByConverge:
		awx["job_launch_type"] = "callback"
	case model.ByPush, model.ByAlert:
		awx["job_launch_type"] = "webhook"
	}
	if q.Attempt > 1 {
		awx["job_launch_type"] = "relaunch"
	}
	if q.Options.Check {
		awx["job_type"] = "check"
	}
	awx["project_revision"], awx["project_scm_branch"] = q.Content.Commit, e.Settings.Current().Projects[q.Project].ConfiguredRef().Short()
	if q.Options.Ref != "" {
		awx["job_scm_branch"] = q.Options.Ref
	}
	awx["inventory_name"] = strings.Join(runspec.Launched(q.RunSpec).Inventories, ",")
	if host, err := os.Hostname(); err == nil {
		awx["execution_node"] = host
	}
	url := e.Address + "/requests/" + id
	vars := map[string]any{"volant_run_url": url, jobenv.TriggerVariable: q.Requester.Kind}
	if q.Requester.Kind == model.ByRemediation && q.Options.Check { // it must see the tasks that a repair leaves out
		vars[jobenv.TriggerVariable] = "verification"
	}
	for name, v := range awx {
		vars["awx_"+name], vars["tower_"+name] = v, v
	}
	text, _ := json.Marshal(vars) // strings and numbers
	environ := []string{
		"VOLANT_JOB=" + q.FullName(), "VOLANT_REQUEST=" + id, "VOLANT_REQUESTED_BY=" + q.Initiator(), "VOLANT_RUN_URL=" + url,
		jobenv.AnsibleVariables + "=" + string(text),
	}
	if q.Options.Check {
		environ = append(environ, jobenv.ReadOnlyCheck+"=true")
	}
	if q.Requester.Kind == model.ByWatch { // an uninstall causes such a check
		environ = append(environ, jobenv.NoInstall+"=true")
	}
	return environ
}

// scheduleName returns the name of the schedule that made a request. It is "" if that has none, or
// if several schedules make the same request.
func (e *Executor) scheduleName(q *model.Request) string {
	_, j, err := e.CurrentJob(q)
	if err != nil {
		return ""
	}
	if s := j.Schedule(q.Options.Schedule); s != nil {
		return s.Name
	}
	same := slices.DeleteFunc(slices.Clone(j.Schedules), func(s jobs.Schedule) bool { return s.Distinct() || (s.Check || j.Check) != q.Options.Check })
	if len(same) != 1 {
		return ""
	}
	return same[0].Name
}

// PassPlanRecipient asks the run that plans a request for the diffs of private files, if its job has
// plan_private_diffs.
func (e *Executor) PassPlanRecipient(s model.RunSpec, cmd *exec.Cmd) error {
	if s.Options.PlanFor == 0 || !s.Definition.PlanPrivateDiffs {
		return nil
	}
	identity, err := e.Projects.PlanIdentity(s.Project)
	if errors.Is(err, store.ErrUnavailable) {
		return err
	}
	if err != nil {
		return model.Errorf("The project's key for plan_private_diffs is unavailable: %s.", err)
	}
	cmd.Env = append(cmd.Env, jobenv.PlanRecipient+"="+identity.Recipient().String())
	return nil
}

// WatchScope identifies a job among all that may reach a host.
func (e *Executor) WatchScope(ctx context.Context, project, job string) (string, error) {
	name, err := e.DB.Installation(ctx)
	return store.Digest(name, project, job), err
}

// WatchEnviron returns the variables that make a run register what it manages.
func (e *Executor) WatchEnviron(ctx context.Context, s model.RunSpec) ([]string, error) {
	w, o := s.Definition.Watch, s.Options
	if w == nil || o.Undo != nil || o.Command != nil || o.OtherHosts() || o.IsComparison() || o.IsPreview() {
		return nil, nil
	}
	if o.Variant() { // it clears no finding, so what it repairs has to cause a check
		if drifted, err := e.DB.JobHasStatus(ctx, s.FullName(), model.HostDrifted); drifted || err != nil {
			return nil, err
		}
	}
	scope, err := e.WatchScope(ctx, s.Project, s.Job)
	environ := []string{jobenv.Watch + "=" + scope}
	if w.Root {
		environ = append(environ, jobenv.WatchAsRoot+"=true")
	}
	if d := s.Definition; len(d.Tags)+len(d.SkipTags) > 0 && !o.Variant() && o.Plan == nil { // a plan has its own tags
		environ = append(environ, jobenv.WatchOwnTags+"=true")
	}
	if !o.Check || err != nil {
		return environ, err
	}

	undone, err := e.undoneHosts(ctx, s)
	if undone != "" {
		environ = append(environ, jobenv.WatchUndone+"="+undone)
	}
	return environ, err
}

// undoneHosts returns the value of jobenv.WatchUndone. Those hosts still watch what the undone run
// managed. No check would reach the task of a release directory that the undo has removed, so its
// hint would stay.
func (e *Executor) undoneHosts(ctx context.Context, s model.RunSpec) (string, error) {
	const maxBytes = 100_000 // Linux allows 128 KiB for a variable
	ctx = model.Unrestricted(ctx)
	job, err := e.DB.JobID(ctx, s.FullName())
	if err != nil {
		return "", err
	}
	results, err := e.DB.HostsAfterUndo(ctx, job)

	hosts := s.Options.Hosts
	if len(hosts) == 0 {
		hosts = slices.Sorted(maps.Keys(results))
	}
	var list strings.Builder
	for _, host := range hosts {
		if _, isUndone := results[host]; isUndone && list.Len()+len(host) < maxBytes {
			list.WriteString(host + "\n")
		}
	}
	return list.String(), err
}
