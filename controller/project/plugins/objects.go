package plugins

import (
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// outline describes plays, roles, blocks and tasks to objects.py, which makes ansible-core's
// objects of them. Python gets a reference first, and asks for the description when a plugin uses
// the object. An outline is safe for concurrent use, and its zero value is empty.
type outline struct {
	mu      sync.Mutex // guards what follows
	numbers map[any]int64
	things  []any
}

// refer returns the reference to a *playbook.Play, Role, Block or Task, or nil for none.
func (o *outline) refer(thing any) any {
	class, known, kept := "", value.NewDict(0), thing
	switch t := thing.(type) {
	case *playbook.Play:
		if t == nil {
			return nil
		}
		class, kept = "Play", &playSnapshot{t, t.Roles, t.Handlers}
	case *playbook.Role:
		if t == nil {
			return nil
		}
		// The search for a file needs only these, and not the role's variables.
		class, known = "Role", value.DictOf("_role_name", t.Name, "_role_path", t.Path, "_role_collection", textOrNil(t.Collection))
	case *playbook.Block:
		if t == nil {
			return nil
		}
		class = "Block"
	case *playbook.Task:
		if t == nil {
			return nil
		}
		class = taskClass(t)
	default:
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	number, ok := o.numbers[thing]
	if !ok {
		if o.numbers == nil {
			o.numbers = map[any]int64{}
		}
		number = int64(len(o.things))
		o.numbers[thing], o.things = number, append(o.things, kept)
	}
	return value.ListOf(class, number, known)
}

// playSnapshot is a play with the lists that grow while it runs. Callbacks ask for a description
// at any time, also while an include appends to them.
type playSnapshot struct {
	*playbook.Play
	roles    []*playbook.Role
	handlers []*playbook.Block
}

// allHandlers returns the handlers of the listed roles and their dependencies, and then the play's.
func (p *playSnapshot) allHandlers() []*playbook.Block {
	var blocks []*playbook.Block
	for _, listed := range p.roles {
		if listed.FromInclude {
			continue
		}
		for _, r := range append(listed.AllDependencies(), listed) {
			blocks = append(blocks, r.HandlerBlocks...)
		}
	}
	return append(blocks, p.handlers...)
}

func referAll[T any](o *outline, things []T) *value.List {
	list := &value.List{Items: make([]any, len(things))}
	for i, thing := range things {
		list.Items[i] = o.refer(thing)
	}
	return list
}

func taskClass(t *playbook.Task) string {
	switch {
	case t.Handler && t.Include != playbook.NotInclude:
		return "HandlerTaskInclude"
	case t.Handler:
		return "Handler"
	case t.Include == playbook.IncludeRole, t.Include == playbook.ImportRole:
		return "IncludeRole"
	case t.Include != playbook.NotInclude:
		return "TaskInclude"
	}
	return "Task"
}

// thing returns what the question "describe" is about.
func (o *outline) thing(question *value.Dict) (any, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	number, ok := question.Lookup("number").(int64)
	if !ok || number < 0 || number >= int64(len(o.things)) {
		return nil, errors.New("a Python plugin used an object of another task")
	}
	return o.things[number], nil
}

// task returns the task with a _uuid among those that were referred to, or nil.
func (o *outline) task(uuid string) *playbook.Task {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, thing := range o.things {
		if t, ok := thing.(*playbook.Task); ok && uuidOf("task", t.ID) == uuid {
			return t
		}
	}
	return nil
}

// describe returns the encoded description of a result of thing, and the variables in it that a
// managed host may have given to an include.
func (o *outline) describe(thing any) (d *value.Dict, variables []any) {
	switch t := thing.(type) {
	case *playSnapshot:
		return o.describePlay(t), nil
	case *playbook.Role:
		return o.describeRole(t), []any{t.Vars, t.Params}
	case *playbook.Block:
		return o.describeBlock(t), []any{t.Vars}
	case *playbook.Task:
		return o.describeTask(t), []any{t.Vars}
	}
	return nil, nil
}

// description returns what the descriptions of all kinds have.
func description(kind string, id uint64, pos value.Pos, keywords playbook.Keywords, vars *value.Dict) *value.Dict {
	return value.DictOf("kind", kind, "uuid", uuidOf(kind, id), "position", value.ListOf(pos.File, int64(pos.Line), int64(pos.Column)),
		"keywords", writtenKeywords(keywords), "vars", asWritten(vars))
}

func (o *outline) describePlay(p *playSnapshot) *value.Dict {
	d := description("play", playNumber(p.Play), p.Pos, p.Keywords, p.Vars)
	if p.Values != nil {
		keywords, _ := d.Lookup("keywords").(*value.Dict)
		keywords.Update(value.DictOf("name", p.Values.Name, "hosts", value.Strings(p.Values.Hosts...)))
	}
	groups := value.NewDict(0)
	for _, action := range p.GroupedActions() {
		groups.Set(action, value.Strings(p.ActionGroups(action)...))
	}
	d.Update(value.DictOf("included_path", p.IncludedDir, "action_groups", groups, "parts", value.DictOf(
		"roles", referAll(o, p.roles), "handlers", referAll(o, p.allHandlers()),
		"pre_tasks", referAll(o, p.PreTasks), "tasks", referAll(o, p.Tasks), "post_tasks", referAll(o, p.PostTasks))))
	return d
}

func (o *outline) describeRole(r *playbook.Role) *value.Dict {
	d := description("role", r.ID, r.Pos, r.Keywords, r.Vars)
	files := value.NewDict(len(r.FromFiles))
	for _, kind := range slices.Sorted(maps.Keys(r.FromFiles)) {
		files.Set(kind, r.FromFiles[kind])
	}
	duplicates, _ := playbook.ToBool(r.AllowDuplicates)
	d.Update(value.DictOf("play", o.refer(r.Play), "from_files", files, "from_include", r.FromInclude, "public", r.Public, "static", r.Static,
		"defaults", asWritten(r.Defaults), "role_vars", asWritten(r.RoleVars), "params", asWritten(r.Params),
		"collections", value.Strings(r.Collections...), "allow_duplicates", duplicates, "parts", value.DictOf(
			"_parents", referAll(o, r.Parents), "_dependencies", referAll(o, r.Dependencies),
			"_task_blocks", referAll(o, r.Blocks), "_handler_blocks", referAll(o, r.HandlerBlocks))))
	return d
}

func (o *outline) describeBlock(b *playbook.Block) *value.Dict {
	d := description("block", b.ID, b.Pos, b.Keywords, b.Vars)
	d.Update(value.DictOf("play", o.refer(b.Play), "role", o.refer(b.Role), "parent", o.refer(b.Parent), "implicit", b.Implicit, "dep_chain", nil,
		"parts", value.DictOf("block", referAll(o, b.Block), "rescue", referAll(o, b.Rescue), "always", referAll(o, b.Always))))
	if b.DepChain != nil {
		d.Set("dep_chain", referAll(o, b.DepChain))
	}
	return d
}

func (o *outline) describeTask(t *playbook.Task) *value.Dict {
	d := description("task", t.ID, t.Pos, t.Keywords, t.Vars)
	d.Update(value.DictOf("source", asWritten(t.Source), "parent", o.refer(t.Parent), "role", o.refer(t.Role), "action", value.Str(t.Action),
		"resolved_action", resolvedAction(t.Resolved), "args", asWritten(t.Args), "implicit", t.Implicit,
		"static", t.Include == playbook.ImportTasks || t.Include == playbook.ImportRole))
	if len(t.Listen) > 0 {
		keywords, _ := d.Lookup("keywords").(*value.Dict)
		keywords.Set("listen", value.Strings(t.Listen...))
	}
	if t.RoleArgs != nil {
		d.Update(value.DictOf("role_name", value.Str(t.RoleArgs.Name), "role_path", t.RoleArgs.Path))
	}
	return d
}

// resolvedAction returns the full name of an action as ansible-core has it.
func resolvedAction(name string) string { return strings.TrimPrefix(name, "ansible.legacy.") }

// asWritten encodes variables without rendering or decrypting them. d may be nil.
func asWritten(d *value.Dict) any {
	if d == nil {
		return nil
	}
	if encoded, err := (codec{raw: true}).encode(d, 0); err == nil {
		return encoded
	}
	return simple(d)
}

func writtenKeywords(keywords playbook.Keywords) *value.Dict {
	d := value.NewDict(len(keywords))
	for _, s := range keywords {
		d.Set(s.Key.String(), s.Value)
	}
	return simple(d)
}

func textOrNil(text string) any {
	if text == "" {
		return nil
	}
	return text
}

// uuidPrefix distinguishes the objects of this process from those of other runs.
var uuidPrefix = sync.OnceValue(func() string {
	var b [8]byte
	_, _ = rand.Read(b[:]) // it never fails
	return fmt.Sprintf("%x-%x-%x", b[:4], b[4:6], b[6:])
})

// uuidOf returns the _uuid of an object, which is the same in all Python processes.
func uuidOf(kind string, id uint64) string {
	return fmt.Sprintf("%s-%04x-%012x", uuidPrefix(), kind[0], id)
}

// playNumber stands for the ID that a play lacks. The copies of a play share their Vars.
func playNumber(p *playbook.Play) uint64 { return uint64(reflect.ValueOf(p.Vars).Pointer()) }
