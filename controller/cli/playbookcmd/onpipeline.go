package playbookcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/web/client"
)

const (
	pollPipelineEvery = 300 * time.Millisecond
	// codeUnsuccessful is the exit code of a pipeline that did not succeed, as for failed hosts.
	codeUnsuccessful = 2
)

// errHalted ends the command when a rollout halts, also if it is a step of another pipeline.
var errHalted = &cli.Exit{Code: codeUnsuccessful}

// showRequest shows the run or the pipeline of a request until it ends.
func (p *runner) showRequest(ctx context.Context, c *client.Client, r *client.Request) error {
	id, err := c.Await(ctx, r, func(text string) { p.printStatus("%s", text) })
	if err != nil {
		return err
	}
	if r.PlanRun != "" && r.Parent == 0 {
		p.printStatus("Plan: %s/runs/%s/plan", c.URL, url.PathEscape(r.PlanRun))
	}
	if commit := r.Content.Commit; commit != "" && r.Parent == 0 {
		p.printStatus("Commit: %.12s", record.Cell(commit))
	}
	if r.Pipeline != "" {
		return p.showPipeline(ctx, c, r.ID)
	}
	return p.showRemote(ctx, c, id)
}

// showPipeline shows the stages of a pipeline and their runs, one after another, until it has ended
// or halted. It waits through pauses and approvals.
func (p *runner) showPipeline(ctx context.Context, c *client.Client, id int64) error {
	p.printStatus("Pipeline: %s/pipelines/%d", c.URL, id)
	printed, shown := map[int]string{}, map[int64]bool{}
	codes := map[int]int{}                   // of the latest run, by stage
	update := func(stage int, text string) { // 0 is the pipeline itself
		if printed[stage] != text {
			printed[stage] = text
			p.printStatus("%s", text)
		}
	}
	for ; ; time.Sleep(pollPipelineEvery) { // the API does not announce which pipeline has changed
		pipeline, err := p.fetchPipeline(ctx, c, id)
		if err != nil {
			return err
		}
		outdated := false
		for _, s := range pipeline.Stages {
			if s.Status == string(model.StageNotStarted) && len(s.Attempts) == 0 {
				continue
			}
			update(s.Number, s.Progress())
			for _, a := range s.Attempts {
				if !shown[a.Request] {
					shown[a.Request], outdated = true, true
					exit := &cli.Exit{}
					if err := p.showRequest(ctx, c, &client.Request{ID: a.Request}); errors.Is(err, errHalted) {
						return err
					} else if err != nil && !errors.As(err, &exit) {
						p.printStatus("%s", err) // the pipeline decides what follows
					}
					codes[s.Number] = exit.Code
				}
			}
		}
		switch {
		case outdated:
		case pipeline.Status.Open() && pipeline.Status != model.PipelineHalted:
			text := pipeline.Summary()
			if pipeline.Status != model.PipelineRunning {
				update(0, text)
			} else {
				delete(printed, 0)
			}
		default:
			return p.endPipeline(pipeline, codes)
		}
	}
}

func (p *runner) fetchPipeline(ctx context.Context, c *client.Client, id int64) (*client.Pipeline, error) {
	for since, first := time.Now(), true; ; first = false {
		pipeline := &client.Pipeline{}
		err := c.Pipeline(ctx, id, pipeline)
		if err == nil {
			return pipeline, nil
		} else if time.Since(since) > client.ReconnectTimeout {
			return nil, fmt.Errorf("pipeline %d continues on the server, but cannot be followed: %w", id, err)
		} else if first {
			p.printStatus("Retrying: %s", err)
		}
		time.Sleep(time.Second) // between retries
	}
}

func (p *runner) endPipeline(pipeline *client.Pipeline, codes map[int]int) error {
	if hosts := pipeline.HostSummary(); hosts != "" {
		p.printStatus("%s", hosts)
	}
	p.printStatus("%s", pipeline.Summary())
	for _, command := range pipeline.NextCommands {
		p.printStatus("%s", record.Cell(command))
	}
	if pipeline.Status == model.PipelineHalted {
		p.printStatus("Other runs of the job wait until it is resumed, canceled or undone: see volant pipeline --help.")
		return errHalted
	}
	if pipeline.Status != model.PipelineSucceeded {
		return &cli.Exit{Code: failureCode(pipeline, codes)}
	}
	return nil
}

// failureCode returns the exit code of a pipeline that has not succeeded. Slices stand for one run,
// in which an unreachable host outranks a failed one, so they have the highest code of their runs.
func failureCode(pipeline *client.Pipeline, codes map[int]int) int {
	code := 0
	for _, s := range pipeline.Stages {
		if s.Kind == string(model.StageSlice) && s.Status != string(model.StageSucceeded) {
			code = max(code, codes[s.Number])
		}
	}
	return cmp.Or(code, codeUnsuccessful)
}
