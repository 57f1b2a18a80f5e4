package runner

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	questions "volant/controller/ask"
	"volant/controller/server/auth"
	"volant/controller/server/osuser"
)

const (
	// askedWithin is how long the hosts may take. Those that are silent cost the longest.
	askedWithin = time.Minute
	// mostQuestions is how many are asked at a time.
	mostQuestions = 4
	maxAnswers    = 64 << 20
)

// AskHosts puts a question to the hosts of a job, as `volant ask` does, with the job's
// inventory, limit and key. Nothing changes there.
func (r *Runner) AskHosts(ctx context.Context, project, job, question string) (*questions.Result, error) {
	j, err := r.Projects.Job(project, job)
	if err != nil {
		return nil, err
	}
	q, err := questions.Parse(question)
	if err != nil {
		return nil, mistake("The question cannot be read: %s.", err)
	}
	if who := auth.From(ctx); who == nil || !who.Role.May(auth.Operator) {
		return nil, mistake("Asking hosts takes the role operator.")
	}
	if r.questions.Add(1) > mostQuestions {
		r.questions.Add(-1)
		return nil, mistake("Others are asking just now. Try again in a moment.")
	}
	defer r.questions.Add(-1)
	r.Access.Log(ctx, "hosts asked", project+"/"+job, q.Text)
	u, err := r.Projects.User(project)
	if err != nil {
		return nil, err
	}
	needed, err := r.Projects.RunEnviron(project)
	if err != nil {
		return nil, err
	}
	texts := osuser.Files{User: u}
	args := []string{"ask", "--json"}
	args = append(args, r.inventories(project, j)...)
	if j.Limit != "" {
		args = append(args, "--limit", j.Limit)
	}
	if j.Forks > 0 {
		args = append(args, "--forks", strconv.Itoa(j.Forks))
	}
	keys, err := r.keys(ctx, project, j, &texts)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, askedWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, r.Program, slices.Concat(args, keys, []string{"--", q.Text})...) //nolint:gosec // this program; the question is one argument
	cmd.Dir, cmd.Env = r.Projects.Path(project), append(r.Projects.Environ(project), needed...)
	u.Prepare(cmd)
	out, said := &limited{most: maxAnswers}, &limited{most: 4096}
	cmd.Stdout, cmd.Stderr = out, said
	cmd.WaitDelay = time.Second
	if err := texts.Start(cmd); err != nil {
		return nil, err
	}
	err = cmd.Wait()
	if ctx.Err() != nil {
		return nil, mistake("The hosts did not answer within %s.", askedWithin)
	}
	var answers questions.Result
	if wrong := json.Unmarshal(out.Bytes(), &answers); wrong != nil {
		text := strings.TrimSpace(said.String())
		if text == "" {
			text = fmt.Sprint(errors.Join(err, wrong))
		}
		return nil, mistake("The hosts cannot be asked: %s", text)
	}
	return &answers, nil
}

// limited keeps the beginning of what is written.
type limited struct {
	bytes.Buffer
	most int
}

// Write implements io.Writer.
func (l *limited) Write(b []byte) (int, error) {
	if room := l.most - l.Len(); room > 0 {
		l.Buffer.Write(b[:min(room, len(b))])
	}
	return len(b), nil
}
