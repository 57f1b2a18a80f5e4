package verdicts

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"volant/controller/project/lang/yaml"
	"volant/e2e/generated"
	"volant/e2e/harness"
	"volant/internal/py/value"
)

var (
	// clauseEnd separates the statements of a warning.
	clauseEnd = regexp.MustCompile(`[.:] |\.$| The include fails`)
	// emptyFile matches the warning about an empty file, which has no position.
	emptyFile = regexp.MustCompile(`^file (\S+) is empty`)
)

// minClause is the length from which a statement identifies a message.
const minClause = 20

// confirms reports whether ansible-core prints what a warning says, in a play that does nothing but
// reach the code of the warning.
func (tr *trial) confirms(f finding) bool {
	if parts := wrongOption.FindStringSubmatch(f.Text); parts != nil {
		return tr.confirmsOption(f.File, parts[1], parts[3], parts[2] == "requires the")
	}

	original := tr.project
	defer func() { tr.project = original }()
	tr.project = original.Clone()
	tr.project.Files[0] = generated.File{
		Path: "site.yml",
		Text: "- hosts: h1\n  gather_facts: false\n  ignore_errors: true\n  tasks:\n" + indent(reachingTasks(original, f), "    "),
	}
	r := tr.runAnsible()
	return slices.ContainsFunc(clauseEnd.Split(f.Text, -1), func(clause string) bool {
		return len(clause) >= minClause && strings.Contains(r.Stdout+r.Stderr, clause)
	})
}

// reachingTasks returns tasks that render the template of a finding, or else load its file.
func reachingTasks(project *generated.Project, f finding) string {
	if path.Ext(f.File) == ".j2" {
		return fmt.Sprintf("- debug: {msg: \"{{ lookup('template', '%s') }}\"}\n", f.File)
	}
	if name := emptyFile.FindStringSubmatch(f.Text); name != nil {
		return fmt.Sprintf("- import_tasks: %q\n", strings.TrimPrefix(name[1], projectDir))
	}
	for _, file := range project.Files {
		if file.Path != f.File {
			continue
		}
		content, _ := yaml.Load([]byte(file.Content()), yaml.Options{File: file.Path, Trusted: true}) // it has loaded in a run
		text, found := textAt(content, f)
		switch {
		case found && strings.HasPrefix(f.Text, "Syntax error in template"):
			return fmt.Sprintf("- debug: {msg: %q}\n", text)
		case found:
			return fmt.Sprintf("- {debug: , when: %q}\n", text)
		}
	}
	return fmt.Sprintf("- include_tasks: {file: %q, apply: {when: false}}\n", f.File)
}

// textAt returns the text in a document that begins at the position of a finding.
func textAt(node any, f finding) (text string, found bool) {
	var children []any
	switch node := node.(type) {
	case *value.Template:
		return node.Text, node.Pos.Line == f.Line && node.Pos.Column == f.Column
	case *value.List:
		children = node.Items
	case *value.Dict:
		for _, child := range node.All() {
			children = append(children, child)
		}
	}
	for _, child := range children {
		if text, found = textAt(child, f); found {
			return text, true
		}
	}
	return "", false
}

func TestOnlyTrueWarningsAreConfirmed(t *testing.T) {
	core := harness.Reference(t)
	tr := newTrial(t, startEngines(t, core, core), "check-truth", 0)
	tr.project.Args = []string{"-i", "h1,", "site.yml"}
	tr.project.Text("site.yml", "[]\n")
	tr.project.Text("variables.yml", "broken: '{{ (a }}'\nsound: '{{ (1) }}'\n")
	const warning = "Syntax error in template: unexpected '}', expected ')'"
	if !tr.confirms(finding{Text: warning, File: "variables.yml", Line: 1, Column: 9}) {
		t.Error("expected that the warning about the broken template is confirmed")
	}
	if tr.confirms(finding{Text: warning, File: "variables.yml", Line: 2, Column: 8}) {
		t.Error("expected that the warning about the sound template is not confirmed")
	}

	tr.project.Text("empty.yml", "")
	if !tr.confirms(finding{Text: "file " + projectDir + "empty.yml is empty and had no tasks to include"}) {
		t.Error("expected that the warning about the empty file is confirmed")
	}
}
