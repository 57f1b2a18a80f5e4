package runner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"volant/controller/journal"
	"volant/controller/lease"
	"volant/controller/record"
	"volant/controller/server/datadir"
	"volant/controller/server/jobs"
	"volant/controller/server/osuser"
)

// child is a process that this server started.
type child struct {
	process *os.Process
	dir     string
	begun   time.Time // by a clock that nobody sets
}

// start starts the process of a request. What goes wrong is noted there.
func (r *Runner) start(ctx context.Context, q *Request) {
	err := r.launch(ctx, q, r.answers(q))
	if err == nil && q.State == Waiting { // it was not claimed
		return
	}
	if errors.Is(err, errQueue) { // the disk is full or the database busy: it waits for the next look
		r.Log.Warn("A run cannot begin yet", "project", q.Project, "job", q.Job, "error", err)
		return
	}
	r.mu.Lock()
	delete(r.secrets, q.ID)
	r.mu.Unlock()
	if err == nil {
		return
	}
	r.Log.Warn("A run cannot be started", "project", q.Project, "job", q.Job, "error", err)
	was := q.State // another server may have claimed one that waited
	q.State = Broken
	if err := r.set(ctx, "UPDATE requests SET state = 'broken', sealed = '', error = $1 WHERE id = $2 AND state = $3", err.Error(), q.ID, string(was)); err != nil {
		r.Log.Error("A run that did not start cannot be noted", "error", err)
	}
}

