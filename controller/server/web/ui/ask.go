package ui

import (
	"errors"
	"net/http"
	"strings"

	"volant/controller/inspect/ask"
	"volant/controller/server/model"
)

// askPage asks the hosts of a job.
type askPage struct {
	Jobs     []string
	Job      string
	Question string
	Result   *ask.Result
	Matching []string
	Forms    any
	HasJobs  bool // even if the reader may ask none
}

// Selection returns the matching hosts for a run. As a limit, a name could match a group or other hosts.
func (page *askPage) Selection() *selection { return &selection{Hosts: page.Matching} }

func (p *jobPages) askForm(w http.ResponseWriter, r *http.Request) error {
	return p.showAsk(w, r, &askPage{Job: r.URL.Query().Get("job"), Question: r.URL.Query().Get("question")})
}

func (p *jobPages) showAsk(w http.ResponseWriter, r *http.Request, page *askPage) error {
	for _, project := range p.Services.Projects.Visible(r.Context()) {
		for _, j := range project.Jobs {
			page.HasJobs = true
			if model.PermissionsFrom(r.Context()).May(model.RightRun, project.Name, j.Name) {
				page.Jobs = append(page.Jobs, project.Name+"/"+j.Name)
			}
		}
	}
	page.Forms = ask.Forms
	return p.show(w, r, http.StatusOK, "ask", &Page{Title: "Query hosts", Section: "hosts", Data: page})
}

func (p *jobPages) askHosts(w http.ResponseWriter, r *http.Request) error {
	page := &askPage{Job: r.PostForm.Get("job"), Question: strings.TrimSpace(r.PostForm.Get("question"))}
	project, name, _ := strings.Cut(page.Job, "/")
	result, err := p.Services.Remote.AskHosts(r.Context(), project, name, page.Question)
	if errors.As(err, new(model.NotFoundError)) {
		return model.AtField("job", model.UserError(err.Error()))
	}
	if err != nil {
		return err
	}
	page.Result = result
	for _, g := range result.Answers {
		if g.Matches {
			page.Matching = append(page.Matching, g.Hosts...)
		}
	}
	return p.showAsk(w, r, page)
}
