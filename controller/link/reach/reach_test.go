package reach_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"volant/controller/link/reach"
	"volant/controller/project/config"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/lang/yaml"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

var update = flag.Bool("update", false, "write what ansible-core answers into the golden files")

// variables are those that a connection gives where nothing sets them.
var variables = []string{
	"ansible_connection", "ansible_host", "ansible_ssh_host", "ansible_user", "ansible_ssh_user", "ansible_connection_user",
	"ansible_port", "ansible_ssh_port", "ansible_password", "ansible_ssh_pass", "ansible_ssh_password", "ansible_timeout", "ansible_ssh_timeout",
	"ansible_private_key_file", "ansible_ssh_private_key_file", "ansible_pipelining", "ansible_shell_executable",
}

// answer is how a host is reached, as both programs can say it.
type answer struct {
	Local                     bool
	Host, User, Password, Key string
	Port, Timeout, Retries    int
	Check                     bool
	Args                      []string
	Become                    []string // method, user, password, program, flags
	Variables                 map[string]any
	ActingPort                any `json:"acting_port"` // ansible_port while the action runs
}

func (a *answer) String() string {
	var b strings.Builder
	if a.Local {
		b.WriteString("  local\n")
	} else {
		fmt.Fprintf(&b, "  host %s port %d user %q password %q key %q timeout %d retries %d check %v\n", a.Host, a.Port, a.User, a.Password, a.Key, a.Timeout, a.Retries, a.Check)
		fmt.Fprintf(&b, "  args %q\n", a.Args)
	}
	if a.Become != nil {
		fmt.Fprintf(&b, "  become %q\n", a.Become)
	}
	b.WriteString("  variables")
	for _, n := range variables {
		if v, ok := a.Variables[n]; ok && v != "unset" {
			fmt.Fprintf(&b, " %s=%v", strings.TrimPrefix(n, "ansible_"), v)
		}
	}
	fmt.Fprintf(&b, "; port %v\n", cmp.Or(a.ActingPort, any("unset")))
	return b.String()
}

// settings are the parts of a golden file that hold for all of its hosts.
type settings struct {
	dir      string
	env      map[string]string
	keywords string // of the play
	flags    []string
}

