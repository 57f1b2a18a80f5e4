package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	questions "volant/controller/inspect/ask"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/work/executor"
	"volant/controller/server/work/runspec"
	"volant/internal/capped"
)

const (
	// askTimeout is how long the hosts may take to answer. Unresponsive ones take the longest.
	askTimeout = time.Minute
	// maxQuestions bounds the concurrent questions.
	maxQuestions = 4
	maxAnswers   = 64 << 20
)

// AskHosts puts a question to the hosts of a job, as `volant ask` does, with the job's
// inventory, limit and key. It leaves out hosts that the caller may not view. Nothing changes
// there.
func (rm *Service) AskHosts(ctx context.Context, project, job, question string) (*questions.Result, error) {
	if err := rm.Requests.RequireOnJob(ctx, model.RightRun, project, job); err != nil {
		return nil, err
	}
	p := rm.Projects.Get(project)
	j, err := p.Job(job)
	if err != nil {
		return nil, err
	}
	if j.Steps != nil {
		return nil, model.UserError(noOwnHosts)
	}
	q, err := questions.Parse(question)
	if err != nil {
		return nil, model.AtField("question", model.Errorf("Invalid query: %s.", err))
	}
	// The job's login may be root, and repeated questions would spell out /etc/shadow.
	if q.ReadsFile() && jobs.UnderApproval(p.Jobs, job) {
		return nil, model.Errorf("The job %s needs approval, so its queries cannot reveal the content or the digest of a file. "+
			"For its owner, mode and size, ask: file PATH is there", job)
	}
	if rm.questions.Add(1) > maxQuestions {
		rm.questions.Add(-1)
		return nil, model.Errorf("Too many queries are in progress. Try again in a moment.")
	}
	defer rm.questions.Add(-1)
	rm.Access.Log(ctx, "hosts asked", project+"/"+job, q.Text)
	args := []string{"ask", "--json"}
	var visible []string // nil if all hosts within the limit are
	if !seesInventory(ctx, project) {
		if visible, err = rm.hostsToAsk(ctx, p, j); err != nil {
			return nil, err
		}
	}
	if j.Forks > 0 {
		args = append(args, "--forks", strconv.Itoa(j.Forks))
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	cmd, files, err := rm.Executor.HostCommand(ctx, p, runspec.AccessOf(j), args, "--", q.Text)
	if err != nil {
		return nil, err
	}
	if err := executor.AddLimit(cmd, files, j.Limit, visible); err != nil {
		return nil, err
	}
	out, said := &capped.Head{Max: maxAnswers}, &capped.Head{Max: 4096}
	cmd.Stdout, cmd.Stderr = out, said
	if err := files.Start(cmd); err != nil {
		return nil, err
	}
	err = cmd.Wait()
	if ctx.Err() != nil {
		return nil, model.Errorf("The hosts did not respond within %s.", askTimeout)
	}
	var answers questions.Result
	if wrong := json.Unmarshal(out.Buf.Bytes(), &answers); wrong != nil {
		text := strings.TrimSpace(rm.Executor.HideEnv(ctx, project, runspec.AccessOf(j), said.Buf.String()))
		if text == "" {
			text = fmt.Sprint(errors.Join(err, wrong))
		}
		return nil, model.Errorf("The query failed: %s", text)
	}
	return &answers, nil
}
