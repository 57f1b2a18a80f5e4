// Package callbacks selects and loads the callbacks that the configuration names: those built into
// package events, and those written in Python.
package callbacks

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"volant/controller/engine/run"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/controller/report/grouped"
	"volant/internal/atomicfile"
	"volant/internal/py/value"
)

// The built-in callbacks.
var (
	ForStdout = []string{"default", "yaml", "debug", "minimal", "oneline", "json", "volant.jsonl", grouped.Name} // for standard output
	Notifiers = []string{"tree", "junit", "timer", "profile_tasks", "profile_roles", "volant.jsonl"}             // beside one of these
)

// Loader makes the callbacks of a project.
type Loader struct {
	*run.Project
	Stdout  io.Writer
	Streams Streams

	variables map[string]any // see readVariables
}

// Streams are the outputs of the process that callbacks write to.
type Streams interface {
	// Stream opens a file that the user named, which may stand for standard output or error.
	Stream(path string, open func(string, fs.FileMode) (*os.File, error)) (io.Writer, error)
	// Direct is standard output for another program.
	Direct() io.Writer
	// DirectError is standard error for another program.
	DirectError() io.Writer
}

// PlaybookRun is what callbacks know of a playbook run. It is nil for an ad hoc command.
type PlaybookRun struct {
	Playbook []string
	Check    bool
}

// ShortName returns the name of a callback without the collection prefix of the built-in ones.
func ShortName(name string) string {
	for _, c := range []string{"ansible.builtin.", "ansible.posix.", "community.general."} {
		if rest, ok := strings.CutPrefix(name, c); ok {
			return rest
		}
	}
	return name
}

// Add adds the callbacks to a bus: stdout is the one for standard output, opt
// the options of a playbook run or nil. Callbacks in Python are started in helper.
func (p *Loader) Add(ctx context.Context, bus *events.Bus, stdout string, opt *PlaybookRun, helper *Python) error {
	name := ShortName(stdout)
	p.skipping(name)
	if err := p.readVariables(ctx); err != nil {
		return err
	}
	python, others := p.InPython(stdout, opt)
	if python.Stdout == "" {
		c, err := p.Screen(stdout, opt)
		if err != nil {
			return err
		}
		bus.Add(c)
	}
	inPython := python.Stdout != "" || len(python.Enabled) > 0 || python.Others
	bus.ItemsShownOnce = !inPython && !showsItemsAgain(name) && !slices.ContainsFunc(others, showsItemsAgain)
	if inPython {
		c, err := helper.start(ctx, p, python)
		if err != nil {
			return err
		}
		bus.Add(events.MaskedData(p.Masker, c))
	}
	if python.Stdout != "" {
		bus.Add(events.Suggestions{Display: p.Display})
	}
	for _, n := range others {
		c, err := p.notifier(n)
		if err != nil {
			return err
		}
		bus.Add(c)
	}
	return nil
}

// showsItemsAgain reports whether a built-in callback may show the output of items with the
// result of their loop.
func showsItemsAgain(name string) bool {
	return !slices.Contains([]string{"default", "yaml", "debug", grouped.Name, "timer", "profile_tasks", "profile_roles"}, name)
}

// Screen makes the callback for standard output.
func (p *Loader) Screen(stdout string, opt *PlaybookRun) (events.Callback, error) {
	name := ShortName(stdout)
	switch name {
	case "default":
		return events.Masked(p.Masker, events.NewDefault(p.Display, p.DefaultOptions(opt))), nil
	case "yaml": // the default callback with result_format=yaml
		o := p.DefaultOptions(opt)
		o.YAML = true
		return events.Masked(p.Masker, events.NewDefault(p.Display, o)), nil
	case "debug":
		o := p.DefaultOptions(opt)
		o.Sections = true
		return events.Masked(p.Masker, events.NewDefault(p.Display, o)), nil
	case "minimal":
		return events.Masked(p.Masker, events.NewMinimal(p.Display, p.Format("minimal"))), nil
	case "oneline":
		p.WarnDeprecated(name)
		f := p.Format("minimal")
		f.Indent = 0 // it has no such option
		return events.Masked(p.Masker, events.NewOneline(p.Display, f)), nil
	case grouped.Name:
		return events.Masked(p.Masker, grouped.NewCallback(p.Display, p.Format("default"), opt == nil)), nil
	case "json":
		return events.NewReport(p.Display), nil
	case "volant.jsonl":
		return events.MaskedData(p.Masker, events.NewJSONL(p.Stdout)), nil
	}
	c, err := p.notifier(name) // one that writes elsewhere alone
	if c != nil || err != nil {
		return c, err
	}
	e := &usererr.Error{Msg: fmt.Sprintf("Could not load %s callback plugin.", value.Repr(stdout))}
	if p.callbackFile(stdout, opt) != "" {
		e.Help = "It is written in Python and requires ansible-core. Run `volant setup` to install it."
	}
	return nil, e
}

