package clientcmd

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/internal/manual"
)

// PauseCommand is volant pause.
var PauseCommand = &cli.Command{
	Run: pauseMain,
	Page: manual.Page{
		Summary:     "keep all runs of a server from starting",
		Text:        []string{"Requests stay queued until volant resume, including check runs and the next waves of rollouts. Runs in progress continue. It requires the role administrator. " + tokenText},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{{Term: "volant pause --reason 'database failover'", Text: "pause during an incident"}},
		See:      []string{"volant resume", "volant status", "volant rollback"},
	},
}

// ResumeCommand is volant resume.
var ResumeCommand = &cli.Command{
	Run: resumeMain,
	Page: manual.Page{
		Summary:     "end the pause of a server",
		Text:        []string{"Queued requests start again; volant status lists them. It requires the role administrator. To continue an interrupted local run, use volant playbook --resume. " + tokenText},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{{Term: "volant resume", Text: "let runs start again"}},
		See:      []string{"volant pause", "volant status"},
	},
}

// pause is that of a server or a schedule.
type pause struct {
	Paused bool
	Reason string
	By     string    `json:"paused_by"`
	At     time.Time `json:"paused_at"`
}

// String returns "" without a pause.
func (p pause) String() string {
	if !p.Paused {
		return ""
	}
	return strings.TrimSuffix(fmt.Sprintf("by %s since %s: %s", p.By, localTime(p.At), p.Reason), ": ")
}

func pauseMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		serverOptions
		Reason string `required:"" placeholder:"TEXT" help:"The reason, which other users see."`
	}
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	return opt.setPause(ctx, p, http.MethodPut, input{Reason: opt.Reason})
}

func resumeMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt serverOptions
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	return opt.setPause(ctx, p, http.MethodDelete, nil)
}

// setPause changes the pause, and prints what the server reports afterward.
func (o *serverOptions) setPause(ctx context.Context, p *cli.Process, method string, body any) error {
	r, err := o.connect(p)
	if err != nil {
		return err
	}
	var before pause
	if err := r.Get(ctx, "pause", &before); err != nil {
		return err
	}
	if err := r.Do(ctx, method, "pause", body, nil); err != nil {
		return err
	}
	return printResult(ctx, r, http.MethodGet, "pause", nil, func(now pause) error {
		if now.Paused && before.Paused {
			return r.printLines("Runs were already paused on " + r.URL + ", " + now.String())
		}
		if now.Paused {
			return r.printLines("Runs are paused on " + r.URL + ". Those in progress continue.")
		}
		if !before.Paused { // the user may have meant a job's schedule or remediation
			return r.printLines("Runs were not paused on " + r.URL + ". To resume a job, use volant jobs resume.")
		}
		return r.printLines("Runs can start on " + r.URL + ".")
	})
}
