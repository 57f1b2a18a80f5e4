package clientcmd

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/server/client"
	"volant/controller/server/model"
	"volant/internal/manual"
)

// RevisionsCommand is volant revisions.
var RevisionsCommand = &cli.Command{
	Run: revisionsMain,
	Page: manual.Page{
		Summary:     "list the revisions of a server's job",
		Text:        []string{"Lists the last ten releases of a job, its rejected revisions, and those that hosts run. SINCE is when a revision got its status or was released. " + tokenText},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{{Term: "volant revisions --on https://volant.example.com shop/site", Text: "show which release is where"}},
		See:      []string{"volant rollback", "volant jobs"},
	},
}

// revision is the part of the API's revision that the table shows.
type revision struct {
	ID, Status string
	Content    model.Content
	Subject    string    `json:"commit_subject"`
	Requested  time.Time `json:"requested_at"`
	Hosts      []string
}

func revisionsMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		serverOptions
		Job string `arg:"" help:"The job, as PROJECT/JOB."`
	}
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	project, job, _ := strings.Cut(opt.Job, "/")
	if project == "" || job == "" {
		return cli.UsageError("specify the job as PROJECT/JOB, such as infra/site")
	}
	r, err := opt.connect(p)
	if err != nil {
		return err
	}
	items, err := r.List(ctx, client.JobPath(project, job)+"/revisions", url.Values{"all": {"true"}}, maxJobPages)
	if err != nil {
		return err
	}
	return printList(r, items, "REVISION\tCOMMIT\tSTATUS\tSINCE\tHOSTS\tSUBJECT", func(v revision) []string {
		return []string{v.ID, cmp.Or(model.ShortCommit(v.Content.Commit), "-"), v.Status, localTime(v.Requested), fmt.Sprint(len(v.Hosts)), v.Subject}
	})
}
