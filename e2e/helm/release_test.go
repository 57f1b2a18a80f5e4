package helm

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"

	"volant/e2e/harness"
)

// commonValues give the servers a project whose job runs until the test ends it.
const commonValues = `image: {repository: localhost/volant, tag: old}
settings:
  projects: {infra: {path: /srv/infra}}
extraVolumes:
  - {name: project, persistentVolumeClaim: {claimName: project}}
  - {name: signals, persistentVolumeClaim: {claimName: signals}}
extraVolumeMounts:
  - {name: project, mountPath: /srv/infra, readOnly: true}
  - {name: signals, mountPath: /srv/signals}
`

const playbook = `- hosts: all
  gather_facts: false
  tasks:
    - shell: touch /srv/signals/started; until [ -e /srv/signals/finish ]; do sleep 0.2; done
`

// release is the chart, installed with the name volant.
type release struct {
	*node
	program string // of Helm
	user    *harness.ServerClient
}

// install installs the chart, and logs in to its first server.
func install(n *node, program, values string, replicas int) *release {
	t := n.t
	project := n.directory("project")
	write(t, project, "volant.yml", "jobs:\n  wait: {playbook: wait.yml, inventory: hosts}\n")
	write(t, project, "hosts", "here ansible_connection=local\n")
	write(t, project, "wait.yml", playbook)

	r := &release{node: n, program: program}
	r.helm("install", "volant", chart, "--values", write(t, n.dir, "common.yml", commonValues), "--values", write(t, n.dir, "values.yml", values)).wait(t)
	r.settle(replicas)
	first := n.servers["volant-0"].server
	r.user = harness.ServerLogin(t, podClient(), first.URL+first.FirstLink(), "ana")
	return r
}

func (r *release) helm(args ...string) *process {
	args = append(args, "--kubeconfig", r.Kubeconfig, "--namespace", r.namespace)
	return start(r.t, exec.CommandContext(r.t.Context(), r.program, args...))
}

// finish waits for a command of Helm that must succeed, and for the servers that it starts.
func (r *release) finish(helm *process, replicas int) {
	r.t.Helper()
	r.until("Helm to end", helm.ended)
	helm.wait(r.t)
	r.settle(replicas)
}

type statefulSet struct {
	Metadata struct {
		UID        string
		Generation int
	}
	Status struct{ ObservedGeneration, Replicas, ReadyReplicas, UpdatedReplicas int }
}

func (r *release) statefulSet() (s statefulSet) {
	r.call(r.t, http.MethodGet, "/apis/apps/v1/namespaces/"+r.namespace+"/statefulsets/volant", "", &s)
	return s
}

// settle waits until that many servers are ready and have the current template.
func (r *release) settle(replicas int) {
	r.t.Helper()
	r.until(fmt.Sprint(replicas, " servers to be ready"), func() bool {
		if len(r.initErrors) > 0 {
			r.t.Fatalf("expected all init containers to succeed, got %v", r.initErrors)
		}
		for _, i := range r.servers {
			if i.preStop != nil {
				return false
			}
		}
		s := r.statefulSet()
		current := s.Status.ObservedGeneration == s.Metadata.Generation && s.Status.UpdatedReplicas == replicas
		return current && s.Status.ReadyReplicas == replicas && len(r.servers) == replicas
	})
}

// serve runs an action of volant serve in a pod.
func (r *release) serve(pod string, args ...string) string {
	r.t.Helper()
	return r.exec(pod, append([]string{"volant", "serve"}, args...)...).wait(r.t)
}

// The columns of volant serve servers.
const (
	idColumn    = 1
	stateColumn = 2
	keyColumn   = 6
)

// column returns a value of each server in the database, in the order of their names.
func (r *release) column(index int) (values []string) {
	r.t.Helper()
	for _, line := range strings.Split(r.serve("volant-0", "servers"), "\n")[1:] {
		values = append(values, strings.Fields(line)[index])
	}
	return values
}

func (r *release) expectStates(want string) {
	r.t.Helper()
	r.until("the servers to be "+want, func() bool { return strings.Join(r.column(stateColumn), ", ") == want })
}

func (r *release) api(path string) string {
	return r.servers["volant-0"].server.URL + "/api/v2/" + path
}

// startRun returns the ID of a request whose task is running.
func (r *release) startRun() int64 {
	var request struct{ ID int64 }
	r.until("the job to be known", func() bool { return r.user.Call(r.api("jobs/infra/wait/launch"), "{}", &request) == nil })
	r.until("the task to start", func() bool { return harness.Exists(filepath.Join(r.directory("signals"), "started")) })
	return request.ID
}

func (r *release) endRun() { write(r.t, r.directory("signals"), "finish", "") }

// expectCompleted checks that a request's run was not interrupted.
func (r *release) expectCompleted(id int64) {
	r.t.Helper()
	var request struct {
		Run string `json:"run_id"`
	}
	check(r.t, r.user.Call(r.api(fmt.Sprint("requests/", id)), "", &request))
	var run struct{ Status string }
	r.until("the run to be indexed", func() bool {
		return r.user.Call(r.api("runs/"+request.Run), "", &run) == nil && run.Status != "running"
	})
	if run.Status != "changed" {
		r.t.Errorf("expected the run to end as changed, got %q", run.Status)
	}
}
