// Package kubetest runs the API server of Kubernetes and its etcd for tests. There is no node, and
// nothing acts on objects unless a test starts controllers. scripts/kubernetes.sh installs the
// programs.
package kubetest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
)

// Cluster is an API server on loopback.
type Cluster struct {
	URL         string
	Token       string // of an administrator
	Certificate string // the path of the server's certificate
	Kubeconfig  string // the path of a file with URL, Token and Certificate

	bin, dir string
}

const kubeconfig = `apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: admin, user: {token: %q}}]
`

// Start starts a cluster with the programs in the directory bin, and stops it when the test ends.
// The flags are added to those of kube-apiserver.
func Start(t *testing.T, bin string, flags ...string) *Cluster {
	t.Helper()
	address := freeport.Address(t)
	c := &Cluster{URL: "https://" + address.String(), Token: rand.Text(), bin: bin, dir: t.TempDir()}
	c.Certificate = filepath.Join(c.dir, "apiserver.crt")
	c.Kubeconfig = c.write(t, "kubeconfig", fmt.Sprintf(kubeconfig, c.URL, c.Certificate, c.Token))

	etcd := "http://" + freeport.Address(t).String()
	c.start(t, "etcd", "--data-dir=etcd", "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls=http://"+freeport.Address(t).String())

	key := c.write(t, "accounts.key", signingKey(t))
	c.start(t, "kube-apiserver", append([]string{
		"--etcd-servers=" + etcd, "--cert-dir=" + c.dir, "--bind-address=127.0.0.1", "--secure-port=" + strconv.Itoa(address.Port),
		"--token-auth-file=" + c.write(t, "tokens", c.Token+",admin,admin,system:masters\n"), "--authorization-mode=RBAC",
		"--service-account-key-file=" + key, "--service-account-signing-key-file=" + key, "--service-account-issuer=" + c.URL,
		"--service-cluster-ip-range=10.0.0.0/24",
		// The default address comes from the default route, and an endpoint cannot be on loopback.
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
		// No controller creates the service account that a pod would need.
		"--disable-admission-plugins=ServiceAccount",
	}, flags...)...)

	testwait.Within(t, 5*time.Minute, "the API server to be ready", func() bool {
		return c.Command(t, "get", "--raw=/readyz").Run() == nil && c.Command(t, "get", "namespace", "default").Run() == nil
	})
	return c
}

// StartControllers starts the named controllers of kube-controller-manager until the test ends.
func (c *Cluster) StartControllers(t *testing.T, names ...string) {
	t.Helper()
	c.start(t, "kube-controller-manager", "--kubeconfig="+c.Kubeconfig, "--leader-elect=false", "--secure-port=0",
		"--controllers="+strings.Join(names, ","))
}

// Command returns a kubectl command for the cluster.
func (c *Cluster) Command(t *testing.T, args ...string) *exec.Cmd {
	options := []string{"--kubeconfig=" + c.Kubeconfig, "--cache-dir=" + filepath.Join(c.dir, "cache")}
	return exec.CommandContext(t.Context(), filepath.Join(c.bin, "kubectl"), append(options, args...)...)
}

// Kubectl runs kubectl, which must succeed, and returns what it printed.
func (c *Cluster) Kubectl(t *testing.T, args ...string) string {
	t.Helper()
	out, err := c.Command(t, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("kubectl %v: %v\n%s", args, err, out)
	}
	return string(out)
}

// start starts a program, and shows the end of its log if the test fails.
func (c *Cluster) start(t *testing.T, program string, args ...string) {
	t.Helper()
	log, err := os.Create(filepath.Join(c.dir, program+".log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close() //nolint:errcheck // only the child writes

	cmd := exec.CommandContext(t.Context(), filepath.Join(c.bin, program), args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = c.dir, log, log
	if err := cmd.Start(); err != nil {
		t.Fatalf("expected the %s that scripts/kubernetes.sh installs: %v", program, err)
	}
	t.Cleanup(func() {
		_ = cmd.Wait() // the end of the test has killed it
		if t.Failed() {
			text, _ := os.ReadFile(log.Name())
			t.Logf("the log of %s ends with:\n%s", program, text[max(0, len(text)-1000):])
		}
	})
}

func (c *Cluster) write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(c.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// signingKey returns a new key for the tokens of service accounts.
func signingKey(t *testing.T) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}))
}
