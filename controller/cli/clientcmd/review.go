package clientcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/internal/hostrange"
	"volant/internal/plural"
)

// review prints a request for an approver: its fields, its plan and its digest.
func (r *remote) review(ctx context.Context, id int64) (*request, error) {
	q := &request{}
	text, err := r.get(ctx, "requests", id, q)
	if err != nil {
		return nil, err
	}
	b := bytes.NewBufferString(q.summary() + "\n")
	described := len(q.Parameters) > 0
	if described {
		_ = q.overview().write(b) // a buffer does not fail
	} else {
		writeFields(b, text, "")
	}
	if q.PlanRun != "" && q.Status == "awaiting_approval" {
		var p shownPlan
		if err := r.Get(ctx, fmt.Sprintf("requests/%d/plan", id), &p); err != nil {
			return nil, fmt.Errorf("cannot show the plan; review it at %s/requests/%d: %w", r.URL, id, err)
		}
		p.write(b)
	}
	if described {
		_ = q.cautions().write(b)
	}
	if q.Review.Scope != "" { // after the plan, which may fill the screen
		fmt.Fprintf(b, "note: %s\n", visible(q.Review.Scope))
	}
	fmt.Fprintf(b, "digest: %s\n", visible(q.Digest))
	_, err = b.WriteTo(r.Stdout)
	return q, err
}

// shownElsewhere are the fields that the summary, the last lines or answers have.
var shownElsewhere = []string{"/id", "/project", "/job", "/status", "/error", "/waiting_for", "/digest", "/definition/prompts", "/review/scope"}

// maxDepth is the nesting from which values are printed as JSON.
const maxDepth = 8

// writeFields prints the fields of a JSON object, which is at path in the request. It is for
// servers that send no parameters, and omits no field that is set.
func writeFields(w io.Writer, object json.RawMessage, path string) {
	depth := strings.Count(path, "/")
	d := json.NewDecoder(bytes.NewReader(object))
	_, err := d.Token()
	for err == nil && d.More() {
		key, _ := d.Token() // an error repeats in Decode
		var value json.RawMessage
		err = d.Decode(&value)
		name, text := fmt.Sprint(key), string(value)
		unset := text == "false" && name != "check" || text == "[]" || depth == 0 && text == "{}"
		if unset && depth < 2 && path != "/answers" || slices.Contains(shownElsewhere, path+"/"+name) {
			continue
		}
		writeValue(w, visible(name)+":", value, path, name)
	}
}

// writeValue prints a field or list item of the value at path. Each item of a list has its own line.
func writeValue(w io.Writer, label string, value json.RawMessage, path, name string) {
	depth, text := strings.Count(path, "/"), string(value)
	label = strings.Repeat("  ", depth) + label
	var items []json.RawMessage
	switch {
	case depth < maxDepth && strings.HasPrefix(text, `{"`):
		fmt.Fprintln(w, label)
		writeFields(w, value, path+"/"+name)
	case depth < maxDepth && json.Unmarshal(value, &items) == nil && len(items) > 0:
		fmt.Fprintln(w, label)
		for _, item := range items {
			writeValue(w, "-", item, path+"/"+name, "-")
		}
	default:
		_ = json.Unmarshal(value, &text) // only a string loses its quotes
		fmt.Fprintln(w, label, visible(text))
	}
}

// visible quotes a text that is empty, or that could hide a part of itself or imitate other lines.
func visible(text string) string {
	if text == "" || !model.Legible(text) || strings.Contains(text, "\n") {
		return model.Quote(text)
	}
	return text
}

// shownPlan is the part of the API's plan that an approver reads.
type shownPlan struct {
	Pending []string `json:"pending_hosts"`
	Summary struct {
		Hosts        int `json:"host_count"`
		Changed      int `json:"changed_host_count"`
		Uncertain    int `json:"uncertain_host_count"`
		AnyArguments int `json:"any_arguments_task_count"`
	}

	Resources, Failures []struct {
		Action, Kind, Name, Attributes, Message string
		Notes, Details, Hosts                   []string
		Task                                    struct{ Name string }
	}
}

func (p *shownPlan) write(w io.Writer) {
	heading := plural.Count(len(p.Resources), "resource")
	if s := p.Summary; s.Hosts > 0 {
		heading += fmt.Sprintf(", on %d of %s", s.Changed+s.Uncertain, plural.Count(s.Hosts, "host"))
	}
	fmt.Fprintln(w, "plan:", heading)
	for _, r := range p.Resources {
		words := slices.Concat([]string{r.Action, r.Kind, r.Name, r.Attributes}, r.Notes)
		words = slices.DeleteFunc(words, func(word string) bool { return word == "" })
		fmt.Fprintf(w, "  %s\n    task: %s\n    hosts: %s\n", visible(strings.Join(words, "  ")), visible(r.Task.Name), visible(hostrange.Join(r.Hosts)))
		for _, line := range r.Details {
			fmt.Fprintf(w, "    | %s\n", visible(line))
		}
	}
	for _, f := range p.Failures {
		fmt.Fprintf(w, "  could not be planned: %s\n    hosts: %s\n", visible(f.Message), visible(hostrange.Join(f.Hosts)))
	}
	if len(p.Pending) > 0 {
		fmt.Fprintf(w, "  offline, and changed later without a plan: %s\n", visible(hostrange.Join(p.Pending)))
	}
	if n := p.Summary.AnyArguments; n > 0 {
		fmt.Fprintf(w, "  %s may run with any arguments\n", plural.Count(n, "task"))
	}
}
