package truth

import (
	"bufio"
	_ "embed"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"volant/e2e/harness"
)

//go:embed testdata/probe.py
var probeProgram string

// prepareHost unpacks git without the packages that it does not need here. Without package lists,
// apt is much faster.
const prepareHost = `cd /var/tmp
apt-get -qq download git || { apt-get -qq update; apt-get -qq download git; }
dpkg-deb -x git_*.deb /
rm -rf git_*.deb /var/lib/apt/lists/* /etc/apt/sources.list /etc/apt/sources.list.d/*
git config --system user.name lab
git config --system user.email lab@example.com
install -D -m 666 /dev/null /run/truth/start`

// host is a systemd host with a controller of its own, and a process of testdata/probe.py.
type host struct {
	*harness.Lab
	name     string
	requests io.Writer
	replies  *bufio.Reader
}

func newHost(t *testing.T, lab *harness.Lab, name string) *host {
	t.Helper()
	h := &host{Lab: harness.ProjectWith(t, map[string]string{"greeting.j2": "greeting for {{ inventory_hostname }}: {{ text }}\n"}), name: name}
	h.Dir = lab.Dir
	h.Env = append(h.Env, "XDG_CACHE_HOME="+filepath.Join(lab.Home, "cache"), "VOLANT_UNDO_MAX_SIZE="+storeSize)

	probe := exec.CommandContext(t.Context(), filepath.Join(h.Bin, "volant-lab"), "exec", "--dir", h.Dir, name, "python3", "-Ic", probeProgram)
	probe.Stderr = os.Stderr
	requests, err := probe.StdinPipe()
	check(t, err)
	replies, err := probe.StdoutPipe()
	check(t, err)
	check(t, probe.Start())
	t.Cleanup(func() {
		_ = requests.Close()
		_ = probe.Wait() // it was killed
	})

	h.requests = requests
	h.replies = bufio.NewReader(replies)
	h.shell(prepareHost)
	return h
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// in returns the same host for a subtest.
func (h *host) in(t *testing.T) *host {
	own := *h
	own.Lab = h.With(h.Bin)
	own.T = t
	return &own
}

// call runs a function of the probe, and stores what it returns in result.
func (h *host) call(result any, request ...any) {
	h.T.Helper()
	check(h.T, json.NewEncoder(h.requests).Encode(request))
	line, err := h.replies.ReadBytes('\n')
	check(h.T, err)

	reply := struct {
		Result any
		Error  string
	}{Result: result}
	check(h.T, json.Unmarshal(line, &reply))
	if reply.Error != "" {
		h.T.Fatalf("expected %.2000s to succeed, got %s", request, reply.Error)
	}
}

func (h *host) shell(script string) (output string) {
	h.T.Helper()
	h.call(&output, "shell", script)
	return output
}

// answer has the version, user, settings and rows of a service. It is nil if the service is down.
type answer map[string]string

// ask has a service store a row, unless that is empty, and returns its answer.
func (h *host) ask(a *app, row string) (got answer) {
	h.T.Helper()
	h.call(&got, "ask", a.name, a.address, row)
	return got
}

// snapshot maps "content PATH", "owner PATH", "user NAME" and "package NAME" to their states.
type snapshot map[string]string

// trees returns the patterns of all files that a seed may have.
func trees(prefix string) (patterns []string) {
	for _, dir := range []string{"/etc", "/etc/systemd/system", "/opt", "/srv", "/usr/bin", "/usr/local/bin", "/usr/share", "/var/backups", "/var/lib"} {
		patterns = append(patterns, dir+"/"+prefix+"*")
	}
	return patterns
}

func (h *host) snapshot(prefix string) (got snapshot) {
	h.T.Helper()
	h.call(&got, "snapshot", trees(prefix), prefix)
	return got
}
