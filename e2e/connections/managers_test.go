package connections

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"volant/internal/testkit/kubetest"
	"volant/internal/testkit/testwait"
)

// The tests of this file start real container managers, so they must run in
// scripts/connections-lab.sh.

func rootfs() string { return *cache + "/connections/rootfs.tar" }

// containersProject has the image localhost/test in a store of podman and buildah.
func containersProject(t *testing.T) *project {
	p := newProject(t)
	// crun does not support machines with both versions of cgroups, and the default limits may
	// exceed those of the test.
	p.Env = append(p.Env, "BUILDAH_RUNTIME=runc", "CONTAINERS_CONF="+p.File("containers.conf", `[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
netns = "host"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "none"
`))
	p.logCalls("podman", "/usr/bin/podman")
	p.logCalls("buildah", "/usr/bin/buildah")
	p.sh("podman image exists test || podman import --change ENV=FLAVOR=mint --change ENV=PATH=/usr/sbin:/usr/bin --change WORKDIR=/srv " + rootfs() + " localhost/test")
	return p
}

func TestBuildah(t *testing.T) {
	p := containersProject(t)
	p.sh("buildah from --name web --pull-never localhost/test")
	manager{variables: "ansible_connection=containers.podman.buildah", exec: "buildah run web", hasUsers: true}.test(p)

	t.Run("large file", func(t *testing.T) {
		p := p.in(t)
		p.sh("head -c 20M /dev/urandom >large")
		run := p.volant("-i", "hosts", p.File("large.yml", "- {hosts: web, gather_facts: false, tasks: [copy: {src: large, dest: /large}]}\n")).usesAgent(t, 2)
		p.sh("buildah run web cat /large | cmp - large")
		t.Logf("the run took %v", run.took)
	})
	t.Run("commit", func(t *testing.T) {
		p := p.in(t)
		p.File("build.sh", "buildah commit web localhost/built && buildah rm web && buildah from --name web localhost/test && buildah config --env FLAVOR=lime web")
		p.volant("-i", "hosts", p.File("commit.yml", `- hosts: web
  gather_facts: false
  tasks:
    - copy: {dest: /built, content: "yes"}
    - {command: sh build.sh, delegate_to: localhost}
    - shell: test ! -e /built && test "$FLAVOR" = lime
`)).passes(t)
		if found := p.sh("podman run --rm localhost/built sh -c 'test -e /built && " + findOurs + "'"); found != "" {
			t.Errorf("expected nothing of the agent in the image, found:\n%s", found)
		}
	})
	p.sh("buildah rm web")
}

func TestPodman(t *testing.T) {
	p := containersProject(t)
	p.sh("podman run --detach --name web localhost/test sleep infinity; podman create --name stopped localhost/test true")
	p.sh("podman run --detach --name locked --read-only --read-only-tmpfs=false localhost/test sleep infinity")
	manager{variables: "ansible_connection=containers.podman.podman", exec: "podman exec web", hasUsers: true, hasStopped: true, keepsProcesses: true}.test(p)

	t.Run("read-only", func(t *testing.T) {
		p := p.in(t)
		p.File("locked", "locked ansible_connection=podman ansible_remote_tmp=/dev/shm\n")
		p.volant("-i", "locked", p.File("raw.yml", "- {hosts: all, gather_facts: false, tasks: [raw: id]}\n"), "-u", "app").passes(t)
	})
	t.Run("commit", func(t *testing.T) {
		p := p.in(t)
		p.volant("-i", "hosts", p.File("commit.yml", `- hosts: web
  gather_facts: false
  tasks:
    - copy: {dest: /built, content: "yes"}
    - {command: podman commit --pause=false web localhost/running, delegate_to: localhost}
    - ping:
`)).passes(t)
		if found := p.sh("podman run --rm localhost/running sh -c 'test -e /built && " + findOurs + "'"); found != "" {
			t.Errorf("expected nothing of the agent in the image, found:\n%s", found)
		}
	})
	p.sh("podman rm --force --time 0 web stopped locked")
}

