package clientcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"volant/controller/cli"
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
		Examples: []manual.Item{{Term: "volant revisions shop/site", Text: "show which release is where"}},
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
	Incomplete []string `json:"incomplete_hosts"`
	Answers    map[string]json.RawMessage
}

// description adds the values of the prompts, which distinguish the revisions of one commit.
func (v revision) description() string {
	if len(v.Answers) == 0 {
		return v.Subject
	}
	var values []string
	for _, name := range slices.Sorted(maps.Keys(v.Answers)) {
		values = append(values, name+"="+firstLine(string(v.Answers[name])))
	}
	return strings.TrimSpace(v.Subject + " (" + strings.Join(values, ", ") + ")")
}

// title names a revision with its commit and its description, if it has those.
func (v revision) title() string {
	text := "revision " + v.ID
	if v.Content.Commit != "" {
		text += ", commit " + model.ShortCommit(v.Content.Commit)
	}
	if description := v.description(); description != "" {
		text += ": " + description
	}
	return text
}

func (v revision) hostCount() string {
	if len(v.Incomplete) > 0 {
		return fmt.Sprintf("%d (%d in part)", len(v.Hosts), len(v.Incomplete))
	}
	return fmt.Sprint(len(v.Hosts))
}

func revisionsMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		serverOptions
		Job string `arg:"" help:"The job, as PROJECT/JOB."`
	}
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	path, err := cli.JobPath(opt.Job)
	if err != nil {
		return err
	}
	r, err := opt.connect(p)
	if err != nil {
		return err
	}
	return listAll(ctx, r, path+"/revisions", url.Values{"all": {"true"}}, "REVISION\tCOMMIT\tSTATUS\tSINCE\tHOSTS\tSUBJECT", func(v revision) []string {
		return []string{v.ID, cmp.Or(model.ShortCommit(v.Content.Commit), "-"), label(v.Status), localTime(v.Requested), v.hostCount(), v.description()}
	})
}
