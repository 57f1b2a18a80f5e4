package run

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"volant/actions"
	"volant/controller/engine/strategy"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/trust"
	"volant/controller/project/lang/vars"
	"volant/controller/project/union"
	"volant/controller/report/events"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// Task is one task to run without a playbook, as the command `ansible` does.
type Task struct {
	Module, Args string // Args as k=v or JSON
	Literal      bool   // nothing in Args is a template
	Pattern      string // hosts to run on
	Async        int    // run in the background, failing after this many seconds
	Poll         *int   // seconds between looks at a background job; nil: as configured
	Timeout      int    // seconds the task may take; 0: no limit
	Dir          string // stands for the playbook's; "": the working directory

	Name string // of the play and the task; "" as in ansible-core
	// Action, unless nil, runs in the place of Module, which then only names the task.
	Action actions.Action
	// Batches is strategy.Options.Batches.
	Batches [][]string
}

// taskPlay is the play that a task is run in.
type taskPlay struct {
	dir   string
	play  *playbook.Play
	shown string // the task, as messages show it
}

// PrepareTask prepares the run of r.Task, once the inventory is read and limited. u finds modules, and
// is nil without ansible-core. The caller closes the result.
func (p *Project) PrepareTask(ctx context.Context, u *union.Union, r Request) (*Prepared, error) {
	if err := r.checkLockout(); err != nil {
		return nil, err
	}
	if _, err := TransferLimit(p.Config); err != nil {
		return nil, err
	}
	base := cmp.Or(r.Task.Dir, p.Dir)
	so := p.StoreOptions(ctx, filepath.Clean(base), p.RunVars(&r))
	if r.Task.Dir == "" {
		so.BaseName = "." // as ansible-core has the directory it was started in
	}
	out := &Prepared{project: p, request: r, login: p.Login(r.Login), modules: u, store: vars.New(so), journal: &Journal{}}
	if err := out.openSSHAgent(ctx); err != nil {
		return nil, err
	}
	if p.kept != nil && p.store != nil { // the next task of a console
		out.store.Inherit(p.store)
	}
	p.store = out.store
	if r.FlushCache {
		p.forget(out.store)
	}
	out.Names, out.end = p.Names(u, base)
	if r.Task.Dir != "" {
		out.Names.AddDir(r.Task.Dir)
	}
	out.Loader = p.Loader(ctx, out.store, out.Names)
	if r.Task.Dir != "" {
		if name := out.Loader.UseCollectionAt(base); name != "" {
			p.tell().Note("running with default collection %s", name)
		}
	}
	play, err := p.taskPlay(out.Loader, r.Task, base)
	if err != nil {
		out.Close()
		return nil, err
	}
	out.task = play
	return out, nil
}

// RunTask runs the task. listen adds the callbacks.
func (r *Prepared) RunTask(ctx context.Context, listen func(*events.Bus) error) (*Summary, error) {
	bus, end := r.project.newBus()
	defer end()
	if err := listen(bus); err != nil {
		return nil, err
	}
	book := &playbook.Playbook{Path: "__adhoc_playbook__", Dir: r.task.dir, Plays: []*playbook.Play{r.task.play}}
	return r.drive(ctx, bus, r.task.dir, func(ctx context.Context, runner *strategy.Runner) (int, error) {
		return runner.Run(ctx, func(int) (*playbook.Playbook, error) { return book, nil }, 1)
	})
}

// taskPlay makes the play of the one task.
func (p *Project) taskPlay(loader *playbook.Loader, t *Task, dir string) (*taskPlay, error) {
	args, err := t.arguments()
	if err != nil {
		return nil, err
	}
	if t.Literal {
		args, _ = playbook.Plain(args).(*value.Dict)
	}
	poll := int64(p.Config.Int("DEFAULT_POLL_INTERVAL"))
	if t.Poll != nil {
		poll = int64(*t.Poll)
	}
	task := value.DictOf("action", t.Module, "args", args, "timeout", int64(t.Timeout))
	short := strings.TrimPrefix(strings.TrimPrefix(t.Module, "ansible.builtin."), "ansible.legacy.")
	include := short == "include_tasks" || short == "include_role" || short == "import_tasks" || short == "import_role"
	if !include && (t.Async != 0 || poll != 0) {
		task.Set("async_val", int64(t.Async))
		task.Set("poll", poll)
	}
	out := &taskPlay{dir: dir, shown: value.Repr(playbook.Plain(task))}
	task.Set("action", value.NewTemplate(t.Module, value.Pos{File: "<CLI option '-m'>"}))
	task.Places = &value.Places{File: fmt.Sprintf("<adhoc %s task>", value.Repr(t.Module))}
	data := value.DictOf("name", "Ansible Ad-Hoc", "hosts", value.NewTemplate(t.Pattern, value.Pos{}), "gather_facts", false, "tasks", value.ListOf(task))
	if t.Name != "" {
		data.Set("name", t.Name)
		task.Set("name", t.Name)
	}
	late := &lateNames{Plugins: loader.Plugins, loading: true}
	loader.Plugins = late
	out.play, err = loader.Make(data, dir)
	late.loading = false
	return out, err
}

// arguments are the task's; their text is the operator's.
func (t *Task) arguments() (*value.Dict, error) {
	pos := value.Pos{File: "<CLI option '-a'>"}
	if strings.HasPrefix(t.Args, "{") && strings.HasSuffix(t.Args, "}") {
		if v, err := pyjson.DecodeString(t.Args); err == nil {
			if d, ok := trusted(v, pos).(*value.Dict); ok && d.Len() > 0 {
				return d, nil
			}
		}
	}
	return playbook.ParseKV(value.NewTemplate(t.Args, pos), playbook.FreeForm(t.Module))
}

// trusted makes templates of the text in v.
func trusted(v any, pos value.Pos) any {
	switch v := v.(type) {
	case string:
		return value.NewTemplate(trust.LoadSource(v), pos)
	case *value.List:
		for i, e := range v.Items {
			v.Items[i] = trusted(e, pos)
		}
	case *value.Dict:
		for i := range v.Len() {
			_, e := v.At(i)
			v.SetAt(i, trusted(e, pos))
		}
	}
	return v
}

// lateNames defers an unknown module name to the run, where the task fails on each host.
type lateNames struct {
	playbook.Plugins
	loading bool
}

// Action implements playbook.Plugins.
func (n *lateNames) Action(name string, collections []string) (string, bool, error) {
	resolved, ok, err := n.Plugins.Action(name, collections)
	if n.loading && !ok && err == nil {
		return "", true, nil
	}
	return resolved, ok, err
}
