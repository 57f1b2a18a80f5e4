package importer

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"volant/controller/server/setup/jobs"
)

// workflowExport returns an export whose workflow has a node for each word. A word is the name of a
// template or "ask", followed by edges: +success, -failure, *always.
func workflowExport(t *testing.T, graph string) string {
	t.Helper()
	type object = map[string]any
	var nodes, templates []object
	for _, name := range []string{"a", "b", "c", "other"} {
		templates = append(templates, object{"name": name, "playbook": "site.yml", "project": object{"name": map[bool]string{false: "p", true: "q"}[name == "other"]}})
	}
	templates[1]["job_slice_count"], templates[1]["allow_simultaneous"] = 3, true
	templates[0]["ask_limit_on_launch"] = true
	templates[2]["survey_enabled"] = true
	templates[2]["related"] = object{"survey_spec": object{"spec": []object{{"variable": "version", "type": "text", "required": true}}}}
	for word := range strings.FieldsSeq(graph) {
		parts := strings.Fields(strings.NewReplacer("+", " +", "-", " -", "*", " *").Replace(word))
		related := object{}
		node := object{"identifier": parts[0], "related": related, "unified_job_template": object{"name": parts[0], "type": "job_template"}}
		switch parts[0] {
		case "ask":
			related["create_approval_template"], node["unified_job_template"] = object{"name": "ask"}, nil
		case "limited":
			node["limit"], node["unified_job_template"] = "web", object{"name": "a"}
		case "sync":
			node["unified_job_template"] = object{"name": "a", "type": "project"}
		}
		for _, edge := range parts[1:] {
			key := map[byte]string{'+': "success_nodes", '-': "failure_nodes", '*': "always_nodes"}[edge[0]]
			list, _ := related[key].([]object)
			related[key] = append(list, object{"identifier": edge[1:]})
		}
		nodes = append(nodes, node)
	}
	text, err := json.Marshal(object{"job_templates": templates, "workflow_job_templates": []object{{"name": "w", "extra_vars": "x: 1", "related": object{"workflow_nodes": nodes}}}})
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestWorkflowSteps(t *testing.T) {
	describe := func(j *jobs.Job) (text string) {
		if j == nil {
			return ""
		}
		for _, s := range j.Steps {
			text += s.Value.Job + s.Value.Approve + ", "
		}
		return fmt.Sprint(text, "else ", j.OnFailure.Value, j.PromptNames(), j.Vars)
	}
	for graph, want := range map[string]string{
		"b ask+b a+ask": "a, approvers, b, else [] map[x:1]",
		"a+b-c b-c c":   "a, b, else c[version] map[x:1]",
		"a-b b":         "a, else b[] map[x:1]",
		"limited+b b":   "w a, b, else [] map[x:1]",
		"a+b+c b c":     "",
		"a b":           "",
		"a*b b":         "",
		"a+b b+a":       "",
		"a+b b+c c+b":   "",
		"a+b-b b":       "",
		"a-b b+c c":     "",
		"a+ask ask":     "",
		"a-ask ask":     "",
		"a+other other": "",
		"sync+b b":      "",
		"a+missing-b b": "",
		"a+b-c b-a c":   "",
	} {
		r := convert(t, workflowExport(t, graph))
		converted := read(t, r)
		if got := describe(converted["w"]); got != want || (want == "") != strings.Contains(all(r), "workflow w: ") {
			t.Errorf("%s: got %q, want %q, or else a note:\n%s", graph, got, want, all(r))
		}
		if step := converted["w a"]; converted["b"].Slices != 3 || step != nil && step.Limit != "web" {
			t.Errorf("%s: want 3 slices and the limit of the node:\n%s", graph, all(r))
		}
	}
}

func TestWorkflowOptionsApplyOnlyToTemplatesThatPromptForThem(t *testing.T) {
	for _, graph := range []string{"a+b b", "b"} {
		export := strings.Replace(workflowExport(t, graph), `"extra_vars":"x: 1"`, `"extra_vars":"x: 1","limit":"production"`, 1)
		r := convert(t, export)
		for name, j := range read(t, r) {
			if limited := j.Limit == "production"; limited != (name == "w a") {
				t.Errorf("%s: expected only the step a to have the limit, but %s has %q", graph, name, j.Limit)
			}
		}
		if !strings.Contains(all(r), "the limit of w does not apply to b") {
			t.Errorf("%s: expected a note about the limit:\n%s", graph, all(r))
		}
	}
}

func TestWorkflowWithOneJobKeepsTheCredentialOfItsNode(t *testing.T) {
	export := strings.Replace(workflowExport(t, "a"), `"related":{}`, `"related":{"credentials":[{"name":"v","credential_type":{"name":"Vault","kind":"vault"}}]}`, 1)
	for flag, want := range map[string]int{"ask_credential_on_launch": 1, "ask_limit_on_launch": 0} {
		r := convert(t, strings.Replace(export, "ask_limit_on_launch", flag, 1))
		if got := len(read(t, r)["w"].Vault); got != want {
			t.Errorf("with %s: expected %d vault passwords, got %d:\n%s", flag, want, got, all(r))
		}
	}
}