func TestLXD(t *testing.T) {
	p := newProject(t)
	p.logCalls("lxc", "/usr/bin/lxc")
	p.daemon("lxd", "exec lxd")
	p.sh("lxd waitready --timeout 120")
	testInstances(p, "lxc", "lxd")
}

func TestIncus(t *testing.T) {
	p := newProject(t)
	usr := *cache + "/connections/incus/usr"
	p.logCalls("incus", usr+"/bin/incus")
	p.daemon("incusd", "LD_LIBRARY_PATH=$(echo "+usr+"/lib/*-linux-gnu) exec "+usr+"/libexec/incus/incusd")
	p.sh("incus admin waitready --timeout 120")
	testInstances(p, "incus", "incus")
}

// testInstances tests a daemon of LXD or Incus that has no configuration yet.
func testInstances(p *project, program, plugin string) {
	p.File("metadata.yaml", "creation_date: 1\narchitecture: "+p.sh("uname -m")+"\n")
	p.sh(strings.NewReplacer("CLIENT", program, "ROOTFS", rootfs()).Replace(`tar -cf metadata.tar metadata.yaml
CLIENT storage create default dir
CLIENT profile device add default root disk path=/ pool=default
CLIENT profile set default security.privileged=true
CLIENT image import metadata.tar ROOTFS --alias test
CLIENT project create other -c features.images=false -c features.profiles=false
CLIENT launch test web </dev/null
CLIENT launch test web --project other </dev/null
CLIENT init test stopped </dev/null`))
	manager{
		variables: "ansible_connection=community.general." + plugin, exec: program + " exec web --",
		twins: []string{"ansible_" + plugin + "_project=other"}, hasUsers: true, hasStopped: true, keepsProcesses: true,
	}.test(p)
	p.sh(program + " stop --force web; " + program + " stop --force web --project other")
}

const containerdConfig = `version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:latest"
restrict_oom_score_adj = true
disable_hugetlb_controller = true
`

const kubeletConfig = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupsPerQOS: false
enforceNodeAllocatable: []
evictionHard: {memory.available: 1Mi}
imageGCHighThresholdPercent: 100
failSwapOn: false
localStorageCapacityIsolation: false
makeIPTablesUtilChains: false
resolvConf: ""
`

const pods = `apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: Namespace, metadata: {name: other}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: web}
    spec: &spec
      nodeName: localhost
      hostNetwork: true
      containers:
        - &main {name: main, image: localhost/test, imagePullPolicy: Never, command: [sleep, infinity]}
        - {<<: *main, name: side}
        - {<<: *main, name: locked, securityContext: {readOnlyRootFilesystem: true}}
  - {apiVersion: v1, kind: Pod, metadata: {name: web, namespace: other}, spec: {<<: *spec, containers: [*main]}}
  - {apiVersion: v1, kind: Pod, metadata: {name: stopped}, spec: {<<: *spec, nodeName: ""}}
`

// startNode starts a cluster with one node, and the pods above.
func startNode(p *project) *kubetest.Cluster {
	t, bin := p.T, *cache+"/kubernetes/bin"
	cluster := kubetest.Start(t, bin, "--kubelet-preferred-address-types=Hostname")
	p.logCalls("kubectl", bin+"/kubectl")
	p.daemon("containerd", "exec containerd --config "+p.File("containerd.toml", containerdConfig))
	testwait.Until(t, "containerd to answer", func() bool { return p.succeeds("ctr version") })
	p.sh(`c=$(buildah from localhost/test); buildah config --cmd 'sleep infinity' $c; buildah commit --rm $c localhost/pause
