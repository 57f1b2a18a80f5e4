//go:build !linux || portable

package servecmd

import (
	"context"
	"errors"

	"volant/controller/cli"
	"volant/controller/run"
)

// projectActions are the actions that need no server, with how many files each takes.
var projectActions = map[string]struct {
	least, most int
	do          func(ctx context.Context, j *cli.Session, dir string, opt *serveOptions) error
}{
	"check":   {0, 1, checkJobs},
	"schema":  {0, 0, jobsSchema},
	"convert": {1, 2, convertJobs},
}

func serveMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt serveOptions
	if err := cli.Parse(p, &opt, "Run the web interface, API and job scheduler.", args); err != nil {
		return err
	}
	action, ok := projectActions[opt.Action]
	if !ok {
		return &cli.Exit{Code: run.CodeUsage, Err: errors.New("volant serve requires Linux; only its actions check, schema and convert work on this system")}
	}
	if len(opt.Files) < action.least || len(opt.Files) > action.most {
		return &cli.Exit{Code: run.CodeUsage, Err: errors.New("volant serve " + opt.Action + ": wrong number of arguments; see volant serve --help")}
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	return action.do(ctx, j, "", &opt)
}

// checkJobs is checkProject without a server.yml.
func checkJobs(ctx context.Context, j *cli.Session, _ string, opt *serveOptions) error {
	return checkProject(ctx, j, opt, nil)
}
