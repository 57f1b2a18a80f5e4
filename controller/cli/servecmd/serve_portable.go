//go:build !linux || portable

package servecmd

import (
	"context"

	"volant/controller/cli"
)

// projectActions are the actions that need no server.
var projectActions = map[string]action{"check": checkJobs, "schema": jobsSchema, "convert": convertJobs}

func serveMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt serveOptions
	if err := opt.parse(p, args); err != nil {
		return err
	}
	do, ok := projectActions[opt.Action]
	if !ok {
		return cli.UsageError("volant serve requires Linux; only its actions check, schema and convert work on this system")
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	return do(ctx, j, "", &opt)
}

// checkJobs is checkProject without a server.yml.
func checkJobs(ctx context.Context, j *cli.Session, _ string, opt *serveOptions) error {
	return checkProject(ctx, j, opt, nil)
}
