package runner

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/auth"
)

// Waits says what a request waits for, "" when it begins at the next look.
func (r *Runner) Waits(ctx context.Context, q *Request) (string, error) {
	paused, err := r.Paused(ctx)
	if err != nil {
		return "", err
	}
	if paused.holds(q) {
		return fmt.Sprintf("%s has paused all runs: %s", paused.Who, paused.Reason), nil
	}
	running, err := r.requests(ctx, isOpen+" AND state = 'running' ORDER BY id")
	if err != nil {
		return "", err
	}
	if why, err := r.noServer(ctx, q.Project, running); why != "" || err != nil {
		return why, err
	}
	return r.obstacle(ctx, q, running)
}

// Tells is what a request that has not begun waits for, in plain words.
func (r *Runner) Tells(ctx context.Context, q *Request) (string, error) {
	switch q.State {
	case Asked:
		j, err := r.Projects.Job(q.Project, q.Job)
		if err != nil {
			return err.Error(), nil //nolint:nilerr // this is what it waits for
		}
		text := "Somebody else of the group " + j.Approve + " has to agree"
		if may := slices.DeleteFunc(slices.Clone(r.Settings.Groups[j.Approve]), func(name string) bool { return name == q.Who }); len(may) > 0 {
			text += ": " + strings.Join(may, ", ")
		}
		return text + ".", nil
	case Waiting:
		return r.Waits(ctx, q)
	}
	return "", nil
}

// obstacle is what keeps a request from beginning: its windows, a run of the same job, or
// one of another job on the same hosts. Which hosts a job has is told by its last run; one
// that never ran could be on any.
func (r *Runner) obstacle(ctx context.Context, q *Request, running []*Request) (string, error) {
	if behind, err := r.Projects.Behind(ctx, q.Project); behind || err != nil {
		return "This server has another commit of the project than the others, and fetches it.", err
	}
	j, err := r.Projects.Job(q.Project, q.Job)
	if err != nil {
		if _, ok := r.Settings.Projects[q.Project]; ok {
			if p := r.Projects.Get(q.Project); len(p.Jobs) == 0 && len(p.Errors) > 0 { // the server has started since the last good file
				return "The jobs of the project are not known: " + p.Errors[0], nil
			}
		}
		return "", nil //nolint:nilerr // the start says what is wrong
	}
	if !q.Options.Check && !q.Options.Anyway && !r.InWindow(j) { // it closed while others ran, or before somebody agreed
		return "The windows of the job are closed.", nil
	}
	if !r.Projects.Ready(r.Projects.Get(q.Project), q.Asked) {
		return "What the project needs is being installed: roles, collections, Python packages.", nil
	}
	for _, other := range running {
		if other.ID == q.ID || q.Options.Command != nil || other.Options.Command != nil { // it has just begun; nobody waits for a quick look
			continue
		}
		if other.Project == q.Project && other.Job == q.Job {
			return "Another run of this job goes on.", nil
		}
		if j.Parallel {
			continue
		}
		var known, shared bool
		err := r.DB.Read().QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM host_jobs h JOIN jobs j ON j.id = h.job WHERE j.name = $1)
			AND EXISTS (SELECT 1 FROM host_jobs h JOIN jobs j ON j.id = h.job WHERE j.name = $2),
			EXISTS (SELECT 1 FROM host_jobs a JOIN host_jobs b ON b.host = a.host
				WHERE a.job = (SELECT id FROM jobs WHERE name = $1) AND b.job = (SELECT id FROM jobs WHERE name = $2))`,
			q.Project+"/"+q.Job, other.Project+"/"+other.Job).Scan(&known, &shared)
		switch {
		case err != nil:
			return "", fmt.Errorf("finding which hosts two jobs share: %w", err)
		case shared:
			return fmt.Sprintf("%s/%s runs on the same hosts.", other.Project, other.Job), nil
		case !known:
			return fmt.Sprintf("%s/%s runs, maybe on the same hosts: that is known after the first run of both jobs.", other.Project, other.Job), nil
		}
	}
	return "", nil
}

// MayApprove tells whether the person of ctx can agree to a request.
func (r *Runner) MayApprove(ctx context.Context, q *Request) bool {
	return r.refuseApproval(auth.From(ctx), q) == nil
}

// ForMe are the requests that wait for the person of ctx to agree.
func (r *Runner) ForMe(ctx context.Context) (out []*Request, err error) {
	list, err := r.requests(ctx, isOpen+" AND state = 'asked' ORDER BY id")
	for _, q := range list {
		if r.MayApprove(ctx, q) {
			out = append(out, q)
		}
	}
	return out, err
}
