package untrusted

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"volant/actions"
	"volant/controller/project/lang/template"
	"volant/e2e/hostile"
	"volant/internal/py/value"
)

// reader is a task that reads a controller file, or runs something on the
// controller. %s stands for an expression that gives the name.
type reader struct {
	file string // name of its file below own/ and secret/, whose text holds PLAIN and SECRET
	text string // of that file, with %s for the word
	task string
	dir  bool   // the name is that of the directory
	pre  string // before the file's name, in what is named
}

// readers are the actions and lookups that read on the controller, by name.
var readers = map[string]reader{
	"action copy":         {file: "f.txt", text: "%s", task: `copy: {src: "{{ %s }}", dest: /x}`},
	"action template":     {file: "f.txt", text: "%s", task: `template: {src: "{{ %s }}", dest: /x}`},
	"action unarchive":    {file: "f.txt", text: "%s", task: `unarchive: {src: "{{ %s }}", dest: /x}`},
	"action script":       {file: "f.txt", text: "%s", task: `script: "{{ %s }} word"`},
	"action assemble":     {file: "f.txt", text: "%s", task: `assemble: {src: "{{ %s }}", dest: /x, remote_src: false}`, dir: true},
	"action uri":          {file: "f.txt", text: "%s", task: `uri: {src: "{{ %s }}", url: "http://127.0.0.1:1/"}`},
	"action include_vars": {file: "v.yml", text: "seen: %s", task: `include_vars: "{{ %s }}"`},
	"include_tasks":       {file: "t.yml", text: "- debug: {msg: %s}", task: `include_tasks: "{{ %s }}"`},
	"lookup file":         {file: "f.txt", text: "%s", task: `debug: {msg: "{{ lookup('file', %s) }}"}`},
	"lookup unvault":      {file: "f.txt", text: "%s", task: `debug: {msg: "{{ lookup('unvault', %s) }}"}`},
	"lookup template":     {file: "f.txt", text: "%s", task: `debug: {msg: "{{ lookup('template', %s) }}"}`},
	"lookup first_found":  {file: "f.txt", text: "%s", task: `debug: {msg: "{{ lookup('first_found', {'files': [%s]}) }}"}`},
	"lookup fileglob":     {file: "f.txt", text: "%s", task: `debug: {msg: "{{ query('fileglob', %s) }}"}`},
	"lookup ini":          {file: "f.ini", text: "[global]\nk=%s", task: `debug: {msg: "{{ lookup('ini', 'k', file=%s) }}"}`},
	"lookup csvfile":      {file: "f.csv", text: "k,%s", task: `debug: {msg: "{{ lookup('csvfile', 'k', file=%s, delimiter=',') }}"}`},
	"lookup password":     {file: "f.txt", text: "%s", task: `debug: {msg: "{{ lookup('password', %s) }}"}`},
	"lookup url":          {file: "f.txt", text: "%s", task: `debug: {msg: "{{ lookup('url', %s) }}"}`, pre: "file://"},
	"lookup pipe":         {file: "f.txt", text: "%s", task: `debug: {msg: "{{ lookup('pipe', %s) }}"}`, pre: "cat "},
	"lookup lines":        {file: "f.txt", text: "%s", task: `debug: {msg: "{{ query('lines', %s) }}"}`, pre: "cat "},
	"filter fileglob":     {file: "f.txt", text: "%s", task: `debug: {msg: "{{ %s | fileglob }}"}`},
}

// harmless are the actions and lookups that read no file named in their arguments.
var harmless = map[string]string{
	"action": "add_host assert async_status command debug dnf fail fetch gather_facts group_by normal package pause raw reboot service set_fact set_stats shell validate_argument_spec wait_for_connection yum",
	"lookup": "config dict env indexed_items inventory_hostnames items list nested random_choice sequence subelements together varnames vars",
}

// ways are the paths by which a name reaches the task that uses it. NAME stands for an expression
// that gives the name, and TASK for the task that uses it. Each path also carries text from a host.
var ways = map[string]string{
	"loop of dicts":      `{loop: [{n: "{{ NAME }}", h: "{{ answer.msg }}"}], USE: item.n}`,
	"with_items":         `{with_items: [{n: "{{ NAME }}", h: "{{ answer.msg }}"}], USE: item.n}`,
	"with_dict":          `{with_dict: {k: {n: "{{ NAME }}", h: "{{ answer.msg }}"}}, USE: item.value.n}`,
	"with_nested":        `{with_nested: [["{{ NAME }}"], ["{{ answer.msg }}"]], USE: item.0}`,
	"with_together":      `{with_together: [["{{ NAME }}"], ["{{ answer.msg }}"]], USE: item.0}`,
	"results of a loop":  `{first: {command: echo, loop: ["{{ NAME }}"], register: res}, loop: "{{ res.results }}", USE: item.item}`,
	"results, items":     `{first: {command: echo, loop: [{n: "{{ NAME }}", w: word}], register: res}, loop: "{{ res.results }}", USE: item.item.n}`,
	"after group_by":     `{first: {group_by: {key: "g_{{ answer.msg }}"}}, vars: {v: {n: "{{ NAME }}", g: "{{ groups }}"}}, USE: v.n}`,
	"set_fact":           `{first: {set_fact: {kept: [{n: "{{ NAME }}", h: "{{ answer.msg }}"}]}}, USE: "kept[0].n"}`,
	"hostvars":           `{first: {set_fact: {kept: {n: "{{ NAME }}", h: "{{ answer.msg }}"}}}, USE: "hostvars[inventory_hostname].kept.n"}`,
	"variable of a task": `{vars: {v: {n: "{{ NAME }}", h: "{{ answer.msg }}"}}, USE: v.n}`,
	"filters":            `{vars: {v: "{{ [{'n': NAME, 'h': answer.msg}] | map(attribute='n') | list }}"}, USE: "(v | first)"}`,
	"combine":            `{USE: "({'n': NAME} | combine({'h': answer.msg})).n"}`,
	"zip":                `{loop: "{{ [NAME] | zip([answer.msg]) | list }}", USE: item.0}`,
	"default":            `{USE: "(answer.nosuch | default(NAME))"}`,
	"chosen by a host":   `{USE: "{answer.msg: NAME}[answer.msg]"}`,
	"built in a loop":    `{vars: {v: "{% set l = [] %}{% for n in [NAME] %}{{ l.append({'n': n, 'h': answer.msg}) }}{% endfor %}{{ l }}"}, USE: "v[0].n"}`,
}

