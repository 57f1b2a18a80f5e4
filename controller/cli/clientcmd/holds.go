package clientcmd

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"volant/controller/cli"
	"volant/internal/hostrange"
	"volant/internal/manual"
)

// HoldsCommand is volant holds.
var HoldsCommand = &cli.Command{
	Run: holdsMain,
	Page: manual.Page{
		Summary: "list and release the holds of a server's jobs",
		Text:    []string{"A hold keeps a job from changing hosts after an undo, a failed gate or a lockout. " + tokenText},
		Actions: []manual.Action{
			{Name: "list", Aliases: []string{""}, Options: "on json job host", Summary: "list the holds (the default)"},
			{Name: "release", Args: "ID", Options: "on json host", Summary: "let the job change the held hosts again"},
		},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{{Term: "volant holds release 4 --host web1", Text: "release one host of a hold"}},
		See:      []string{"volant undo", "volant pipeline"},
	},
}

type hold struct {
	ID           int64
	Project, Job string
	Hosts        []string
	Run          string    `json:"run_id"`
	By           string    `json:"held_by"`
	Since        time.Time `json:"held_at"`
}

func (h hold) holder() string { return cmp.Or(h.By, "a lockout") }

func holdsMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		actionOptions
		hostSelection
	}
	r, err := opt.start(p, &opt, args)
	if err != nil {
		return err
	}
	if opt.Action == "release" {
		path, err := numberedPath("holds", opt.Name)
		if err != nil {
			return err
		}
		done := fmt.Sprintf("Hold %s is released on %s.", opt.Name, cmp.Or(hostrange.Join(opt.Host), "all its hosts"))
		return r.act(ctx, http.MethodPost, path+"/release", input{Hosts: opt.Host}, done)
	}
	query, err := opt.query(filters{})
	if err != nil {
		return err
	}
	return listAll(ctx, r, "holds", query, "ID\tJOB\tHOSTS\tSINCE\tBY\tRUN", func(h hold) []string {
		return []string{fmt.Sprint(h.ID), h.Project + "/" + h.Job, someHosts(h.Hosts), localTime(h.Since), h.holder(), h.Run}
	})
}
