package projects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/project/compat"
	"volant/controller/project/config"
	"volant/controller/project/lock"
	"volant/controller/server/model"
	"volant/controller/server/storage/secrets"
	"volant/internal/capped"
	"volant/internal/jobenv"
)

// passed are the variables of the server's environment that git, pip, ansible-galaxy and runs get.
// ansibleEnviron adds those that a project's ansible.cfg may set, too.
var passed = strings.Fields(`PATH HOME USER LOGNAME LANG LC_ALL TZ TMPDIR XDG_STATE_HOME XDG_DATA_HOME XDG_CACHE_HOME
	http_proxy https_proxy ftp_proxy all_proxy no_proxy HTTP_PROXY HTTPS_PROXY FTP_PROXY ALL_PROXY NO_PROXY
	SSL_CERT_FILE SSL_CERT_DIR CURL_CA_BUNDLE REQUESTS_CA_BUNDLE PIP_CERT GIT_SSL_CAINFO GIT_SSL_CAPATH GIT_PROXY_SSL_CAINFO AWS_CA_BUNDLE`)

// passedToInstall are the variables that only the installation of requirements gets.
var passedToInstall = strings.Fields(`PIP_INDEX_URL PIP_EXTRA_INDEX_URL PIP_NO_INDEX PIP_FIND_LINKS PIP_TRUSTED_HOST PIP_PROXY PIP_CLIENT_CERT PIP_CONFIG_FILE`)

const (
	collectionsPath = "ANSIBLE_COLLECTIONS_PATH"
	ansibleCore     = "VOLANT_ANSIBLE_CORE"
	coreBehavior    = "VOLANT_CORE_BEHAVIOR"
)

// Environ returns the environment of the programs that the server starts for a project.
func (m *Manager) Environ(project string) []string { return m.state(project).environ() }

func (w *workspace) environ() []string {
	out := []string{"VOLANT_STATE_DIR=" + w.stateDir(), jobenv.FromServer + "=true"}
	for _, kv := range w.secrets.Environ() {
		if name, _, _ := strings.Cut(kv, "="); slices.Contains(passed, name) {
			out = append(out, kv)
		}
	}
	return w.user.Environ(out)
}

// installEnviron returns the environment of the programs that fetch requirements.
func (w *workspace) installEnviron(p *Project) []string {
	out := slices.Concat(w.environ(), w.ansibleEnviron(p, ""), lfsEnviron(), []string{"GIT_TERMINAL_PROMPT=0"})
	for _, name := range passedToInstall {
		if value := w.getenv(name); value != "" {
			out = append(out, name+"="+value)
		}
	}
	return out
}

// getenv returns a variable of the server's environment, unless it is a secret.
func (s *services) getenv(name string) string {
	value, _ := lookup(s.secrets.Environ(), name)
	return value
}

func lookup(environ []string, name string) (string, bool) {
	for _, kv := range slices.Backward(environ) {
		if value, ok := strings.CutPrefix(kv, name+"="); ok {
			return value, true
		}
	}
	return "", false
}

// RunEnviron returns the variables that a run needs in addition to Environ.
func (m *Manager) RunEnviron(p *Project) ([]string, error) {
	s := m.state(p.Name)
	dir, err := s.requirementsDir(p)
	if dir != "" && err == nil {
		now := time.Now() // the time of last use keeps them from being removed
		if !s.complete(dir) || s.user.Do(func() error { return os.Chtimes(dir, now, now) }) != nil {
			err = cmp.Or(s.lastInstall(dir).err, errors.New("the installation has not finished"))
		}
	}
	if err != nil {
		return nil, model.Errorf("The project's requirements are not installed. %s", err)
	}
	return append(s.ansibleEnviron(p, dir), p.copyEnviron()...), nil
}

// SpecEnviron is AwaitEnviron for the run of a spec. p has its content.
func (m *Manager) SpecEnviron(ctx context.Context, spec model.RunSpec, p *Project) ([]string, error) {
	s, undo := m.state(p.Name), spec.Options.Undo != nil
	environ, err := m.AwaitEnviron(ctx, p.WithBranches(spec.Content.Branches))
	switch {
	case err == nil && !undo && spec.Content.Lock != m.Lock(p):
		return nil, model.Errorf("This run was not requested with the project's %s. Request it again.", lock.Name)
	case err == nil || !undo:
		return environ, err
	case s.locked(p) || s.locked(s.get()): // an undo can do without requirements
		return s.ansibleEnviron(p, ""), ctx.Err()
	}
	return m.RunEnviron(s.get()) // those of an earlier commit may be gone
}