// notifier creates a notification callback, which runs in addition to the stdout callback. It returns
// nil for an unknown name.
func (p *Loader) notifier(name string) (events.Callback, error) {
	switch name {
	case "tree":
		p.WarnDeprecated(name)
		return events.Masked(p.Masker, events.NewTree(p.Display, events.Format{DiffContext: 3}, p.treeDir())), nil
	case "junit":
		return p.junit(), nil
	case "timer":
		return events.NewTimer(p.Display), nil
	case "profile_tasks":
		return events.MaskedData(p.Masker, p.profileTasks()), nil
	case "profile_roles":
		s, _ := p.Getenv("PROFILE_ROLES_SUMMARY_ONLY")
		summary := slices.Contains([]string{"1", "t", "true", "y", "yes", "on"}, strings.ToLower(s))
		return events.MaskedData(p.Masker, events.NewProfileRoles(p.Display, summary)), nil
	case "volant.jsonl":
		path, _ := p.Getenv("VOLANT_JSONL_FILE")
		if path == "" {
			return nil, usererr.New(usererr.Options, value.Pos{}, "The callback volant.jsonl requires an output file: set VOLANT_JSONL_FILE")
		}
		f, err := p.Streams.Stream(p.Absolute(path), atomicfile.Create)
		if err != nil {
			return nil, fmt.Errorf("opening the file of the callback volant.jsonl: %w", err)
		}
		return events.MaskedData(p.Masker, events.NewJSONL(f)), nil
	}
	return nil, nil
}

func (p *Loader) profileTasks() events.Callback {
	o := events.ProfileTasksOptions{Limit: 20}
	o.Sort, _ = p.Getenv("PROFILE_TASKS_SORT_ORDER")
	if s, ok := p.Getenv("PROFILE_TASKS_TASK_OUTPUT_LIMIT"); ok {
		o.Limit = 0 // "all"
		if n, err := strconv.Atoi(s); err == nil {
			o.Limit = n
		}
	}
	return events.NewProfileTasks(p.Display, o)
}

// skipping says which callbacks for standard output are not used.
func (p *Loader) skipping(used string) {
	for _, n := range []string{"default", "minimal", "oneline"} {
		if n != used {
			p.Display.Verbose(2, fmt.Sprintf("Skipping callback '%s', as we already have a stdout callback.", n))
		}
	}
}

func (p *Loader) treeDir() string {
	d, ok := p.Getenv("ANSIBLE_CALLBACK_TREE_DIR")
	if !ok {
		if v, err := p.Config.Option("callback", "tree", "directory", nil, nil); err == nil {
			d, _ = v.Value.(string)
		}
	}
	if d == "" {
		d = "~/.ansible/tree"
	}
	return p.Absolute(d)
}

func (p *Loader) callbackBool(plugin, name string) bool {
	v, err := p.Config.Option("callback", plugin, name, p.variable, nil)
	if err != nil {
		return false
	}
	b, _ := v.Value.(bool)
	return b
}

// Format are the options that callbacks share.
func (p *Loader) Format(plugin string) events.Format {
	width := 0
	if v, err := p.Config.Option("callback", plugin, "result_yaml_line_width", nil, nil); err == nil {
		width = map[any]int{"no-break": -1, "terminal-width": p.Display.Columns}[v.Value]
	}
	f := events.Format{
		DiffContext: p.Config.Int("DIFF_CONTEXT"),
		DumpYAML:    func(v any, indent int, lossy bool) string { return dumpYAML(v, indent, width, lossy) },
	}
	if v, err := p.Config.Option("callback", plugin, "result_indentation", nil, nil); err == nil {
		n, _ := v.Value.(int64)
		f.Indent = int(n)
	}
	if v, err := p.Config.Option("callback", plugin, "result_format", nil, nil); err == nil {
		f.YAML = v.Value == "yaml"
	}
	if v, err := p.Config.Option("callback", plugin, "pretty_results", nil, nil); err == nil {
		if b, ok := v.Value.(bool); ok {
			f.Pretty = &b
		}
	}
	return f
}

// DefaultOptions returns the configured options of the default callback.
func (p *Loader) DefaultOptions(opt *PlaybookRun) events.DefaultOptions {
	o := events.DefaultOptions{
		Format:                p.Format("default"),
		ShowSkipped:           p.callbackBool("default", "display_skipped_hosts"),
		ShowOK:                p.callbackBool("default", "display_ok_hosts"),
		HideIncluded:          !p.callbackBool("default", "display_included_hosts"),
		FailedStderr:          p.callbackBool("default", "display_failed_stderr"),
		ShowCustomStats:       p.callbackBool("default", "show_custom_stats"),
		ShowPerHostStart:      p.callbackBool("default", "show_per_host_start"),
		CheckMarkers:          p.callbackBool("default", "check_mode_markers"),
		ShowTaskPathOnFailure: p.callbackBool("default", "show_task_path_on_failure"),
		ArgsToStdout:          p.Config.Bool("DISPLAY_ARGS_TO_STDOUT"),
	}
	if opt != nil {
		o.Check, o.Positional = opt.Check, opt.Playbook
	}
	return o
}
