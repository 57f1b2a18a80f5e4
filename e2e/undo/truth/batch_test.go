package truth

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"volant/internal/py/shlex"
)

// batch is a run, or what an administrator does by hand. Each of its changes has both forms.
type batch struct {
	*rand.Rand
	// commands is the percentage of the changes that a run makes with a command.
	commands int
	// armed says that the run refuses to remove what it cannot save.
	armed bool

	tasks, script []string
	repeatable    []string // the tasks that a second run finds converged
	kinds         []string // of the steps, for the counts

	commandLines []string // of its tasks
	copies       []string // the files that it has copied or moved to
	// upgraded are the services with a new version. Those in migrated have a new data format too,
	// which for those in migratedByCommand no module has recorded.
	upgraded, migrated, migratedByCommand []*app
}

func (b *batch) chance(percent int) bool { return b.IntN(100) < percent }

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// token returns a text that no other file has.
func (b *batch) token() string { return fmt.Sprintf("t%08x", b.Uint32()) }

func (b *batch) count(kind string) { b.kinds = append(b.kinds, kind) }

// command adds a change for which there is no module.
func (b *batch) command(script string) {
	module := "command"
	if strings.ContainsAny(script, ">;") {
		module = "shell"
	}
	b.tasks = append(b.tasks, fmt.Sprintf("%s: {cmd: %q}", module, script))
	b.script = append(b.script, script)
	b.commandLines = append(b.commandLines, script)
}

// module adds a change that a run makes with a module.
func (b *batch) module(task, script string) {
	b.tasks = append(b.tasks, task)
	b.script = append(b.script, script)
}

// either adds a change in one of its forms, and returns which.
func (b *batch) either(task, script string) string {
	if b.chance(b.commands) {
		b.command(script)
		return "command"
	}
	b.module(task, script)
	return "module"
}

func (b *batch) write(path, text string) string {
	return b.either(fmt.Sprintf("copy: {dest: %s, content: %q}", path, text+"\n"), "echo "+shlex.Quote(text)+" >"+path)
}

func (b *batch) directory(path, owner string) {
	b.module(fmt.Sprintf("file: {path: %s, state: directory, owner: %s}", path, owner), "install -d -o "+owner+" "+path)
}

func (b *batch) copy(from, to, owner string) {
	b.copies = append(b.copies, to)
	b.module(fmt.Sprintf("copy: {src: %s, dest: %s, remote_src: true, owner: %s, mode: '0644'}", from, to, owner),
		fmt.Sprintf("install -m 644 -o %s %s %s", owner, from, to))
}

func (b *batch) remove(path string) { b.module("file: {path: "+path+", state: absent}", "rm -r "+path) }

func (b *batch) link(target, path string) string {
	return b.either(fmt.Sprintf("file: {path: %s, src: %s, state: link}", path, target), "ln -sfn "+target+" "+path)
}

// move moves a file of root, and returns how.
func (b *batch) move(from, to string) string {
	if b.commands > 0 && b.chance(60) {
		b.copies = append(b.copies, to)
		b.command("mv " + from + " " + to)
		return "mv"
	}
	b.copy(from, to, "root")
	b.remove(from)
	return "copy and remove"
}

// replaceLine replaces the line with a prefix, or adds one.
func (b *batch) replaceLine(path, prefix, rest string) string {
	task := fmt.Sprintf("lineinfile: {path: %s, regexp: '^%s', line: '%[2]s%s'}", path, prefix, rest)
	return b.either(task, fmt.Sprintf("sed -i -e '$a %s%s' -e '/^%[1]s/d' %[3]s", prefix, rest, path))
}

func (b *batch) set(a *app, name string, value any) string {
	return b.replaceLine(a.config(), name+" = ", fmt.Sprint(value))
}

func (b *batch) installPackage(file string) { b.module("apt: {deb: "+file+"}", "dpkg -i "+file) }

// repeatLast lets a later run have the last task too.
func (b *batch) repeatLast() { b.repeatable = append(b.repeatable, b.tasks[len(b.tasks)-1]) }

// service changes the state of a service. The run goes on if it does not start.
func (b *batch) service(a *app, state, verb string) string {
	how := b.either(fmt.Sprintf("service: {name: %s, state: %s}", a.name, state), "systemctl "+verb+" "+a.name)
	if a.broken {
		last := &b.tasks[len(b.tasks)-1]
		*last = "{" + *last + ", ignore_errors: true}"
	}
	return how
}

func playbook(tasks []string) string {
	return "- hosts: all\n  gather_facts: false\n  become: true\n  tasks:\n    - " + strings.Join(tasks, "\n    - ") + "\n"
}
