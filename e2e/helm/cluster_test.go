package helm

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/kubetest"
	"volant/internal/testkit/podmantest"
)

var cache = flag.String("cache", "", "the directory with kubernetes and helm4, as make check NAME=helm installs them")

const (
	chart      = "../../contrib/helm/volant"
	repository = "localhost/volant"
)

// cluster is a real control plane, and a store of podman.
type cluster struct {
	*kubetest.Cluster
	client        *http.Client
	podmanOptions []string
}

// serviceMonitors stands in for the definition of the Prometheus Operator. It has no schema.
const serviceMonitors = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: servicemonitors.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: ServiceMonitor, plural: servicemonitors}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`

func startCluster(t *testing.T) *cluster {
	c := &cluster{podmanOptions: podmantest.Store(t)}
	c.loadImage(t)
	c.Cluster = kubetest.Start(t, filepath.Join(*cache, "kubernetes/bin"))
	c.Kubectl(t, "create", "--filename", write(t, t.TempDir(), "definition.yml", serviceMonitors))
	c.StartControllers(t, "statefulset-controller", "job-controller", "garbage-collector-controller")
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM([]byte(read(t, c.Certificate)))
	c.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: authorities}}}
	return c
}

// loadImage builds the image, and gives it the two tags that the test upgrades between.
func (c *cluster) loadImage(t *testing.T) {
	podman := func(args ...string) { harness.Must(t, nil, "podman", slices.Concat(c.podmanOptions, args)...) }
	podman("pull", "docker-archive:"+harness.BuildImage(t))
	podman("tag", repository, repository+":old", repository+":new")
}

func (c *cluster) podman(t *testing.T, args ...string) *exec.Cmd {
	return exec.CommandContext(t.Context(), "podman", slices.Concat(c.podmanOptions, args)...)
}

// call makes a request that must succeed or find no object. It costs less than kubectl.
func (c *cluster) call(t *testing.T, method, path, body string, result any) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, c.URL+path, strings.NewReader(body))
	check(t, err)
	request.Header.Set("Authorization", "Bearer "+c.Token)
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}

	response, err := c.client.Do(request)
	check(t, err)
	text, err := io.ReadAll(response.Body)
	check(t, err)
	check(t, response.Body.Close())
	switch {
	case response.StatusCode == http.StatusNotFound:
	case response.StatusCode >= http.StatusMultipleChoices:
		t.Fatalf("%s %s: expected success, got %s", method, path, text)
	case result != nil:
		check(t, json.Unmarshal(text, result))
	}
}

// process is a command that runs beside the test.
type process struct {
	cmd    *exec.Cmd
	done   chan struct{}
	output bytes.Buffer // may be read once done is closed, as may err
	err    error
}

func start(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	p := &process{cmd: cmd, done: make(chan struct{})}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &p.output, &p.output, 5*time.Second
	check(t, cmd.Start())
	go func() { // ends with the command, which the end of the test kills
		p.err = cmd.Wait()
		close(p.done)
	}()
	return p
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// wait returns the output of the command, which must succeed.
func (p *process) wait(t *testing.T) string {
	t.Helper()
	<-p.done
	if p.err != nil {
		t.Fatalf("expected %s to succeed, got %v\n%s", p.cmd, p.err, &p.output)
	}
	return strings.TrimSpace(p.output.String())
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	check(t, err)
	return string(text)
}

func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	check(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}
