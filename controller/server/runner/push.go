package runner

import (
	"context"
	"slices"

	"volant/controller/server/auth"
	"volant/controller/server/store"
)

// pushes is who asks for runs that follow a push.
const pushes = "push"

// pushed asks for the jobs that run when the branch moves. Several pushes while one waits
// are one run.
func (r *Runner) pushed(ctx context.Context, name, branch string, record func(*store.Tx) error) error {
	if err := r.DB.Update(ctx, record); err != nil {
		return err
	}
	open, err := r.Open(ctx)
	if err != nil {
		r.Log.Error("Jobs that follow a push cannot be asked for", "project", name, "error", err)
		return err
	}
	ctx = auth.With(ctx, &auth.Person{Name: pushes, Role: auth.Operator})
	for _, j := range r.Projects.Get(name).Jobs {
		if j.Push == "" || j.Push != branch {
			continue
		}
		if slices.ContainsFunc(open, func(q *Request) bool { return q.Project == name && q.Job == j.Name && q.State != Running }) {
			continue
		}
		if _, err := r.Ask(ctx, name, j.Name, Options{}, "The branch moved."); err != nil {
			r.Log.Warn("A job does not follow a push", "project", name, "job", j.Name, "error", err)
		}
	}
	return nil
}

// inUse returns the directories of the runs that this server started.
func (r *Runner) inUse() (dirs []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.children {
		dirs = append(dirs, c.dir)
	}
	return dirs
}
