package executor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	questions "volant/controller/ask"
	"volant/controller/server/model"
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
func (e *Executor) AskHosts(ctx context.Context, project, job, question string) (*questions.Result, error) {
	if err := e.requireOnJob(ctx, model.RightRun, project, job); err != nil {
		return nil, err
	}
	p := e.Projects.Get(project)
	j, err := p.Job(job)
	if err != nil {
		return nil, err
	}
	if j.Steps != nil {
		return nil, model.UserError(noOwnHosts)
	}
	q, err := questions.Parse(question)
	if err != nil {
		return nil, userError("Invalid query: %s.", err)
	}
	if e.questions.Add(1) > mostQuestions {
		e.questions.Add(-1)
		return nil, userError("Too many queries are in progress. Try again in a moment.")
	}
	defer e.questions.Add(-1)
	e.Access.Log(ctx, "hosts asked", project+"/"+job, q.Text)
	args := []string{"ask", "--json"}
	if j.Limit != "" {
		args = append(args, "--limit", j.Limit)
	}
	if j.Forks > 0 {
		args = append(args, "--forks", strconv.Itoa(j.Forks))
	}
	ctx, cancel := context.WithTimeout(ctx, askedWithin)
	defer cancel()
	cmd, files, err := e.hostCommand(ctx, p, accessOf(j), args, "--", q.Text)
	if err != nil {
		return nil, err
	}
	out, said := &limited{most: maxAnswers}, &limited{most: 4096}
	cmd.Stdout, cmd.Stderr = out, said
	if err := files.Start(cmd); err != nil {
		return nil, err
	}
	err = cmd.Wait()
	if ctx.Err() != nil {
		return nil, userError("The hosts did not respond within %s.", askedWithin)
	}
	var answers questions.Result
	if wrong := json.Unmarshal(out.buf.Bytes(), &answers); wrong != nil {
		text := strings.TrimSpace(e.hideEnv(ctx, project, accessOf(j), said.buf.String()))
		if text == "" {
			text = fmt.Sprint(errors.Join(err, wrong))
		}
		return nil, userError("The query failed: %s", text)
	}
	return &answers, nil
}

// limited keeps the beginning of what is written.
type limited struct {
	buf  bytes.Buffer // not embedded: its ReadFrom would bypass Write
	most int
}

// Write implements io.Writer.
func (l *limited) Write(b []byte) (int, error) {
	if room := l.most - l.buf.Len(); room > 0 {
		l.buf.Write(b[:min(room, len(b))])
	}
	return len(b), nil
}