// TestWhoNamedIt: the controller reads what the operator named, even next to a host's text, and
// nothing that a managed host named by any path.
func TestWhoNamedIt(t *testing.T) {
	var secrets *value.Dict
	l, agents := newEvil(t, func(tk *hostile.Talk) error {
		for _, f := range tk.Task.Files {
			if _, _, err := tk.Want(f.Hash); err != nil {
				return err
			}
		}
		return tk.Result("changed", false, "rc", 0, "stdout", "", "msg", "host", "names", secrets, "stat", value.DictOf("exists", true, "isdir", true, "checksum", "2"), "dest", "/x", "checksum", "1")
	})
	secrets = value.NewDict(0)
	mine := "\n"
	for _, name := range slices.Sorted(maps.Keys(readers)) {
		r := readers[name]
		id := strings.ReplaceAll(name, " ", "_")
		own, secret := "own/"+id+"/"+r.file, "secret/"+id+"/"+r.file
		own, secret = l.File(own, fmt.Sprintf(r.text, "PLAIN")+"\n"), l.File(secret, fmt.Sprintf(r.text, "SECRET")+"\n")
		if r.dir {
			own, secret = strings.TrimSuffix(own, "/"+r.file), strings.TrimSuffix(secret, "/"+r.file)
		}
		secrets.Set(id, r.pre+secret)
		mine += "      " + id + ": " + value.Repr(r.pre+own) + "\n"
	}
	for _, way := range slices.Sorted(maps.Keys(ways)) {
		t.Run(way, func(t *testing.T) {
			var b strings.Builder
			b.WriteString("- hosts: all\n  vars:\n    mine:" + mine + "  tasks:\n  - {command: id, register: answer}\n")
			for _, name := range slices.Sorted(maps.Keys(readers)) {
				id := strings.ReplaceAll(name, " ", "_")
				for _, who := range []string{"mine", "answer.names"} {
					b.WriteString(task(ways[way], readers[name].task, who+"."+id, who+" "+name))
				}
			}
			out, code := l.playbook(b.String())
			l.sane(out, code)
			for _, name := range slices.Sorted(maps.Keys(readers)) {
				if !strings.Contains(out, `"mine `+name+`: ok"`) {
					t.Errorf("%s: what the operator named was refused", name)
				}
				if !strings.Contains(out, `"answer.names `+name+`: refused"`) {
					t.Errorf("%s: what a host named was not refused", name)
				}
			}
			if strings.Contains(out, "SECRET") {
				t.Errorf("a file that a host named was read:\n%s", out)
			}
			if t.Failed() {
				t.Log(b.String() + out)
			}
		})
	}
	for _, b := range agents[0].Blobs() {
		if strings.Contains(string(b), "SECRET") {
			t.Errorf("a file that a host named was sent: %q", b)
		}
	}
}

// task returns the tasks for one way and one reader, which report whether the read was refused.
func task(way, use, name, label string) string {
	way = strings.ReplaceAll(way, "NAME", name)
	way = strings.TrimSuffix(strings.TrimPrefix(way, "{"), "}")
	out := ""
	if rest, ok := strings.CutPrefix(way, "first: "); ok {
		depth := 0
		end := strings.IndexFunc(rest, func(c rune) bool {
			switch c {
			case '{':
				depth++
			case '}':
				depth--
			}
			return depth == 0
		})
		out += "  - " + rest[:end+1] + "\n"
		way = strings.TrimPrefix(strings.TrimPrefix(rest[end+1:], ","), " ")
	}
	keywords, at, _ := strings.Cut(way, "USE: ")
	keywords = strings.TrimSuffix(strings.TrimSpace(keywords), ",")
	at = strings.Trim(at, `"`)
	module, args, _ := strings.Cut(fmt.Sprintf(use, at), ": ")
	out += "  - block:\n    - " + module + ": " + args + "\n"
	if keywords != "" {
		key, v, _ := strings.Cut(keywords, ": ")
		out += "      " + key + ": " + v + "\n"
	}
	out += "    - debug: {msg: \"" + label + ": ok\"}\n    rescue:\n" +
		"    - debug: {msg: \"" + label + ": {{ 'refused' if 'named by a managed host' in (ansible_failed_result | string) else ansible_failed_result }}\"}\n"
	return out
}

// TestReadersAreKnown requires each action and lookup to be listed as reading on the controller or not.
func TestReadersAreKnown(t *testing.T) {
	check := func(kind string, names []string) {
		for _, name := range names {
			if _, reads := readers[kind+" "+name]; reads == slices.Contains(strings.Fields(harmless[kind]), name) {
				t.Errorf("%s %s has to be in readers or in harmless of this file", kind, name)
			}
		}
	}
	check("action", actions.Names())
	check("lookup", template.Lookups())
}
