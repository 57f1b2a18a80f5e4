package metrics

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

// query is what an alert or a panel asks Prometheus for.
type query struct{ name, expr string }

// rule is an alerting or a recording rule.
type rule struct {
	Alert, Record, Expr string
	Labels, Annotations map[string]string
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// rules reads the file of rules for users.
func rules(t *testing.T) (list []rule) {
	t.Helper()
	var file struct{ Groups []struct{ Rules []rule } }
	if err := yaml.Unmarshal([]byte(readFile(t, "../contrib/volant-alerts.yml")), &file); err != nil {
		t.Fatal(err)
	}
	for _, g := range file.Groups {
		list = append(list, g.Rules...)
	}
	if len(list) == 0 {
		t.Fatal("expected rules")
	}
	return list
}

// alertRules returns the queries of the rules.
func alertRules(t *testing.T) (list []query) {
	t.Helper()
	for _, r := range rules(t) {
		list = append(list, query{r.Alert + r.Record, r.Expr})
	}
	return list
}

func TestEveryAlertHasASeverityARunbookSectionAndATest(t *testing.T) {
	runbook := readFile(t, "../docs/reference/runbook.md")
	tests := readFile(t, "testdata/alerts.yml")
	alerts := slices.DeleteFunc(rules(t), func(r rule) bool { return r.Record != "" })
	for _, r := range alerts {
		severity := r.Labels["severity"]
		if !slices.Contains([]string{"critical", "warning", "info"}, severity) || r.Annotations["summary"] == "" {
			t.Errorf("%s: expected a severity and a summary, got %+v", r.Alert, r)
		}
		if link := r.Annotations["runbook_url"]; !strings.HasSuffix(link, "/html/reference/runbook.html{{ end }}#"+strings.ToLower(r.Alert)) {
			t.Errorf("%s: expected a link to its section of the runbook, got %q", r.Alert, link)
		}
		if !strings.Contains(runbook, "\n### "+r.Alert+"\n\n`"+severity+"`") {
			t.Errorf("%s: expected a section of the runbook that starts with its severity", r.Alert)
		}
		if !strings.Contains(tests, `{alertname="`+r.Alert+`"}`) {
			t.Errorf("%s: expected it to fire in testdata/alerts.yml", r.Alert)
		}
	}
	if sections := strings.Count(runbook, "\n### "); sections != len(alerts) {
		t.Errorf("expected %d alerts in the runbook, got %d", len(alerts), sections)
	}
}

func TestReleasedAlertsStillExist(t *testing.T) {
	all := rules(t)
	for name := range strings.FieldsSeq(readFile(t, "testdata/released-alerts.txt")) {
		if !slices.ContainsFunc(all, func(r rule) bool { return r.Alert == name }) {
			t.Errorf("expected the alert %s", name)
		}
	}
}

// dashboard reads a dashboard for users.
func dashboard(t *testing.T, name string) (list []query) {
	t.Helper()
	text, err := os.ReadFile("../contrib/" + name)
	if err != nil {
		t.Fatal(err)
	}
	var board struct {
		Templating struct {
			List []struct{ Name, Definition string }
		}
		Panels []struct {
			Title, Type string
			Targets     []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &board); err != nil {
		t.Fatal(err)
	}
	variables := map[string]bool{}
	for _, v := range board.Templating.List {
		variables[v.Name] = true
		if v.Definition != "" { // else it is not one of Prometheus
			list = append(list, query{"variable " + v.Name, v.Definition})
		}
	}
	for _, p := range board.Panels {
		if p.Type == "" || len(p.Targets) == 0 {
			t.Errorf("the panel %q shows nothing", p.Title)
		}
		for _, target := range p.Targets {
			for _, part := range strings.Split(target.Expr, "$")[1:] {
				if name, _, _ := strings.Cut(part, `"`); !variables[name] {
					t.Errorf("%s: there is no variable %s", p.Title, name)
				}
			}
			list = append(list, query{"panel " + p.Title, target.Expr})
		}
	}
	return list
}
