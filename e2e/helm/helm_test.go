// Package helm tests the chart with Helm, the control plane of Kubernetes, and podman.
package helm

import (
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"volant/e2e/harness"
	"volant/internal/testkit/storetest"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestChart(t *testing.T) {
	if *cache == "" {
		t.Skip("run make check NAME=helm")
	}
	c := startCluster(t)
	for version, dir := range []string{3: "kubernetes", 4: "helm4"} {
		if dir == "" {
			continue
		}
		name, helm := fmt.Sprint("helm", version), filepath.Join(*cache, dir, "bin/helm")
		t.Run(name+" refuses wrong values", func(t *testing.T) { checkRefusals(t, helm) })
		t.Run(name+" with SQLite", func(t *testing.T) { checkSQLite(newNode(t, c, name+"-sqlite"), helm) })
		t.Run(name+" with PostgreSQL", func(t *testing.T) { checkPostgres(newNode(t, c, name+"-postgres"), helm) })
	}
}

func checkRefusals(t *testing.T, helm string) {
	const database = "encryptionKeySecret.name=key,database.url="
	for values, want := range map[string]string{
		"image.repository=":              "there is no public image",
		"image.tag=":                     "there is no public image",
		"image.tag=latest":               "must name one release",
		"plainHTTP=false":                "either tls.secretName or plainHTTP",
		"tls.secretName=tls":             "either tls.secretName or plainHTTP",
		"replicas=2":                     "on SQLite each would have its own",
		"database.url=postgres://db/x":   "requires encryptionKeySecret.name",
		"database.passwordSecret.name=x": "requires database.url",
		"settings.relay.admit={true}":    "requires relay.address",
		"replicaCount=2":                 "'replicaCount' not allowed",
		"database.password=hunter2":      "'password' not allowed",
		"settings.project.a.path=/a":     "'project' not allowed",
		"settings.listen=:80":            "'listen' not allowed",

		database + "postgres://volant:hunter2@db/x":   "must not contain a password",
		database + "postgres://db/x?password=hunter2": "must not contain a password",
	} {
		cmd := exec.CommandContext(t.Context(), helm, "template", chart, "--set", "image.repository=volant,image.tag=old,plainHTTP=true", "--set", values)
		out, err := cmd.CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) || strings.Contains(string(out), "hunter2") {
			t.Errorf("%s: expected an error with %q and without the password, got %v\n%.500s", values, want, err, out)
		}
	}
}

func checkSQLite(n *node, helm string) {
	r := install(n, helm, "plainHTTP: true\n", 1)
	r.expectSettings("volant-0", "plain_http: true")

	n.t.Log("An upgrade waits for the run, and the new pod takes runs again.")
	request := r.startRun()
	upgrade := r.helm("upgrade", "volant", chart, "--reuse-values", "--set", "image.tag=new")
	r.expectStates("draining")
	r.endRun()
	r.finish(upgrade, 1)
	r.expectImage("new")
	r.expectStates("up")
	r.expectCompleted(request)

	n.t.Log("An administrator's drain outlasts the pod.")
	r.serve("volant-0", "drain")
	n.kubectl("delete", "pod", "volant-0", "--wait=false")
	r.settle(1)
	r.expectStates("drained")

	n.t.Log("A second pod does not start.")
	n.kubectl("scale", "statefulset", "volant", "--replicas=2")
	n.until("the second pod to fail", func() bool { return strings.Contains(n.initErrors["volant-1"], "only one server can use SQLite") })
}

const postgresValues = `replicas: 2
database: {url: %q, passwordSecret: {name: shared, key: postgres}}
encryptionKeySecret: {name: shared, key: age}
tls: {secretName: tls}
secretMounts: [deploy]
sshConfigMap: ssh
relay: {address: "relay.test:8441"}
serviceMonitor: {enabled: true, labels: {release: prometheus}, tokenSecret: {name: metrics}, tlsConfig: {serverName: volant.test}}
settings:
  secrets:
    deploy: {file: /etc/volant/secrets/deploy/key, projects: [infra]}
    hook: {file: /etc/volant/secrets/deploy/hook}
  notify:
    chat: {webhook: {secret: hook}, on: [approval]}
`

