package askcmd

import (
	"context"
	"net/http"
	"slices"
	"time"

	"volant/controller/cli"
	"volant/controller/inspect/ask"
)

// serverTimeout is longer than the minute for which a server waits for its hosts.
const serverTimeout = 90 * time.Second

type serverOptions struct {
	On  *string `placeholder:"URL" help:"Ask through this server."`
	Job *string `placeholder:"PROJECT/JOB" help:"With --on: query this job's hosts."`
}

// askServer is askInventory for the hosts of a server's job.
func askServer(ctx context.Context, p *cli.Session, opt *askOptions, q *ask.Question) (*ask.Result, []string, error) {
	if opt.On == nil || opt.Job == nil {
		return nil, nil, cli.UsageError("--on and --job require each other, as in --on default --job infra/site")
	}
	if err := p.AllowOnly("on job hosts json verbose", "with --on"); err != nil {
		return nil, nil, err
	}
	path, err := cli.JobPath(*opt.Job)
	if err != nil {
		return nil, nil, err
	}
	c, err := p.Connect(*opt.On)
	if err != nil {
		return nil, nil, err
	}

	c.Timeout = serverTimeout
	var result ask.Result
	if err := c.Do(ctx, http.MethodPost, path+"/ask", map[string]string{"question": q.Text}, &result); err != nil {
		return nil, nil, err
	}
	result.Answers = slices.DeleteFunc(result.Answers, func(g *ask.Group) bool { return g == nil })
	var matching []string
	for _, g := range result.Answers {
		if g.Matches {
			matching = append(matching, g.Hosts...)
		}
	}
	return &result, matching, nil
}
