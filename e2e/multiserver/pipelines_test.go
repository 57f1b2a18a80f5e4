package multiserver

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"volant/internal/testkit/testwait"
)

// pipelineJobs run on the hosts h6 to h8. Each stage writes "TAG NAME" to pipelines.log when it
// starts and when it ends. NAME is the host, or the step and the result of the step before it.
const pipelineJobs = `  waves: {playbook: stage.yml, limit: "h6,h7,h8", parallel: true, prompts: {tag: {}}, rollout: {waves: [1, 2, 100%], bake: 1s}}
  slices: {playbook: stage.yml, limit: "h6,h7,h8", parallel: true, prompts: {tag: {}}, slices: 3}
  steps: {prompts: {tag: {}}, steps: [a, b, c]}
  a: {playbook: stage.yml, limit: h6, parallel: true, vars: {step: a}}
  b: {playbook: stage.yml, limit: h7, parallel: true, vars: {step: b}}
  c: {playbook: stage.yml, limit: h8, parallel: true, vars: {step: c}}
`

// stageNames are the names that the stages of each job write, in their order.
var stageNames = map[string][]string{"waves": {"h6", "h7", "h8"}, "slices": {"h6", "h7", "h8"}, "steps": {"a", "ba", "cb"}}

func (s *Site) writeStagePlaybook() {
	s.write(s.project, "stage.yml", `- hosts: all
  gather_facts: false
  vars: {line: "{{ tag }} {{ step | default(inventory_hostname) }}{{ before | default('') }}"}
  tasks:
    - shell: cd `+s.work+`; echo {{ line }} start >> pipelines.log; test -e hurry || sleep 1
    - shell: cd `+s.work+`; echo {{ line }} end >> pipelines.log
    - set_stats: {data: {before: "{{ step }}"}}
      when: step is defined
`)
}

// pipeline is a request for one of pipelineJobs.
type pipeline struct {
	id       int64
	job, tag string
}

func (s *Site) pipelineState(id int64) (state string) {
	_ = s.db.QueryRow("SELECT state FROM pipelines WHERE id = $1", id).Scan(&state) // none before its start
	return state
}

// stageRequests returns the requests of a stage, or with stage "%" of all stages.
func (s *Site) stageRequests(id int64, stage string) []Request {
	return s.requests("q.spec LIKE $1", fmt.Sprintf(`%%"parent":{"pipeline":%d,"stage":%s,%%`, id, stage))
}

// tendPipelines resumes the pipelines that a fault has stopped, as a user would. With more, it
// requests each job that has none in progress. It reports whether all have ended.
func (c *chaos) tendPipelines(n *Node, more bool) (ended bool) {
	busy := map[string]bool{}
	for _, p := range c.pipelines {
		switch state := c.pipelineState(p.id); {
		case state == "failed" && p.job != "waves" || state == "halted" || state == "paused":
			_ = n.call(fmt.Sprintf("/api/v2/pipelines/%d/resume", p.id), "{}", nil) // the next call tries again
			busy[p.job] = true
		case state != "succeeded" && slices.Contains([]string{"waiting", "pipeline"}, c.Request(p.id).state):
			busy[p.job] = true
		}
	}
	for job := range stageNames {
		if more && !busy[job] {
			c.tags++
			tag := fmt.Sprint("p", c.tags)
			if id, err := n.tryAsk(job, fmt.Sprintf(`{"answers": {"tag": %q}}`, tag)); err == nil {
				c.pipelines = append(c.pipelines, pipeline{id, job, tag})
			}
		}
	}
	return len(busy) == 0
}

// checkPipeline: every stage ran, in order, and ran again only after a fault of its server.
func (c *chaos) checkPipeline(p pipeline) (repeats int) {
	names, starts, ends, last := stageNames[p.job], map[string]int{}, map[string]int{}, 0
	for line := range strings.Lines(c.read(c.work, "pipelines.log")) {
		if f := strings.Fields(line); f[0] == p.tag {
			map[string]map[string]int{"start": starts, "end": ends}[f[2]][f[1]]++
			at := slices.Index(names, f[1])
			if at < 0 || p.job != "slices" && (at < last || at > 0 && ends[names[at-1]] == 0) {
				c.violation("%+v: %q is out of order", p, line)
			}
			last = at
		}
	}
	if state := c.pipelineState(p.id); state != "succeeded" {
		plans := c.requests("q.spec LIKE $1", fmt.Sprintf(`%%"plan_for":%d}%%`, p.id))
		if state != "" || len(starts) > 0 || !slices.ContainsFunc(plans, c.wasHit) {
			c.violation("%+v is %q without a fault during its plan: %+v, %+v", p, state, c.Request(p.id), plans)
		}
		return 0
	}
	for i, name := range names {
		requests := c.stageRequests(p.id, fmt.Sprint(i))
		if ends[name] == 0 || starts[name] > len(requests) || !slices.ContainsFunc(requests, func(q Request) bool { return q.outcome == "changed" }) {
			c.violation("%+v: %s started %d times and ended %d times in %+v", p, name, starts[name], ends[name], requests)
			continue
		}
		repeats += len(requests) - 1
		if slices.ContainsFunc(requests[:len(requests)-1], func(q Request) bool { return !c.wasHit(q) }) {
			c.violation("%+v: %s was repeated without a fault of its server: %+v", p, name, requests)
		}
	}
	return repeats
}

func TestSlicesSpreadOverServers(t *testing.T) {
	slow(t)
	s := NewSite(t, 2, "  site: {slices: 2, playbook: meet.yml}\n")
	s.write(s.project, "meet.yml", "- hosts: all\n  gather_facts: false\n  tasks:\n    - shell: cd "+s.work+
		"; echo ran >> {{ inventory_hostname }}; while test -d "+s.work+" && ! test -e h1 -a -e h2; do sleep 0.1; done\n")
	a := s.Add()
	s.Add()
	id := a.Ask("site")
	testwait.Until(t, "the slices to meet and succeed", func() bool { return s.pipelineState(id) == "succeeded" })
	if q := s.stageRequests(id, "%"); len(q) != 2 || q[0].Server == q[1].Server || s.read(s.work, "h1")+s.read(s.work, "h2") != "ran\nran\n" {
		t.Errorf("expected two slices with one host each on two servers, got %+v", q)
	}
}
