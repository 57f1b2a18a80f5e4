package plan

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/change/plan/redact"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/yaml"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
	"volant/stage"
)

// Findings are the facts about an item that check mode does not report.
type Findings struct {
	Lines  []string // shown before the diff
	Script string   // the content of the script that the item runs
	// State is what the item would overwrite or remove. The plan is stale if it differs at apply.
	State string
	// Commit is the one that git would check out, and Download describes the file at a URL.
	Commit, Download string
	// ReplacesDiff says that Lines have what the diff says.
	ReplacesDiff bool
	// Obstacle is an error that the one of check mode hides.
	Obstacle string
}

// bind adds the findings to a binding.
func (f *Findings) bind(b *Binding, key *Key) {
	b.Commit = f.Commit
	if f.State != "" {
		b.State = key.Digest([]byte(f.State), true) // it may have the checksum of a password
	}
	if f.Download != "" {
		b.Download = key.Digest([]byte(f.Download), false)
	}
}

// text returns the masked lines that precede a diff.
func (f *Findings) text(m *redact.Task, diff string) string {
	var lines []string
	if f.Commit != "" && !strings.Contains(diff, f.Commit) {
		lines = append(lines, "commit "+f.Commit)
	}
	for _, line := range f.Lines {
		lines = append(lines, record.Cell(m.Name(line)))
	}
	if f.Script != "" {
		lines = append(lines, textLines(shortened(m.Script(f.Script), maxDiff))...)
	}
	if lines == nil {
		return ""
	}
	return strings.Join(lines, "\n") + "\n"
}

// Inspector gives Inspect access to the host and to the controller's files.
type Inspector struct {
	Host       actions.Host
	Controller actions.Controller
	// Head runs the uri module, which has no check mode.
	Head func(ctx context.Context, args *value.Dict) (*value.Dict, error)
}

// inspection is one call of Inspect.
type inspection struct {
	Inspector
	it     *Item
	trial  *Trial
	result *value.Dict
}

// Inspect sets t.Findings for an item that has run in check mode. It changes nothing on the host.
// What the host cannot answer stays unknown.
func Inspect(ctx context.Context, with Inspector, it *Item, t *Trial) {
	if t.Mode != InCheckMode || it.Args == nil || !it.MayChange() || alreadyDone(it, it.Outcome.Value) {
		return
	}
	in := &inspection{with, it, t, it.Outcome.Value}
	if t.Plugin { // it may be a project's own, and do something else than its name says
		if it.base() == "synchronize" {
			in.synchronizedFiles()
		}
		return
	}
	switch it.short() {
	case "script":
		in.script()
	case "user":
		in.memberships(ctx)
	case "file":
		in.link(ctx)
	case "copy", "template":
		in.copiedFiles(ctx)
	case "unarchive":
		in.download(ctx, "src")
		in.archivedFiles(ctx)
	case "get_url":
		in.download(ctx, "url")
	case "git":
		in.checkout(ctx)
	}
}

// knows reports whether these arguments are the same at apply.
func (in *inspection) knows(names ...string) bool {
	known := in.trial.Known
	if known == nil {
		return true
	}
	return known.Args != nil && !slices.ContainsFunc(names, func(name string) bool { return hasUnknown(known.Args.Lookup(name)) })
}

// text returns the first of the arguments that is set, or "" if it is not known.
func (in *inspection) text(names ...string) string {
	for _, name := range names {
		if v := in.it.Args.Lookup(name); v != nil && in.knows(name) {
			return value.Str(v)
		}
	}
	return ""
}

// ask runs a shell command that only reads, and returns its output and whether it succeeded.
func (in *inspection) ask(ctx context.Context, command string, files ...stage.File) (output string, ok bool) {
	result, err := in.Host.Raw(ctx, command, "/bin/sh", files...)
	if err != nil {
		return "", false
	}
	output, _ = result.Str("stdout")
	return strings.ReplaceAll(output, "\r\n", "\n"), result.Lookup("rc") == int64(0)
}

