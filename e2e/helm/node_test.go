package helm

import (
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// node does the work of the scheduler and of a kubelet for one namespace, with podman. It acts only
// during a call of until.
type node struct {
	*cluster
	t         *testing.T
	namespace string
	dir       string
	network   string // the first three numbers of the pods' addresses

	instances  map[string]*instance // by UID
	servers    map[string]*instance // those that are running, by name
	initErrors map[string]string    // the output of failed init containers, by the name of the pod
}

// instance is a pod that the node has accepted.
type instance struct {
	pod
	server  *harness.Server
	job     *process // nil once its result is reported
	preStop *process
}

// newNode creates a namespace that enforces the policy restricted.
func newNode(t *testing.T, c *cluster, namespace string) *node {
	n := &node{
		cluster: c, t: t, namespace: namespace, dir: t.TempDir(), network: fmt.Sprintf("127.%d.%d.", 1+rand.N(250), rand.N(250)),
		instances: map[string]*instance{}, servers: map[string]*instance{}, initErrors: map[string]string{},
	}
	n.kubectl("create", "namespace", namespace)
	n.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
	testwait.Until(t, "the namespace to refuse an ordinary pod", func() bool {
		out, err := c.Command(t, "run", "ordinary", "--namespace", namespace, "--image", repository, "--dry-run=server").CombinedOutput()
		return err != nil && strings.Contains(string(out), "violates PodSecurity")
	})
	return n
}

func (n *node) kubectl(args ...string) string {
	n.t.Helper()
	return n.Kubectl(n.t, append([]string{"--namespace", n.namespace}, args...)...)
}

// core calls the core API in the namespace.
func (n *node) core(method, path, body string, result any) {
	n.t.Helper()
	n.call(n.t, method, "/api/v1/namespaces/"+n.namespace+"/"+path, body, result)
}

// until starts and stops pods until a condition holds.
func (n *node) until(description string, condition func() bool) {
	n.t.Helper()
	testwait.Within(n.t, 5*time.Minute, description, func() bool {
		n.sync()
		return condition()
	})
}

func (n *node) sync() {
	var pods struct{ Items []pod }
	n.core(http.MethodGet, "pods", "", &pods)
	n.expectOneImage(pods.Items)
	for _, p := range pods.Items {
		i, deleted := n.instances[p.Metadata.UID], p.Metadata.DeletionTimestamp != ""
		switch {
		case i == nil && !deleted:
			n.startPod(p)
		case i == nil:
		case deleted:
			n.stopPod(i)
		case i.job != nil && i.job.ended():
			n.t.Logf("%s: %s", p.Metadata.Name, i.job.wait(n.t))
			i.job = nil
			n.setStatus(p, `{"phase": "Succeeded"}`)
		}
	}
}

// expectOneImage fails if a server of a new image exists before the last old one is gone.
func (n *node) expectOneImage(pods []pod) {
	images := map[string]bool{}
	for _, p := range pods {
		if p.isServer() {
			images[p.Spec.Containers[0].Image] = true
		}
	}
	if len(images) > 1 {
		n.t.Fatalf("expected all servers to have one image, got %v", images)
	}
}

func (n *node) setStatus(p pod, status string) {
	n.core(http.MethodPatch, "pods/"+p.Metadata.Name+"/status", `{"status": `+status+`}`, nil)
}

func (n *node) startPod(p pod) {
	t, name, main := n.t, p.Metadata.Name, p.Spec.Containers[0]
	i := &instance{pod: p}
	n.instances[p.Metadata.UID] = i
	// The API server deletes a pod without a node at once.
	n.core(http.MethodPost, "pods/"+name+"/binding", fmt.Sprintf(`{"metadata": {"name": %q}, "target": {"name": "test"}}`, name), nil)
	for _, v := range p.Spec.Volumes {
		n.prepareVolume(p, v)
	}
	for _, c := range p.Spec.InitContainers {
		if out, err := n.podman(t, n.runArguments(p, c)...).CombinedOutput(); err != nil {
			t.Logf("the container %s of %s failed: %v\n%s", c.Name, name, err, out)
			n.initErrors[name] = string(out)
			return
		}
	}
	if !p.isServer() {
		i.job = start(t, n.podman(t, n.runArguments(p, main)...))
		return
	}

	i.server = harness.StartServer(t, exec.Command("podman", slices.Concat(n.podmanOptions, n.runArguments(p, main))...))
	n.servers[name] = i
	n.exec(name, main.StartupProbe.Exec.Command...).wait(t)
	if !n.probe(name, main.ReadinessProbe) || !n.probe(name, main.LivenessProbe) {
		t.Fatalf("expected %s to be ready and alive", name)
	}
	n.setStatus(p, `{"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}`)
}

// stopPod takes the next step of a pod's termination.
func (n *node) stopPod(i *instance) {
	name := i.Metadata.Name
	if i.server != nil {
		if i.preStop == nil {
			i.preStop = n.exec(name, i.Spec.Containers[0].Lifecycle.PreStop.Exec.Command...)
		}
		if !i.preStop.ended() {
			return
		}
		i.preStop.wait(n.t)
		i.server.Stop(syscall.SIGTERM)
		check(n.t, i.server.Wait())
		delete(n.servers, name)
	}
	delete(n.instances, i.Metadata.UID)
	n.core(http.MethodDelete, "pods/"+name, `{"gracePeriodSeconds": 0}`, nil)
}

// exec starts a command in the container of a server.
func (n *node) exec(name string, command ...string) *process {
	i := n.servers[name]
	return start(n.t, n.podman(n.t, append([]string{"exec", i.Spec.Containers[0].Name + "-" + i.Metadata.UID}, command...)...))
}

// podClient accepts any certificate, as the probes of a kubelet do.
func podClient() *http.Client {
	return &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
}

// probe reports whether an HTTP or TCP probe of a server passes.
func (n *node) probe(name string, h handler) bool {
	for _, port := range n.servers[name].Spec.Containers[0].Ports {
		address := net.JoinHostPort(n.address(name), strconv.Itoa(port.ContainerPort))
		switch port.Name {
		case h.HTTPGet.Port:
			target := strings.ToLower(h.HTTPGet.Scheme) + "://" + address + h.HTTPGet.Path
			return harness.NewServerClient(n.t, podClient()).Get(target).Status == http.StatusOK
		case h.TCPSocket.Port:
			conn, err := net.Dial("tcp", address)
			return err == nil && conn.Close() == nil
		}
	}
	return false
}