func (r *Runner) launch(ctx context.Context, q *Request, secret map[string]string) error {
	j, err := r.Projects.Job(q.Project, q.Job)
	if err != nil {
		return err
	}
	if err := r.allowed(ctx, q); err != nil {
		return err
	}
	u, err := r.Projects.User(q.Project)
	if err != nil {
		return err
	}
	texts := osuser.Files{User: u}
	args, err := r.command(ctx, q, j, secret, &texts)
	if err != nil {
		return err
	}
	needed, err := r.Projects.RunEnviron(q.Project)
	if err != nil {
		return err
	}
	if begins, err := r.begins(ctx, q); !begins || err != nil {
		return err
	}
	cmd := exec.Command(r.Program, args...) //nolint:noctx // it outlives the server
	cmd.Dir = r.Projects.Path(q.Project)
	cmd.Env = append(r.Projects.Environ(q.Project), "VOLANT_JOB="+q.Project+"/"+q.Job, "VOLANT_REQUEST="+strconv.FormatInt(q.ID, 10), "VOLANT_REQUESTED_BY="+q.Who)
	cmd.Env = append(cmd.Env, needed...)
	if j.StrictCheck {
		cmd.Env = append(cmd.Env, "VOLANT_STRICT_CHECK=true")
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	u.Prepare(cmd)
	if err := r.grant(q, cmd, &texts); err != nil {
		return errors.Join(err, texts.Close())
	}
	id, err := r.lend(q, cmd, &texts)
	if err != nil {
		return errors.Join(err, texts.Close())
	}
	if err := texts.Start(cmd); err != nil {
		if id != "" {
			err = errors.Join(err, r.History.Records().Discard(id))
		}
		return err
	}
	r.mu.Lock()
	r.children[q.ID] = &child{cmd.Process, cmd.Dir, r.Now()}
	r.mu.Unlock()
	if err := r.set(ctx, "UPDATE requests SET process = $1 WHERE id = $2", cmd.Process.Pid, q.ID); err != nil {
		r.Log.Warn("The process of a run cannot be noted", "project", q.Project, "job", q.Job, "error", err)
	}
	go func() { // ends with the process, which the server does not wait for
		err := cmd.Wait()
		r.mu.Lock()
		delete(r.children, q.ID)
		r.ended[q.ID] = true
		r.mu.Unlock()
		r.look()
		r.unheard(q.ID, err)
	}()
	return nil
}

// lend makes the record of a run that works as another user, and that cannot see the records
// of the server. It returns the name of the run; "" for one that makes its own.
func (r *Runner) lend(q *Request, cmd *exec.Cmd, texts *osuser.Files) (id string, err error) {
	if texts.User == nil {
		return "", nil
	}
	for range 100 { // runs that begin at the same time have other names
		begun := time.Now()
		id = journal.Name(begun, journal.RunID(begun), q.ID)
		var f *os.File
		f, err = r.History.Records().Begin(id, record.Started{Job: q.Project + "/" + q.Job, Request: q.ID, User: q.Who, Begun: begun})
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		if err != nil {
			return "", err
		}
		cmd.Env = append(cmd.Env, record.FileVariable+"="+strconv.Itoa(texts.AddFile(f)), record.BegunVariable+"="+begun.Format(time.RFC3339Nano))
		return id, nil
	}
	return "", err
}

// errQueue says that the database did not answer, so that nothing was noted.
var errQueue = errors.New("using the queue of runs")

// grant gives a run the lease under which its request was claimed.
func (r *Runner) grant(q *Request, cmd *exec.Cmd, texts *osuser.Files) error {
	f, err := r.Cluster.OpenLease()
	if f == nil || err != nil {
		return err
	}
	text, err := json.Marshal(lease.Grant{File: texts.AddFile(f), Fence: *q.fence})
	cmd.Env = append(cmd.Env, lease.Variable+"="+string(text))
	return err
}

// unheardFor is how long after the end of a process its record may appear.
const unheardFor = 3 * time.Second

// unheard notes a process that left no record.
func (r *Runner) unheard(id int64, err error) {
	time.Sleep(unheardFor)
	text := "The process ended without a record"
	if err != nil {
		text += ": " + err.Error()
	}
	ctx, cancel := context.WithTimeout(context.Background(), unheardFor)
	defer cancel()
	if q, err := r.Request(ctx, id); err != nil || q.Run != "" || r.awaitsIndex(q) {
		return
	}
	_ = r.set(ctx, "UPDATE requests SET state = 'broken', sealed = '', error = $1 WHERE id = $2 AND run = '' AND state = 'running'", text+".", id) // the server may have been closed
}

// command is the command line of a run. Variables may be secret, so that they are among what
// the process is given, as keys and passwords are.
func (r *Runner) command(ctx context.Context, q *Request, j *jobs.Job, secret map[string]string, texts *osuser.Files) (args []string, err error) {
	if q.Options.Command != nil {
		return r.adhocCommand(ctx, q, j, secret, texts)
	}
	args = []string{"playbook"}
	for _, p := range j.Playbook {
		args = append(args, p.Value)
	}
	args = append(args, r.inventories(q.Project, j)...)
	add := func(name, v string) {
		if v != "" {
			args = append(args, name, v)
		}
	}
	limit, err := limitOf(q, j, texts)
	if err != nil {
		return nil, err
	}
	add("--limit", limit)
	add("--tags", strings.Join(j.Tags, ","))
	add("--skip-tags", strings.Join(j.SkipTags, ","))
	if q.Options.Check {
		args = append(args, "--check", "--diff")
	} else if j.Diff {
		args = append(args, "--diff")
	}
	if j.Forks > 0 {
		add("--forks", strconv.Itoa(j.Forks))
	}
	keys, err := r.keys(ctx, q.Project, j, texts)
	if err != nil {
		return nil, err
	}
	args = append(args, keys...)
	vars := map[string]any{}
	maps.Copy(vars, j.Vars)
	for name, prompt := range j.Prompts {
		text, ok := q.Options.Answers[name]
		if prompt.Type == jobs.Secret {
			if text, ok = secret[name]; !ok {
				return nil, mistake("The server was restarted before this run began, and the answer to %s was not stored. Ask for the run again.", name)
			}
		}
		if !ok || prompt.Default != nil && text == fmt.Sprint(prompt.Default) {
			vars[name] = prompt.Default
			continue
		}
		v, err := prompt.Value(text)
		if err != nil {
			return nil, mistake("%s: %s.", name, err)
		}
		if vars[name] = v; prompt.Type != jobs.Choice { // choices stand in the project
			vars[name] = literal(v)
		}
	}
	for name, from := range j.Secrets {
		text, err := r.Projects.Secret(ctx, q.Project, from)
		if err != nil {
			return nil, err
		}
		vars[name] = literal(text)
	}
	if len(vars) == 0 {
		return args, nil
	}
	variables, err := json.Marshal(vars)
	return append(args, "--extra-vars", "@"+texts.Add(string(variables))), err
}

// inventories are the options with those of a job.
func (r *Runner) inventories(project string, j *jobs.Job) (args []string) {
	for _, i := range j.Inventory {
		path := i.Value
		if path == jobs.Enrolled {
			path = filepath.Join(r.Projects.StateDir(project), datadir.Enrolled)
		}
		args = append(args, "--inventory", path)
	}
	return args
}

// keys are the options with what opens the hosts and the vault of a job.
func (r *Runner) keys(ctx context.Context, project string, j *jobs.Job, texts *osuser.Files) (args []string, err error) {
	if j.SSHKey != "" {
		key, err := r.Projects.Secret(ctx, project, j.SSHKey)
		if err != nil {
			return nil, err
		}
		args = append(args, "--private-key", texts.Add(key+"\n"))
	}
	for _, name := range j.Vault {
		password, err := r.Projects.Secret(ctx, project, name)
		if err != nil {
			return nil, err
		}
		args = append(args, "--vault-id", name+"@"+texts.Add(password))
	}
	return args, nil
}

// literal is a value that is no template, whatever is in it. Templates run programs on the
// server, so that only the project may have them; and a password with {{ stays as it is.
func literal(v any) any {
	if text, ok := v.(string); ok {
		return map[string]string{"__ansible_unsafe": text}
	}
	return v
}
