package requests

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
)

// effect identifies what a spec does to hosts, as one digest for each part that a refusal names.
// It leaves out what decides whether and when the spec runs: its rules, requester and reason. It
// also leaves out secret answers, which a page does not have when it shows a preview.
type effect struct {
	project string // the revision that defines the job
	files   string // also those of another ref, and of the requirements
	values  string
	options string
	hosts   string
	// revisions are those that a rollback replaces.
	revisions string
}

func effectOf(s model.RunSpec) effect {
	o, d := s.Options, runspec.Launched(s)
	content := s.Content
	if o.Ref != "" { // the branches of its requirements are unknown until it starts
		content.Branches = ""
	}
	if o.Undo != nil { // the user gives it after the preview
		o.Undo = new(o.Undo.WithoutConsent())
	}
	return effect{
		project:   projectDigest(s),
		files:     digestOf(content),
		values:    digestOf(publicAnswers(s), d.Vars, o.Alerts, o.Step),
		options:   digestOf(o.Ref, d.Inventories, tagSet(d.Tags), tagSet(d.SkipTags), o.Command, o.Undo),
		hosts:     digestOf(o.Limit, slices.Sorted(slices.Values(o.Hosts))),
		revisions: rollbackDigest(o.Rollback),
	}
}

func projectDigest(s model.RunSpec) string {
	return digestOf(s.Project, s.Job, cmp.Or(s.Content.Base, s.Content.Commit), s.Content.Directory, s.Options.LaterInventory)
}

// differsInTasks says why the tasks of two effects may do different things on the same host, or "".
func (e effect) differsInTasks(other effect) model.Mismatch {
	switch {
	case e.project != other.project:
		return model.MismatchProject
	case e.values != other.values:
		return model.MismatchValues
	case e.options != other.options:
		return model.MismatchOptions
	case e.files != other.files:
		return model.MismatchProject
	}
	return ""
}

// publicAnswers returns the values of the prompts that are not secret, including defaults.
func publicAnswers(s model.RunSpec) map[string]string {
	values := map[string]string{}
	for name, prompt := range s.Definition.Prompts {
		text := string(prompt.Value)
		if strings.Contains(text, record.Hidden) { // all masked values look alike
			text = s.Options.Answers[name]
		}
		if text != "" {
			values[name] = text
		}
	}
	return values
}

func tagSet(tags []string) []string { return slices.Compact(slices.Sorted(slices.Values(tags))) }

// rollbackDigest identifies what a rollback applies, what it rejects, and what it leaves as it is.
func rollbackDigest(r *model.Rollback) string {
	if r == nil {
		return digestOf()
	}
	var replaced []string
	for _, other := range r.Replaces {
		replaced = append(replaced, other.ID)
	}
	slices.Sort(replaced)
	return digestOf(r.Revision, replaced, slices.Sorted(slices.Values(r.Unselected)))
}

// digestOf returns a short digest of parts of a spec. An empty list or map counts as an absent one,
// because a stored spec omits both.
func digestOf(parts ...any) string {
	const length = 16

	texts := make([]string, len(parts))
	for i, part := range parts {
		text, _ := json.Marshal(part) // the spec has all of them as JSON
		if texts[i] = string(text); texts[i] == "[]" || texts[i] == "{}" {
			texts[i] = "null"
		}
	}
	return store.Digest(texts...)[:length]
}

// token is Preview.Shown. It grants nothing: it can only make a request fail.
type token struct {
	effect
	check string // the run that made the prediction, or ""
}

func (t token) String() string {
	return strings.Join([]string{t.project, t.files, t.values, t.options, t.hosts, t.revisions, t.check}, ".")
}

func parseToken(text string) (token, error) {
	const fields, maxLength = 7, 200

	p := strings.SplitN(text, ".", fields)
	if len(p) != fields || len(text) > maxLength {
		return token{}, model.UserError("The token of the preview is malformed. Preview the run again.")
	}
	return token{effect{p[0], p[1], p[2], p[3], p[4], p[5]}, p[6]}, nil
}

// differsFrom says why a spec is not the one that was shown, or returns "". Without a prediction,
// the user has seen nothing that depends on the fields of the form, and so may edit them.
func (t token) differsFrom(now effect) model.Mismatch {
	switch why := t.differsInTasks(now); {
	case t.project != now.project, why != "" && t.check != "":
		return why
	case t.revisions != now.revisions:
		return model.MismatchRevisions
	case t.hosts != now.hosts:
		return model.MismatchHosts
	}
	return ""
}
