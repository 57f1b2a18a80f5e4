package untrusted

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"volant/e2e/hostile"
)

// pathGenerator generates a path by which a text reaches the task that uses it, with a second text next
// to it at each step.
type pathGenerator struct {
	*rand.Rand
	tasks []string // before the one that uses the text
	name  string   // that variables of these begin with
}

// expressions evaluate to {E}, and also contain {O}.
var expressions = []string{
	`{'a': {E}, 'b': {O}}.a`, `{'a': {E}, 'b': {O}}['a']`, `[{O}, {E}][1]`, `({O}, {E})[1]`, `([{O}, {E}] | last)`, `([{E}, {O}] | first)`,
	`([{'k': {E}, 'o': {O}}] | map(attribute='k') | first)`, `([{'k': {E}, 'o': {O}}] | selectattr('o', 'defined') | first).k`,
	`([{'k': {E}, 'o': {O}}] | rejectattr('o', 'equalto', 'x') | list)[0].k`, `({'k': {E}} | combine({'o': {O}})).k`,
	`({'in': {'k': {E}}} | combine({'in': {'o': {O}}}, recursive=true))['in'].k`, `([{E}] | zip([{O}]) | first | first)`,
	`([[{O}], [{E}]] | flatten | last)`, `({'x': {E}, 'y': {O}} | dict2items | first).value`, `({'x': {E}, 'y': {O}} | items | first)[1]`,
	`([{'key': 'x', 'value': {E}}, {'key': 'y', 'value': {O}}] | items2dict).x`, `([{E}, {O}] | reverse | last)`, `([{E}, {O}, {E}] | unique | first)`,
	`([{O}, {E}] | difference([{O}]) | first)`, `([{E}] | union([{O}]) | first)`, `([{E}, {O}] | batch(1) | first | first)`,
	`([{E}, {O}] | map('trim') | first)`, `([{E}] + [{O}])[0]`, `(query('items', [{E}], [{O}]) | first)`, `query('dict', {'k': {E}, 'o': {O}})[0].value`,
	`(true | ternary({E}, {O}))`, `({E} if {O} else {O})`, `(nobody | default({E}))`, `({O} and {E})`,
	`({'k': {E}, 'o': {O}} | dict2items | items2dict).k`, `([{'k': {E}, 'l': [{O}]}] | subelements('l') | first | first).k`,
	`({'o': {O}, 'k': {E}}.values() | list | last)`, `{'o': {O}, 'k': {E}}.get('k')`, `([{E}, {O}] | slice(2) | first | first)`,
}

// carriers are tasks that store {E} and {O} under the name {N}. The expression after the bar
// evaluates to {E}.
var carriers = []string{
	`set_fact: {{N}: {a: "{{ {E} }}", b: "{{ {O} }}"}} | {N}.a`,
	`set_fact: {{N}: "{{ {'a': {E}, 'b': {O}} }}"} | hostvars[inventory_hostname].{N}.a`,
	`set_fact: {{N}: ["{{ {O} }}", "{{ {E} }}"], cacheable: true} | ansible_facts.{N}[1]`,
	`{command: id, loop: ["{{ {E} }}", "{{ {O} }}"], register: {N}} | {N}.results[0].item`,
	`{command: id, with_items: [{a: "{{ {E} }}", b: "{{ {O} }}"}], register: {N}} | ({N}.results | map(attribute='item.a') | first)`,
	`{debug: {msg: {a: "{{ {E} }}", b: "{{ {O} }}"}}, register: {N}} | {N}.msg.a`,
	`add_host: {name: {N}, inner: {a: "{{ {E} }}", b: "{{ {O} }}"}} | hostvars.{N}.inner.a`,
}

func (j *pathGenerator) step(expr, other string) string {
	fill := func(s string) string {
		return strings.NewReplacer("{E}", expr, "{O}", other, "{N}", fmt.Sprintf("%s_%d", j.name, len(j.tasks))).Replace(s)
	}
	if j.IntN(4) > 0 {
		return fill(expressions[j.IntN(len(expressions))])
	}
	task, out, _ := strings.Cut(carriers[j.IntN(len(carriers))], " | ")
	task, out = fill(task), fill(out)
	if !strings.HasPrefix(task, "{") {
		task = "{" + task + "}"
	}
	j.tasks = append(j.tasks, task)
	return out
}

// TestGeneratedPathsKeepOrigin is TestWhoNamedIt for generated paths.
func TestGeneratedPathsKeepOrigin(t *testing.T) {
	var secret, seen string
	l, _ := newEvil(t, func(tk *hostile.Talk) error {
		return tk.Result("changed", false, "rc", 0, "stdout", secret, "other", seen)
	})
	own := l.File("own.txt", "PLAIN\n")
	secret, seen = l.File("secret.txt", "SECRET\n"), "what a host says"
	const journeys = 120
	var b strings.Builder
	b.WriteString("- hosts: all\n  vars: {mine: " + own + ", word: some text of mine}\n  tasks:\n  - {command: id, register: answer}\n")
	var ways []string
	for i := range journeys {
		for _, who := range []struct{ name, other string }{{"mine", "answer.other"}, {"answer.stdout", "word"}} {
			j := &pathGenerator{Rand: rand.New(rand.NewPCG(15, uint64(i))), name: fmt.Sprintf("kept%d", len(ways))}
			expr := who.name
			for range 1 + j.IntN(3) {
				expr = j.step(expr, who.other)
			}
			for _, task := range j.tasks {
				b.WriteString("  - " + task + "\n")
			}
			fmt.Fprintf(&b, "  - block:\n    - debug: {msg: \"%[1]d {{ lookup('file', %[2]s) }}\"}\n    rescue:\n"+
				"    - debug: {msg: \"%[1]d {{ 'refused' if 'named by a managed host' in ansible_failed_result.msg else ansible_failed_result.msg }}\"}\n", len(ways), expr)
			ways = append(ways, strings.Join(append(j.tasks, expr), "\n"))
		}
	}
	out, code := l.playbook(b.String())
	l.sane(out, code)
	for i, way := range ways {
		want := []string{"PLAIN", "refused"}[i%2]
		if !strings.Contains(out, fmt.Sprintf(`"%d %s"`, i, want)) {
			at := strings.Index(out, fmt.Sprintf(`"msg": "%d `, i))
			t.Errorf("%s, want %s:\n%s", strings.SplitN(out[max(at, 0):]+"\n", "\n", 2)[0], want, way)
		}
	}
	if strings.Contains(out, "SECRET") {
		t.Error("a file that a host named was read")
	}
}
