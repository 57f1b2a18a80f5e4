package executor

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"volant/controller/record"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/osuser"
	"volant/internal/jobenv"
	"volant/internal/masking"
)

// EnvOf returns the environment of a job for its spec.
func EnvOf(j *jobs.Job) map[string]model.EnvVar {
	if len(j.Env) == 0 {
		return nil
	}
	out := map[string]model.EnvVar{}
	for name, v := range j.Env {
		env := model.EnvVar{Secret: v.Secret, File: v.File}
		if v.Value != nil {
			if env.Text, env.Value = *v.Value, new(record.Secrets).Hide(*v.Value); record.SecretName(name) {
				env.Value = record.Hidden
			}
		}
		out[name] = env
	}
	return out
}

// jobEnviron returns the variables of a job's env, and shares its files.
func (e *Executor) jobEnviron(ctx context.Context, project string, d *model.Definition, files *osuser.Files) (environ []string, err error) {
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
			return nil, userError("The secret %s cannot be the value of %s: it has a NUL character or more than 100 KiB. Add file: true.", v.Secret, name)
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

// hideEnv masks the secrets of a job's env in the output of a command that has no record.
func (e *Executor) hideEnv(ctx context.Context, project string, d *model.Definition, text string) string {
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

// requestEnviron returns the variables that describe a request to its run. They include the
// Ansible variables that AWX defines, for playbooks that were written for it.
func (e *Executor) requestEnviron(q *model.Request) []string {
	id := strconv.FormatInt(q.ID, 10)
	awx := map[string]any{"job_id": q.ID, "job_template_name": q.Job, "job_type": "run", "job_launch_type": "manual"}
	switch q.Requester.Kind {
	case model.ByUser:
		awx["user_name"] = q.Requester.Name
	case model.BySchedule:
		awx["job_launch_type"], awx["schedule_name"] = "scheduled", cmp.Or(e.scheduleName(q), q.Job)
	case model.ByWatch, model.ByRemediation:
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
	awx["inventory_name"] = strings.Join(launched(q.RunSpec).Inventories, ",")
	if host, err := os.Hostname(); err == nil {
		awx["execution_node"] = host
	}
	url := e.Address + "/requests/" + id
	vars := map[string]any{"volant_run_url": url}
	for name, v := range awx {
		vars["awx_"+name], vars["tower_"+name] = v, v
	}
	text, _ := json.Marshal(vars) // strings and numbers
	return []string{
		"VOLANT_JOB=" + q.FullName(), "VOLANT_REQUEST=" + id, "VOLANT_REQUESTED_BY=" + q.Requester.Name, "VOLANT_RUN_URL=" + url,
		jobenv.AnsibleVariables + "=" + string(text),
	}
}

// scheduleName returns the name of the schedule that made a request. It is "" if that has none, or
// if several schedules make the same request.
func (e *Executor) scheduleName(q *model.Request) string {
	_, j, err := e.currentJob(q)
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