// createSecrets creates what postgresValues name.
func createSecrets(n *node, password string) {
	key, err := age.GenerateX25519Identity()
	check(n.t, err)
	n.kubectl("create", "secret", "generic", "shared", "--from-file", write(n.t, n.dir, "postgres", password), "--from-file", write(n.t, n.dir, "age", key.String()))
	n.kubectl("create", "secret", "generic", "deploy", "--from-literal=key=unused", "--from-literal=hook=unused")
	n.kubectl("create", "configmap", "ssh", "--from-literal=ssh_known_hosts=# no hosts")

	certificate, private := filepath.Join(n.dir, "tls.crt"), filepath.Join(n.dir, "tls.key")
	harness.Must(n.t, nil, "openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=volant.test", "-keyout", private, "-out", certificate)
	n.kubectl("create", "secret", "tls", "tls", "--cert", certificate, "--key", private)
}

func checkPostgres(n *node, helm string) {
	t := n.t
	postgres := storetest.Start(t)
	database, err := url.Parse(postgres.Database(t))
	check(t, err)
	database.User = url.User(database.User.Username())
	createSecrets(n, postgres.Password)

	r := install(n, helm, fmt.Sprintf(postgresValues, database), 2)
	r.expectStates("up, up")
	ids := r.column(idColumn)
	if keys := r.column(keyColumn); keys[0] != keys[1] {
		t.Errorf("expected one encryption key, got %v", keys)
	}
	for name := range n.servers {
		r.expectSettings(name, "peer_address: '"+n.address(name)+":8441'")
	}
	r.expectField("service/volant-relay", "{.spec.ports[*].protocol} {.spec.ports[*].port}", "UDP TCP 8441 8441")
	r.expectField("servicemonitor/volant", "{.spec.endpoints[0].scheme} {.spec.endpoints[0].authorization.credentials.key}", "https token")

	t.Log("An upgrade starts no server while an old one has a run, and keeps an administrator's drain.")
	r.serve("volant-1", "drain")
	request := r.startRun()
	upgrade := r.helm("upgrade", "volant", chart, "--reuse-values", "--set", "image.tag=new")
	r.expectStates("draining, down")
	if upgrade.ended() {
		t.Fatalf("expected Helm to wait for the run, got %s", upgrade.wait(t))
	}
	r.endRun()
	r.finish(upgrade, 2)
	r.expectImage("new")
	r.expectStates("up, drained")
	r.expectCompleted(request)

	t.Log("New settings replace one server at a time.")
	change := r.helm("upgrade", "volant", chart, "--reuse-values", "--set", "settings.max_concurrent_runs=3")
	before := r.statefulSet().Metadata.UID
	r.finish(change, 2)
	r.expectSettings("volant-0", "max_concurrent_runs: 3")
	if r.statefulSet().Metadata.UID != before {
		t.Error("expected the StatefulSet to stay")
	}

	t.Log("A rollback also stops all servers first.")
	r.finish(r.helm("rollback", "volant", "1"), 2)
	r.expectImage("old")
	r.expectStates("up, drained")
	if now := r.column(idColumn); !slices.Equal(now, ids) {
		t.Errorf("expected the servers to keep the IDs %v, got %v", ids, now)
	}

	t.Log("An outage of the database restarts no server.")
	postgres.Stop(t)
	server := n.servers["volant-0"].Spec.Containers[0]
	n.until("the readiness probe to fail", func() bool { return !n.probe("volant-0", server.ReadinessProbe) })
	if !n.probe("volant-0", server.LivenessProbe) {
		t.Error("expected the liveness probe to pass")
	}
	postgres.Resume(t)
}

// expectSettings checks that a server's file has a line and is valid, and that its secrets work.
func (r *release) expectSettings(pod, line string) {
	r.t.Helper()
	if text := read(r.t, filepath.Join(r.directory("data-"+pod), "server/server.yml")); !strings.Contains(text, line+"\n") {
		r.t.Errorf("expected %q in the server.yml of %s, got\n%s", line, pod, text)
	}
	r.serve(pod, "check", "server/server.yml")
	if health := r.serve(pod, "health"); health != "ok" {
		r.t.Errorf("expected %s to be healthy, got %q", pod, health)
	}
}

func (r *release) expectField(object, path, want string) {
	r.t.Helper()
	if got := r.kubectl("get", object, "--output", "jsonpath="+path); got != want {
		r.t.Errorf("%s: expected %q at %s, got %q", object, want, path, got)
	}
}

func (r *release) expectImage(tag string) {
	r.t.Helper()
	r.expectField("pod/volant-0", "{.spec.containers[0].image}", repository+":"+tag)
}