func read(t *testing.T, file string) (*txtar.Archive, *settings) {
	t.Helper()
	archive, err := txtar.ParseFile(file)
	if err != nil {
		t.Fatal(err)
	}
	s := &settings{dir: t.TempDir(), env: map[string]string{"ANSIBLE_SSH_EXECUTABLE": "/bin/false"}}
	for _, f := range archive.Files {
		text := strings.TrimSpace(string(f.Data))
		switch f.Name {
		case "env":
			for line := range strings.SplitSeq(text, "\n") {
				name, v, _ := strings.Cut(line, "=")
				s.env[name] = v
			}
		case "keywords":
			s.keywords = text + "\n"
		case "flags":
			s.flags = strings.Fields(text)
		case "want":
		default:
			if err := os.WriteFile(filepath.Join(s.dir, f.Name), f.Data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	return archive, s
}

// TestTargetsMatchAnsibleCore compares how hosts are reached with what ansible-core answered.
// With VOLANT_ANSIBLE_CORE ansible-core is asked again; -update writes that down.
func TestTargetsMatchAnsibleCore(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(files) == 0 {
		t.Fatal("no golden files", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) {
			archive, s := read(t, file)
			i := slices.IndexFunc(archive.Files, func(f txtar.File) bool { return f.Name == "want" })
			if i < 0 {
				i = len(archive.Files)
				archive.Files = append(archive.Files, txtar.File{Name: "want"})
			}
			t.Run("ansible-core", func(t *testing.T) {
				core := os.Getenv("VOLANT_ANSIBLE_CORE")
				if core == "" {
					t.Skip("no ansible-core: set VOLANT_ANSIBLE_CORE")
				}
				now := s.reference(t, core)
				if *update {
					archive.Files[i].Data = []byte(now)
					if err := os.WriteFile(file, txtar.Format(archive), 0o644); err != nil { //nolint:gosec // a source file
						t.Fatal(err)
					}
				} else if d := diff(string(archive.Files[i].Data), now); d != "" {
					t.Errorf("ansible-core answers otherwise now (-recorded +now):\n%s", d)
				}
			})
			if d := diff(string(archive.Files[i].Data), s.ours(t)); d != "" {
				t.Errorf("-ansible-core +volant:\n%s", d)
			}
		})
	}
}

func diff(want, got string) string {
	return gocmp.Diff(strings.Split(want, "\n"), strings.Split(got, "\n"))
}

// hostVars are a host's variables and how they are rendered.
type hostVars struct {
	*vars.Context
	scope *template.Scope
	count map[string]int // how often each template was rendered
}

func (v *hostVars) Render(_ context.Context, written any) (any, bool, error) {
	if t, ok := written.(*value.Template); ok {
		v.count[t.Text]++
	}
	return v.scope.Render(written)
}

// store loads the hosts of a golden file.
func (s *settings) store(t *testing.T) (*config.Config, *inventory.Inventory, *vars.Store, *template.Engine) {
	t.Helper()
	cfg, err := config.Load(config.Source{Getenv: func(n string) (string, bool) { v, ok := s.env[n]; return v, ok }, Dir: s.dir, Home: s.dir})
	if err != nil {
		t.Fatal(err)
	}
	files := &yaml.Files{}
	opt := inventory.Options{Config: cfg, Files: files, Dir: s.dir}
	inv, err := inventory.Load(t.Context(), []string{filepath.Join(s.dir, "hosts.yml")}, opt)
	if err != nil {
		t.Fatal(err)
	}
	engine := template.New(template.Options{})
	return cfg, inv, vars.New(vars.Options{Config: cfg, Inventory: inv, Dirs: inventory.NewVarsDirs(opt, inventory.AtTask), Files: files, Engine: engine, Basedir: s.dir}), engine
}

// login reads the flags.
func (s *settings) login(t *testing.T, cfg *config.Config) reach.Login {
	t.Helper()
	l := reach.Login{LocalUser: "somebody"}
	file := func(name string) string {
		b, err := os.ReadFile(filepath.Join(s.dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(string(b))
	}
	for _, f := range s.flags {
		name, v, _ := strings.Cut(f, "=")
		switch name {
		case "--user":
			l.User = v
		case "--private-key":
			l.PrivateKey = v
		case "--timeout":
			n, _ := time.ParseDuration(v + "s")
			l.Timeout = n
		case "--ssh-common-args":
			l.SSHCommonArgs = v
		case "--become":
			l.Become = true
		case "--become-user":
			l.BecomeUser = v
		case "--become-method":
			l.BecomeMethod = v
		case "--connection-password-file":
			l.Password = file(v)
		case "--become-password-file":
			l.BecomePassword = file(v)
		default:
			t.Fatalf("no flag %s here", name)
		}
	}
	l.Configure(cfg)
	return l
}

// words are the keywords of a play.
func (s *settings) words(t *testing.T, l *reach.Login) reach.Keywords {
	t.Helper()
	k := l.Keywords()
	for line := range strings.SplitSeq(strings.TrimSpace(s.keywords), "\n") {
		name, v, ok := strings.Cut(line, ": ")
		if !ok {
			continue
		}
		switch name {
		case "connection":
			k.Connection = v
		case "remote_user":
			k.RemoteUser = v
		case "port":
			_, _ = fmt.Sscan(v, &k.Port)
		case "become":
			k.Become, _ = playbook.ToBool(v)
		case "become_method":
			k.BecomeMethod = v
		case "become_user":
			k.BecomeUser = v
		case "become_flags":
			k.BecomeFlags = &v
		case "become_exe":
			k.BecomeExe = &v
		default:
			t.Fatalf("no keyword %s here", name)
		}
	}
	return k
}

// ours is what this package answers.
func (s *settings) ours(t *testing.T) string {
	t.Helper()
	cfg, inv, store, engine := s.store(t)
	login := s.login(t, cfg)
	how := &reach.Settings{Login: login, Config: cfg, Becomes: []string{"sudo", "su", "runas"}}
	var lines []string
	for _, host := range inv.Hosts() {
		c, err := store.Host(host.Name, s.dir)
		if err != nil {
			t.Fatal(err)
		}
		v := &hostVars{c, engine.Scope(t.Context(), c, store.ScopeOptions(c, nil)), map[string]int{}}
		lines = append(lines, host.Name+"\n"+s.reached(t, how, host.Name, v))
		for text, n := range v.count {
			if n > 1 && !strings.Contains(text, "nope") {
				t.Errorf("%s: %s was rendered %d times", host.Name, text, n)
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

func (s *settings) reached(t *testing.T, how *reach.Settings, name string, v *hostVars) string {
	t.Helper()
	all := s.words(t, &how.Login)
	early := reach.Keywords{Connection: all.Connection, RemoteUser: all.RemoteUser}
	h := how.Host(name, &early, v)
	a := answer{Variables: map[string]any{}}
	for _, n := range variables {
		var got any
		if own, _, ok := v.Own(n); ok {
			if got, _, _ = v.scope.Render(own); got == value.Omit {
				continue
			}
		} else if got, _ = h.Variable(t.Context(), n); got == nil {
			continue
		}
		a.Variables[n] = got
	}
	h.Use(&all)
	target, err := h.Target(t.Context())
	if err != nil {
		return "  error " + usererr.Brief(err) + "\n"
	}
	if own, _, ok := v.Own("ansible_port"); ok {
		a.ActingPort = own
	} else {
		a.ActingPort, _ = h.Variable(t.Context(), "ansible_port")
	}
	a.Local = target.Local
	o := &target.Fleet.SSH
	a.Host, a.User, a.Password, a.Key, a.Port = o.Host, o.User, o.Password, o.PrivateKeyFile, o.Port
	a.Timeout, a.Retries, a.Check, a.Args = int(o.Timeout.Seconds()), o.Retries, !o.NoHostKeyCheck, []string{o.SSHArgs, o.CommonArgs, o.ExtraArgs}
	if a.Variables["ansible_connection"] == "paramiko_ssh" {
		a.Args = []string{"", "", ""} // which only our client reads
	}
	if b := target.Become; b != nil {
		a.Become = []string{b.Method, b.User, b.Password, b.Exe, *b.Flags}
	}
	return a.String()
}
