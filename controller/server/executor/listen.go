package executor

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

	"volant/controller/server/hints"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/projects"
	"volant/controller/server/store"
)

// listeningServer returns the ID of the server that runs the listeners of a project, or "". All
// servers choose the one that has been up longest, so one that joins takes nothing over.
func (e *Executor) listeningServer(servers []model.Server, project string) string {
	servers = slices.DeleteFunc(slices.Clone(servers), func(s model.Server) bool {
		if e.Cluster.Is(s.ID) {
			return !s.Up() || s.Draining || !e.Projects.Runnable()[project]
		}
		return !s.Up() || s.Draining || e.Cluster.LacksProject(s.ID, project) || e.Cluster.LacksListeners(s.ID)
	})
	if len(servers) == 0 {
		return ""
	}
	return slices.MinFunc(servers, func(a, b model.Server) int { return cmp.Or(a.Started.Compare(b.Started), strings.Compare(a.ID, b.ID)) }).ID
}

// WatchedHere implements hints.Jobs.
func (e *Executor) WatchedHere(ctx context.Context) (_ map[hints.Name]string, err error) {
	here := map[hints.Name]string{}
	var servers []model.Server
	for project, j := range e.AllJobs {
		if !j.Watch.On {
			continue
		}
		if servers == nil {
			if servers, err = e.DB.Servers(ctx); err != nil {
				return nil, err
			}
		}
		if e.listeningServer(servers, project) == e.Cluster.ID {
			access, _ := json.Marshal([]any{accessOf(j), j.Env, j.Limit, j.Vars, j.Secrets, playbookDir(j)}) // the job was checked for this
			here[hints.Name{Project: project, Job: j.Name}] = string(access)
		}
	}
	return here, nil
}

// WatchedContent implements hints.Jobs.
func (e *Executor) WatchedContent(ctx context.Context, project, job string) (string, error) {
	p := e.Projects.Get(project)
	content, _, _ := e.Projects.Content(p) // without a digest, listeners are replaced by age
	texts := []string{fmt.Sprint(content)}
	if j, _ := p.Job(job); j == nil || !slices.Contains(values(j.Inventory), jobs.Enrolled) {
		return texts[0], nil
	}
	hosts, err := e.DB.EnrolledHosts(ctx)
	for _, h := range hosts {
		texts = append(texts, h.Name, string(h.Agent)) // a host that enrolls again has another key
	}
	return store.Digest(texts...), err
}

// Listen implements hints.Jobs. The process ends with its standard input, and so with the server.
func (e *Executor) Listen(ctx context.Context, project, job string, talk func(io.Writer, io.Reader) error) error {
	p := e.Projects.Get(project)
	j, err := p.Job(job)
	if err != nil {
		return err
	}
	scope, scopeErr := e.watchScope(ctx, project, job)
	d, err := DefinitionOf(j)
	if err = cmp.Or(err, scopeErr); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd, files, err := e.hostCommand(ctx, p, d, listenArgs(j, scope))
	if err != nil {
		return err
	}
	vars, err := e.varArgs(ctx, model.RunSpec{Project: project, Definition: d}, nil, files) // they may say how to connect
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
	args := []string{"agent", "listen", "--scope=" + scope, "--playbook-dir=" + playbookDir(j)}
	if j.Limit != "" {
		args = append(args, "--limit="+j.Limit)
	}
	return args
}

// WatchStatuses returns what is known about watching, as far as the caller may view it. Empty arguments do not filter.
func (e *Executor) WatchStatuses(ctx context.Context, project, job, host string) ([]model.WatchStatus, error) {
	list, err := e.DB.WatchStatuses(ctx, project, job, host)
	if len(list) == 0 {
		return nil, err
	}
	servers, err := e.DB.Servers(ctx)
	watched, listening := map[string]bool{}, map[string]bool{}
	for project, j := range e.AllJobs {
		if watched[project+"/"+j.Name] = j.Watch.On; j.Watch.On {
			listening[project] = e.listeningServer(servers, project) != ""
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
func (e *Executor) WatchCounts(ctx context.Context, project, job string) (model.WatchCounts, error) {
	c, err := e.DB.WatchCounts(ctx, project, job)
	servers, serversErr := e.DB.Servers(ctx)
	if e.listeningServer(servers, project) == "" {
		c = model.WatchCounts{Problems: c.Watched + c.Problems, Outage: noListener}
	}
	return c, cmp.Or(err, serversErr)
}

// ForgetWatches deletes the statuses of jobs that are not watched.
func (e *Executor) ForgetWatches(ctx context.Context, _ time.Time) error {
	names, err := e.DB.WatchedJobs(ctx)
	if len(names) == 0 {
		return err
	}
	servers, err := e.DB.Servers(ctx)
	for i := 0; i < len(names) && err == nil; i++ {
		project, job := names[i][0], names[i][1]
		j, unknown := e.Projects.Job(project, job)
		server := e.listeningServer(servers, project)
		if (j == nil || !j.Watch.On) && !errors.As(unknown, new(projects.NotReadyError)) && (server == "" || e.Cluster.Is(server)) {
			err = e.DB.Update(ctx, func(tx *store.Tx) error { return tx.DeleteWatchStatuses(ctx, project, job, "") })
		}
	}
	return err
}
