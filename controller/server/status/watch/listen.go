package watch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/reconcile"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
)

// JobService implements Jobs, and says which hosts are watched.
type JobService struct {
	*core.Env
	Executor   *executor.Executor
	Requests   *requests.Service
	Reconciler *reconcile.Service
}

// listeningServer returns the ID of the server that runs the listeners of a project, or "". All
// servers choose the one that has been up longest, so one that joins takes nothing over.
func (js *JobService) listeningServer(servers []model.Server, project string) string {
	servers = slices.DeleteFunc(slices.Clone(servers), func(s model.Server) bool {
		if js.Cluster.Is(s.ID) {
			return !s.Up() || s.Draining || !js.Projects.Runnable()[project]
		}
		return !s.Up() || s.Draining || js.Cluster.LacksProject(s.ID, project)
	})
	if len(servers) == 0 {
		return ""
	}
	return slices.MinFunc(servers, func(a, b model.Server) int { return cmp.Or(a.Started.Compare(b.Started), strings.Compare(a.ID, b.ID)) }).ID
}

// WatchedHere implements Jobs.
func (js *JobService) WatchedHere(ctx context.Context) (_ map[Name]string, err error) {
	here := map[Name]string{}
	var servers []model.Server
	for project, j := range js.AllJobs {
		if !j.Watch.On {
			continue
		}
		if servers == nil {
			if servers, err = js.DB.Servers(ctx); err != nil {
				return nil, err
			}
		}
		if js.listeningServer(servers, project) == js.Cluster.ID {
			access, _ := json.Marshal([]any{runspec.AccessOf(j), j.Env, j.Limit, j.Vars, j.Secrets, runspec.PlaybookDir(j)}) // the job was checked for this
			here[Name{Project: project, Job: j.Name}] = string(access)
		}
	}
	return here, nil
}

// WatchedContent implements Jobs.
func (js *JobService) WatchedContent(ctx context.Context, project, job string) (string, error) {
	p := js.Projects.Get(project)
	content, _, _ := js.Projects.Content(p) // without a digest, listeners are replaced by age
	files := fmt.Sprint(content)
	if j, _ := p.Job(job); j == nil || !slices.Contains(runspec.Values(j.Inventory), jobs.Enrolled) {
		return files, nil
	}
	enrolled, err := js.EnrolledDigest(ctx)
	return store.Digest(files, string(enrolled[:])), err
}

// Listen implements Jobs. The process ends with its standard input, and so with the server.
func (js *JobService) Listen(ctx context.Context, project, job string, talk func(io.Writer, io.Reader) error) error {
	p := js.Projects.Get(project)
	j, err := p.Job(job)
	if err != nil {
		return err
	}
	scope, scopeErr := js.Executor.WatchScope(ctx, project, job)
	d, err := runspec.DefinitionOf(j)
	if err = cmp.Or(err, scopeErr); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd, files, err := js.Executor.HostCommand(ctx, p, d, listenArgs(j, scope))
	if err != nil {
		return err
	}
	vars, err := js.Executor.VarArgs(ctx, model.RunSpec{Project: project, Definition: d}, nil, files) // they may say how to connect
	if err != nil {
		return err
	}
	cmd.Args, cmd.SysProcAttr = append(cmd.Args, vars...), cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.SysProcAttr.Setsid = true
	cmd.Cancel = func() error { return files.User.Signal(-cmd.Process.Pid, syscall.SIGKILL) } // with its ssh clients
	requests, inErr := cmd.StdinPipe()
	lines, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return err
	}
	if err := files.Start(cmd); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = lines.Close() })() // a process that has left the session may hold it open
	if err = talk(requests, lines); err != nil {
		cancel()
	}
	// Its messages may hold secrets, which only the record of a run masks.
	return fmt.Errorf("its listener ended (%w). The inventory may have an error; preview the job to see the details", cmp.Or(err, cmd.Wait(), io.EOF))
}

func listenArgs(j *jobs.Job, scope string) []string {
	args := []string{"agent", "listen", "--scope=" + scope, "--playbook-dir=" + runspec.PlaybookDir(j)}
	if j.Limit != "" {
		args = append(args, "--limit="+j.Limit)
	}
	return args
}

// WatchStatuses returns what is known about watching, as far as the caller may view it. Empty arguments do not filter.
func (js *JobService) WatchStatuses(ctx context.Context, project, job, host string) ([]model.WatchStatus, error) {
	list, err := js.DB.WatchStatuses(ctx, project, job, host)
	if len(list) == 0 {
		return nil, err
	}
	servers, err := js.DB.Servers(ctx)
	watched, listening := map[string]bool{}, map[string]bool{}
	for project, j := range js.AllJobs {
		watched[project+"/"+j.Name] = j.Watch.On
		if j.Watch.On {
			listening[project] = js.listeningServer(servers, project) != ""
		}
	}
	list = slices.DeleteFunc(list, func(s model.WatchStatus) bool { return !watched[s.Project+"/"+s.Job] })
	for i, s := range list {
		if !listening[s.Project] {
			list[i].Problem = noListener
		}
	}
	return list, err
}

const noListener = "No server listens: all that have the project are drained or down."

// WatchCounts counts the hosts of a watched job.
func (js *JobService) WatchCounts(ctx context.Context, project, job string) (model.WatchCounts, error) {
	c, err := js.DB.WatchCounts(ctx, project, job)
	servers, serversErr := js.DB.Servers(ctx)
	if js.listeningServer(servers, project) == "" {
		c = model.WatchCounts{Problems: c.Watched + c.Problems, Outage: noListener}
	}
	return c, cmp.Or(err, serversErr)
}

// ForgetWatches deletes the statuses of jobs that are not watched.
func (js *JobService) ForgetWatches(ctx context.Context, _ time.Time) error {
	names, err := js.DB.WatchedJobs(ctx)
	if len(names) == 0 {
		return err
	}
	servers, err := js.DB.Servers(ctx)
	for i := 0; i < len(names) && err == nil; i++ {
		project, job := names[i][0], names[i][1]
		j, unknown := js.Projects.Job(project, job)
		server := js.listeningServer(servers, project)
		if (j == nil || !j.Watch.On) && !errors.As(unknown, new(projects.NotReadyError)) && (server == "" || js.Cluster.Is(server)) {
			err = js.DB.Update(ctx, func(tx *store.Tx) error { return tx.DeleteWatchStatuses(ctx, project, job, "") })
		}
	}
	return err
}
