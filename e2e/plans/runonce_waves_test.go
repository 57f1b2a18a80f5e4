package plans

import (
	"slices"
	"strings"
	"testing"

	"volant/internal/jobenv"
)

// bypassingAction is a plugin that runs on one host for all, without the keyword run_once.
const bypassingAction = `from ansible.plugins.action import ActionBase

class ActionModule(ActionBase):
    BYPASS_HOST_LOOP = True

    def run(self, tmp=None, task_vars=None):
        if not self._task.check_mode:
            with open(self._task.args["path"], "a") as log:
                log.write(task_vars["inventory_hostname"] + "\n")
        return {"changed": True}
`

const logHost = `shell: "echo {{ inventory_hostname }} >> {{ root }}/log"`

// onceSite has the hosts h1 to h3, and the files that the ways of running something once need.
func onceSite(t *testing.T) *site {
	t.Helper()
	s := localSite(t)
	s.File("hosts.ini", "h[1:3] ansible_connection=local\n")
	s.put("h3/conf", "old\n")
	s.File("inner.yml", "[{"+logHost+"}]")
	s.File("action_plugins/bypass.py", bypassingAction)
	return s
}

func TestRunOnceHandlerRunsInEachWave(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ play, handler, waves, want string }{
		"one wave":               {"", logHost, "all", "h1"},
		"two waves":              {"", logHost, "h1 h2,h3", "h1 h2"},
		"planned host goes last": {"", logHost, "h3 h2 h1", "h3 h2 h1"},
		"other batches":          {"serial: 2,", logHost, "h1 h2,h3", "h1 h2"},
		"include":                {"", "include_tasks: same.yml", "h1 h2,h3", "ran ran"},
		"delegated change": {
			"", `lineinfile: {path: "{{ root }}/log", line: "{{ inventory_hostname }}", create: true}, delegate_to: localhost`, "h2 h1,h3", "h2 h1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := onceSite(t)
			s.File("same.yml", `[shell: "echo ran >> {{ root }}/log"]`)
			s.plan(`[{hosts: all, ` + c.play + ` handlers: [{name: once, run_once: true, ` + c.handler + `}],
				tasks: [{copy: {dest: "{{ dir }}/conf", content: new}, notify: once}]}]`)
			for wave := range strings.FieldsSeq(c.waves) {
				s.volant("apply site.plan --limit "+wave, 0)
			}
			s.has("log", strings.ReplaceAll(c.want, " ", "\n")+"\n")
		})
	}
}

func TestRunOnceTaskRunsInOneWave(t *testing.T) {
	t.Parallel()
	for name, task := range map[string]string{
		"keyword": logHost + ", run_once: true",
		"include": "include_tasks: inner.yml, run_once: true",
		"plugin":  `bypass: {path: "{{ root }}/log"}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := onceSite(t)
			s.File("site.yml", `[{hosts: all, order: reverse_sorted, tasks: [{`+task+`}, copy: {dest: "{{ dir }}/conf", content: new}]}]`)
			if r := s.report(2, "--out", "site.plan"); !slices.Equal(r.LeadingHosts, []string{"h3"}) {
				t.Errorf("got the leading hosts %q, want h3", r.LeadingHosts)
			}
			s.volant("apply site.plan --limit h3", 0)
			s.volant("apply site.plan --limit h1,h2", 0, "run_once task on h3")
			s.has("log", "h3\n", "h1/conf", "new")
		})
	}
}

func TestSliceStopsAtRunOnceThatOtherSlicesWouldRepeat(t *testing.T) {
	t.Parallel()
	const once = "{" + logHost + ", run_once: true}"
	const handler = `[{hosts: all, handlers: [{name: once, run_once: true, ` + logHost + `}], tasks: [{command: "true", notify: once}]}]`
	for name, c := range map[string]struct {
		playbook       string
		planned, stops bool
	}{
		"task":                {playbook: "[{hosts: all, tasks: [" + once + "]}]", stops: true},
		"handler":             {playbook: handler, stops: true},
		"plugin":              {playbook: `[{hosts: all, tasks: [bypass: {path: "{{ root }}/log"}]}]`, stops: true},
		"group of group_by":   {playbook: "[{hosts: all, tasks: [group_by: key=made]}, {hosts: made, tasks: [" + once + "]}]", stops: true},
		"play of one slice":   {playbook: "[{hosts: 'h1,h2', tasks: [" + once + "]}]"},
		"task of the plan":    {playbook: "[{hosts: all, tasks: [" + once + "]}]", planned: true},
		"handler of the plan": {playbook: handler, planned: true, stops: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := onceSite(t)
			s.put("log", "")
			s.File("site.yml", c.playbook)
			command := "playbook site.yml"
			if c.planned {
				s.plan(c.playbook)
				command = "apply site.plan"
			}
			s.Env = append(s.Env, jobenv.Slice+"=true")
			if c.stops {
				s.volant(command+" --limit h1,h2", 1, "run_once at site.yml:1", "each slice would repeat")
				s.has("log", "")
				return
			}
			s.volant(command+" --limit h1,h2", 0)
			s.has("log", "h1\n")
		})
	}
}
