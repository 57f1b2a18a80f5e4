package ui

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/storage/store"
)

// callerPage has the form for the groups and variables of an enrolled host.
type callerPage struct {
	form
	Name, Groups, Variables string
}

func (p *adminPages) caller(w http.ResponseWriter, r *http.Request) error {
	host, err := p.configurableHost(r)
	if err != nil {
		return err
	}
	var variables strings.Builder
	if len(host.Variables) > 0 {
		encoder := json.NewEncoder(&variables)
		encoder.SetIndent("", "  ")
		encoder.SetEscapeHTML(false) // the template escapes
		if err := encoder.Encode(host.Variables); err != nil {
			return err
		}
	}
	page := adminPage("Enrolled hosts", &callerPage{form{Done: doneIn(r)}, host.Name, strings.Join(host.Groups, ", "), variables.String()})
	page.Title = host.Name
	return p.show(w, r, http.StatusOK, "caller", page)
}

func (p *adminPages) configurableHost(r *http.Request) (*model.EnrolledHost, error) {
	host, err := p.Access.DB.EnrolledHostNamed(r.Context(), store.CleanText(r.PathValue("host")))
	if err == nil && (host == nil || host.ByRun) {
		err = model.NotFoundError(relay.ErrNoHost)
	}
	return host, err
}

func (p *adminPages) configureCaller(w http.ResponseWriter, r *http.Request) error {
	host, err := p.configurableHost(r)
	if err != nil {
		return err
	}
	if !r.PostForm.Has("groups") || !r.PostForm.Has("variables") {
		return model.UserError("The form lacks the field groups or variables. Nothing was changed.")
	}
	err = p.Relay.Hosts.Configure(r.Context(), []string{host.Name}, func(h *model.EnrolledHost) (err error) {
		h.Groups = groupList(r.PostForm.Get("groups"))
		h.Variables, err = variablesIn(r.PostForm.Get("variables"))
		return err
	})
	switch {
	case errors.Is(err, relay.ErrNoHost):
		return model.NotFoundError(relay.ErrNoHost)
	case err != nil:
		return err
	}
	return back(w, r, "/access/callers/"+url.PathEscape(host.Name), "configured")
}

func groupList(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return c == ',' || c == ' ' })
}

// variablesIn reads a field with a JSON object, or with a line NAME=TEXT for each variable.
func variablesIn(text string) (model.HostVariables, error) {
	lines := []string{text}
	if !strings.HasPrefix(strings.TrimSpace(text), "{") {
		lines = nil
		for line := range strings.Lines(text) {
			if line = strings.TrimSpace(line); line != "" {
				lines = append(lines, line)
			}
		}
	}
	variables, err := relay.ParseVariables(lines...)
	return variables, model.AtField("variables", err)
}
