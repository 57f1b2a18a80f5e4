package cloud

import (
	"bytes"
	"errors"
	"flag"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

var show = flag.Bool("clouds.show", false, "log what ansible-core prints")

// installation says where ansible-core, the collections and their libraries are.
type installation struct {
	core        string // a virtual environment
	collections string
	libraries   string // for PYTHONPATH; may be empty
}

// engine is ansible-core or Volant.
type engine int

const (
	ansibleCore engine = iota
	volant
)

// project is a directory with the configuration of one cloud's plugin, and the mock of that cloud.
type project struct {
	installation
	cloud cloud
	api   *api
	dir   string
	env   []string // in addition to the usual variables
}

// outcome is all that can be observed of a run.
type outcome struct {
	Stdout, Stderr     string
	Code               int
	Requests, Listings int64
	Cache              map[string]string // the plugin's cache afterward, by file
	Size               int               // the number of instances afterward
}

func newProject(t *testing.T, in installation, c cloud, size int) *project {
	t.Helper()
	p := &project{installation: in, cloud: c, dir: t.TempDir()}
	if err := os.CopyFS(p.dir, os.DirFS("testdata/plays")); err != nil {
		t.Fatal(err)
	}
	p.api = startAPI(t, p.dir, c.routes)
	p.resize(t, size)
	return p
}

func (p *project) write(t *testing.T, name, text string) {
	t.Helper()
	path := filepath.Join(p.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}

func (p *project) resize(t *testing.T, size int) {
	t.Helper()
	p.write(t, "size", strconv.Itoa(size))
}

// addressed returns text with the address of the mock.
func (p *project) addressed(text string) string {
	return strings.ReplaceAll(text, "MOCK_URL", p.api.plain.URL)
}

// configure writes the plugin's configuration, with a secret and further options in YAML.
func (p *project) configure(t *testing.T, secret, options string) {
	t.Helper()
	options = strings.ReplaceAll(options, "ROLE", p.cloud.role)
	p.write(t, p.cloud.file, p.addressed(strings.ReplaceAll(p.cloud.options, "SECRET", secret))+options)
}

// command returns a command such as inventory or playbook. It inherits no credentials.
func (p *project) command(t *testing.T, e engine, name string, args ...string) *exec.Cmd {
	t.Helper()
	program := filepath.Join(p.core, "bin", "ansible-"+name)
	if e == volant {
		bin, err := harness.Binaries()
		if err != nil {
			t.Fatal(err)
		}
		program, args = filepath.Join(bin, "volant"), append([]string{name}, args...)
	}
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = p.dir
	cmd.Env = append([]string{
		"PATH=" + filepath.Join(p.core, "bin") + ":" + os.Getenv("PATH"),
		"LANG=C.UTF-8",
		"HOME=" + filepath.Join(p.dir, "home"),
		"PYTHONPATH=" + p.libraries,
		"VOLANT_ANSIBLE_CORE=" + p.core,
		"VOLANT_CORE_BEHAVIOR=auto",
		"ANSIBLE_COLLECTIONS_PATH=" + p.collections,
		"REQUESTS_CA_BUNDLE=" + p.api.certificate,
	}, p.env...)
	for _, variable := range p.cloud.env {
		cmd.Env = append(cmd.Env, p.addressed(variable))
	}
	return cmd
}

var objectAddress = regexp.MustCompile(`0x[0-9a-f]{8,}`)

// run returns the outcome of a command, and its CPU time.
func (p *project) run(t *testing.T, e engine, name string, args ...string) (outcome, time.Duration) {
	t.Helper()
	// The plugin of NetBox keeps a schema there, which would save the second engine a request.
	if err := os.RemoveAll(filepath.Join(p.dir, "home", ".ansible", "tmp")); err != nil {
		t.Fatal(err)
	}
	var stdout, stderr bytes.Buffer
	cmd := p.command(t, e, name, append([]string{"-i", p.cloud.file}, args...)...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exit) {
		t.Fatalf("%s: %v", cmd, err)
	}
	return outcome{
		Stdout:   stdout.String(),
		Stderr:   objectAddress.ReplaceAllString(stderr.String(), "0x"),
		Code:     cmd.ProcessState.ExitCode(),
		Requests: p.api.requests.Swap(0),
		Listings: p.api.listings.Swap(0),
		Cache:    p.cache(t),
		Size:     p.api.size(),
	}, cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

func (p *project) cache(t *testing.T) map[string]string {
	t.Helper()
	dir := filepath.Join(p.dir, "cache")
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, entry := range entries {
		data, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			t.Fatal(err)
		}
		files[entry.Name()] = string(data)
	}
	return files
}

func (p *project) setCache(t *testing.T, files map[string]string) {
	t.Helper()
	if err := os.RemoveAll(filepath.Join(p.dir, "cache")); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		p.write(t, filepath.Join("cache", name), text)
	}
}

// compare runs a command under both engines, from the same cache and instances, and returns the
// outcome under ansible-core. The cache is then the one that Volant has left.
func (p *project) compare(t *testing.T, name string, args ...string) outcome {
	t.Helper()
	cache, size := p.cache(t), p.api.size()
	want, _ := p.run(t, ansibleCore, name, args...)
	if *show {
		t.Logf("%s %q: %+v", name, args, want)
	}
	p.setCache(t, cache)
	p.resize(t, size)
	got, _ := p.run(t, volant, name, args...)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s %q (-ansible-core +volant):\n%s", name, args, diff)
	}
	return want
}

// expect checks the exit code, and that the output has the texts. It prevents a comparison from
// passing because both engines fail.
func (o outcome) expect(t *testing.T, code int, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if o.Code != code || !strings.Contains(o.Stdout+o.Stderr, text) {
			t.Fatalf("expected exit code %d and %q, got %d:\n%s%s", code, text, o.Code, o.Stdout, o.Stderr)
		}
	}
}