// script reads a script of the project, unless it is encrypted or binary.
func (in *inspection) script() {
	const maxScript = 1 << 20
	line := in.it.commandLine()
	if known := in.trial.Known; known != nil {
		line = commandLine(known.Args)
	}
	words := strings.Fields(line)
	if len(words) == 0 || in.it.Outcome.Status == events.Failed { // it may be forbidden to read the file
		return
	}
	name := words[0]
	if quote := name[:1]; quote == `"` || quote == "'" {
		name, _, _ = strings.Cut(strings.TrimSpace(line)[1:], quote)
	}
	path, err := in.Controller.Find("files", name)
	if err != nil || filepath.IsAbs(in.it.Project.Name(path)) {
		return
	}
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() > maxScript {
		return
	}
	content, err := os.ReadFile(path)
	if err == nil && !yaml.IsEncrypted(content) && !slices.Contains(content, 0) {
		in.trial.Findings.Script = string(content)
	}
}

// memberships finds the groups that a user joins and leaves.
func (in *inspection) memberships(ctx context.Context) {
	name := in.text("name", "user")
	exists := in.result.Has("name")
	if !in.trial.Changed || !exists || name == "" || in.it.Args.Lookup("groups") == nil || !in.knows("groups", "append") {
		return
	}
	// Each line has the ID and the name of a group. The primary group is first.
	output, ok := in.ask(ctx, fmt.Sprintf(`ids=$(id -G -- %s) && for id in $ids; do echo "$id:$(getent group "$id" | cut -d: -f1)"; done`, shlex.Quote(name)))
	if !ok {
		return
	}
	var wanted []string
	for group := range strings.SplitSeq(strings.Join(playbook.TextList(in.it.Args.Lookup("groups")), ","), ",") {
		if group = strings.TrimSpace(group); group != "" {
			wanted = append(wanted, group)
		}
	}
	var left []string
	for i, line := range strings.Split(strings.TrimSpace(output), "\n") {
		id, group, _ := strings.Cut(line, ":")
		before := len(wanted)
		wanted = slices.DeleteFunc(wanted, func(name string) bool { return name == id || name == group })
		if group == "" {
			group = id
		}
		if i > 0 && len(wanted) == before && !in.it.enabled("append") {
			left = append(left, "-group "+group)
		}
	}
	slices.Sort(left)
	found := &in.trial.Findings
	found.Lines, found.State = left, strings.Join(left, "\n")
	for _, group := range wanted {
		found.Lines = append(found.Lines, "+group "+group)
	}
}

// link gives the result the diff of a link whose target does not exist yet.
func (in *inspection) link(ctx context.Context) {
	path := in.text("path", "dest", "name")
	lacksTarget := strings.Contains(value.Str(in.result.Lookup("msg")), "src file does not exist")
	if in.it.state() != "link" || !lacksTarget || !filepath.IsAbs(path) {
		return
	}
	output, ok := in.ask(ctx, fmt.Sprintf(`p=%s; if [ -L "$p" ]; then echo link; readlink "$p"; elif [ -e "$p" ]; then echo other; fi`, shlex.Quote(path)))
	if !ok {
		return
	}
	target := in.it.Args.Lookup("src")
	if known := in.trial.Known; known != nil {
		target = known.Args.Lookup("src")
	}
	before, after := value.DictOf("path", path, "state", "absent"), value.DictOf("path", path, "state", "link")
	switch kind, old, _ := strings.Cut(strings.TrimSuffix(output, "\n"), "\n"); kind {
	case "other":
		in.trial.Findings.Obstacle = path + " exists and is not a link"
		return
	case "link":
		before, after = value.DictOf("path", path, "src", old), value.DictOf("path", path, "src", target)
	}
	in.trial.Findings.State = output
	in.result.Set("diff", value.DictOf("before", before, "after", after))
}