podman save --multi-image-archive localhost/test localhost/pause | ctr --namespace k8s.io images import -`)
	p.daemon("kubelet", fmt.Sprintf("ip address add 192.0.2.1 dev lo; exec %s/kubelet --node-ip=192.0.2.1 --hostname-override=localhost --config=%s --kubeconfig=%s",
		bin, p.File("kubelet.yml", kubeletConfig), cluster.Kubeconfig))
	cluster.Kubectl(t, "apply", "--filename", p.File("pods.yml", pods))
	testwait.Within(t, 2*time.Minute, "the pods to run", func() bool {
		return cluster.Command(t, "exec", "web", "-c", "locked", "--", "true").Run() == nil &&
			cluster.Command(t, "exec", "web", "-n", "other", "--", "true").Run() == nil
	})
	return cluster
}

func TestKubectl(t *testing.T) {
	p := containersProject(t)
	cluster := startNode(p)
	p.sh(fmt.Sprintf(`mkdir .kube; kubectl --kubeconfig %s config view --flatten >.kube/config
kubectl config set-context other --cluster test --user admin --namespace other
cp .kube/config stranger; kubectl --kubeconfig stranger config set-credentials admin --token wrong`, cluster.Kubeconfig))
	const connection = "ansible_connection=kubernetes.core.kubectl"
	manager{
		variables: connection, exec: "kubectl exec web -c main --", hasStopped: true, keepsProcesses: true,
		twins: []string{"ansible_kubectl_namespace=other", "ansible_kubectl_container=side"},
	}.test(p)

	t.Run("guide", func(t *testing.T) { p.in(t).followGuide() })
	t.Run("context", func(t *testing.T) {
		manager{variables: connection, twins: []string{"ansible_kubectl_context=other"}}.testTwins(p.in(t))
	})
	t.Run("read-only", func(t *testing.T) {
		p := p.in(t)
		p.File("locked", "web "+connection+" ansible_kubectl_container=locked ansible_remote_tmp=/dev/shm\n")
		p.File("locked.yml", "- {hosts: all, gather_facts: false, environment: {TMPDIR: /dev/shm}, tasks: [ping: ]}\n")
		p.volant("-i", "locked", "locked.yml").passes(t)

		p.Env = append(p.Env, "VOLANT_AGENT_FALLBACK=false")
		if run := p.volant("-i", "locked", "locked.yml"); run.code != 4 {
			t.Errorf("expected an unreachable host without the fallback, got exit code %d:\n%s", run.code, run.out)
		}
	})

	ca := strings.TrimSuffix(cluster.Kubeconfig, "kubeconfig") + "apiserver.crt"
	token := "ansible_kubectl_token: " + cluster.Token
	for name, variables := range map[string]string{
		"token and kubeconfig": token + ", ansible_kubectl_kubeconfig: stranger",
		"token and server":     token + ", ansible_kubectl_local_env_vars: {KUBECONFIG: /dev/null}, ansible_kubectl_server: '" + cluster.URL + "', ansible_kubectl_ca_cert: " + ca,
		"mapping":              `ansible_kubectl_local_env_vars: {KUBECONFIG: stranger}, ansible_kubectl_kubeconfig: "{{ lookup('file', '.kube/config') | from_yaml }}"`,
		"token and mapping":    token + `, ansible_kubectl_kubeconfig: "{{ lookup('file', 'stranger') | from_yaml }}"`,
	} {
		t.Run(name, func(t *testing.T) {
			p := p.in(t)
			inventory := p.File("secret.yml", "all: {hosts: {web: , missing: }, vars: {ansible_connection: kubectl, "+variables+"}}")
			p.ansible("-i", inventory, "-l", "web", p.File("ping.yml", ping)).passes(t)
			found := p.volant("-vvvv", "-i", inventory, "-l", "web", "seven.yml").usesAgent(t, 3)
			missing := p.volant("-vvvv", "-i", inventory, "-l", "missing", "ping.yml")
			if missing.code != 4 || !strings.Contains(missing.out, "not found") {
				t.Errorf("expected a missing pod to be unreachable, got exit code %d:\n%s", missing.code, missing.out)
			}
			if all := fmt.Sprint(found, missing); strings.Contains(all, cluster.Token) {
				t.Errorf("expected no token in the output and the arguments, got:\n%s", all)
			}
			if files := p.sh("grep -rlF " + cluster.Token + " . --exclude=secret.yml --exclude=config || true"); files != "" {
				t.Errorf("expected no token in the state, found it in:\n%s", files)
			}
		})
	}
}