// config returns the settings of a project, or nil if the server cannot run as its user.
func (w *workspace) config(p *Project) *config.Config {
	environ := append(w.environ(), p.copyEnviron()...)
	home, _ := lookup(environ, "HOME")
	var c *config.Config
	_ = w.user.Do(func() error {
		c = config.Salvage(config.Source{Getenv: func(name string) (string, bool) { return lookup(environ, name) }, Dir: p.Path, Home: home})
		return nil
	})
	return c
}

// ansibleEnviron returns the variables that select ansible-core, collections and roles. Variables
// override ansible.cfg, so each path has the installed requirements, then what the project
// configures, then the server's own path, and then the defaults. With a lock, the process selects all of them.
func (w *workspace) ansibleEnviron(p *Project, requirements string) (out []string) {
	if w.locked(p) {
		return []string{"VOLANT_ENVIRONMENTS_DIR=" + w.environments(), "VOLANT_LOCKED=true"}
	}
	c := w.config(p)
	if c == nil { // the server cannot run as the user, which the start of the program reports
		return nil
	}
	for _, name := range []string{ansibleCore, coreBehavior} {
		if value := w.getenv(name); value != "" && !c.IsSet(name) {
			out = append(out, name+"="+value)
		}
	}
	for _, v := range []struct{ name, setting, dir string }{{collectionsPath, "COLLECTIONS_PATHS", "collections"}, {"ANSIBLE_ROLES_PATH", "DEFAULT_ROLES_PATH", "roles"}} {
		server := filepath.SplitList(w.getenv(v.name))
		if len(server) == 0 && requirements == "" {
			continue
		}
		path := slices.Concat(server, c.Strings(v.setting))
		if c.IsSet(v.setting) {
			path = slices.Concat(c.Strings(v.setting), server)
		}
		if requirements != "" {
			path = slices.Insert(path, 0, filepath.Join(requirements, v.dir))
		}
		out = append(out, v.name+"="+strings.Join(path, ":"))
	}
	if requirements != "" {
		out = append(out, "PYTHONPATH="+filepath.Join(requirements, "python"))
	}
	return out
}

// Secret returns a secret that the project may use.
func (s *services) Secret(ctx context.Context, project, name string) (string, error) {
	text, err := s.secrets.Read(ctx, project, name)
	return text, secretError(project, name, err)
}

// secretError explains secrets.ErrUnknown. err may be nil.
func secretError(project, name string, err error) error {
	if errors.Is(err, secrets.ErrUnknown) {
		return model.Errorf("The project %s has no secret %s. Grant it to the project under secrets in server.yml, or with volant serve secret set.", project, name)
	}
	return err
}

// SecretFile is Secret for the content of a file; see secrets.Store.File.
func (s *services) SecretFile(ctx context.Context, project, name string) (string, error) {
	content, err := s.secrets.File(ctx, project, name)
	return content, secretError(project, name, err)
}

// VaultPasswords is Secret for a vault password, which may have two forms; see
// secrets.Store.VaultPasswords.
func (s *services) VaultPasswords(ctx context.Context, project, name string) ([]string, error) {
	passwords, err := s.secrets.VaultPasswords(ctx, project, name)
	return passwords, secretError(project, name, err)
}

// OwnSecret returns a secret that the settings name for the server itself.
func (s *services) OwnSecret(ctx context.Context, name string) (string, error) {
	return s.secrets.Own(ctx, name)
}

// CoreBehavior returns the ansible-core version that runs of the project behave like, such as
// "2.22". It is "" for the default, and for a wrong setting, which the run reports.
func (m *Manager) CoreBehavior(p *Project) (string, error) {
	s := m.state(p.Name)
	c := s.config(p)
	if c == nil {
		return "", nil
	}
	f, _ := s.readLock(p) // the run reports the error
	version := c.String(coreBehavior)
	switch {
	case f != nil && (!c.IsSet(coreBehavior) || version == compat.Auto && !c.IsSet(ansibleCore)):
		version = f.Core
	case !c.IsSet(coreBehavior):
		version = cmp.Or(m.getenv(coreBehavior), version)
	}
	if version == compat.Auto { // only a process with the user and the environment of a run finds the same ansible-core
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		cmd := s.command(ctx, m.Program, "version")
		out := capped.Tail{Max: maxOutput}
		cmd.Dir, cmd.Env, cmd.Stdout = p.Path, append(s.environ(), s.ansibleEnviron(p, "")...), &out
		if err := cmd.Run(); err != nil {
			return "", fmt.Errorf("finding the version of ansible-core: %w", err)
		}
		_, version, _ = strings.Cut(out.String(), "follows ansible-core ")
		version, _, _ = strings.Cut(version, ")")
	}
	if b := compat.Named(version).String(); b != (compat.Behavior{}).String() {
		return b, nil
	}
	return "", nil
}
