package clientcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"time"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/manual"
)

// SyncCommand is volant sync.
var SyncCommand = &cli.Command{
	Run: syncMain,
	Page: manual.Page{
		Summary:     "have a server fetch a project from git",
		Text:        []string{"Prints the commit that is in use afterward. It exits with 1 if the project has a failure, such as an invalid volant.yml. " + tokenText},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{{Term: "volant sync shop", Text: "check that the server can use a pushed commit"}},
		See:      []string{"volant jobs", "volant status"},
	},
}

type project struct {
	Name, Commit   string
	Jobs, Warnings []string
	Failures       []failure
}

func syncMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		serverOptions
		Project string `arg:"" help:"The name of the project."`
	}
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	if !cli.IsSegment(opt.Project) {
		return cli.UsageError("specify the name of a project")
	}
	r, err := opt.connect(p)
	if err != nil {
		return err
	}
	r.Timeout = 30 * time.Minute // the server also installs the requirements
	var text json.RawMessage
	if err := r.Do(ctx, http.MethodPost, "projects/"+url.PathEscape(opt.Project)+"/sync", nil, &text); err != nil {
		return err
	}
	var synced project
	if err := json.Unmarshal(text, &synced); err != nil {
		return err
	}

	var d details
	var failures []error
	d.add("Commit", model.ShortCommit(synced.Commit))
	d.add("Jobs", synced.Jobs...)
	for _, warning := range synced.Warnings {
		d.add("Warning", warning)
	}
	for _, f := range synced.Failures {
		if f.Job == "" {
			failures = append(failures, errors.New(record.Printable(f.String())))
		} else {
			d.add("Failure", f.String())
		}
	}
	if r.json {
		return cmp.Or(r.PrintJSON(text), errors.Join(failures...))
	}
	return cmp.Or(d.write(r.Stdout), errors.Join(failures...))
}
