package projects

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"volant/controller/config"
	"volant/controller/server/jobs"
)

// What the requirements of a project name is installed once for each content of these files,
// into a directory that is named by its digest. Commits with the same files share it.
//
//	projects/NAME/requirements/DIGEST/{roles,collections,python}

const (
	installWithin    = 15 * time.Minute
	maxInstalled     = 4 << 30 // bytes
	maxRequirements  = 1 << 20 // bytes of a file that names them
	keepRequirements = 30 * 24 * time.Hour
	lookAtSize       = 2 * time.Second
)

// need is what a project needs, while it is installed and afterwards.
type need struct {
	done chan struct{} // closed when it is installed, or cannot be
	err  error
	at   time.Time // when it ended
}

// needsOf is the directory with what a project needs, "" for nothing.
func (m *Manager) needsOf(p *Project) (string, error) {
	if len(p.requirements) == 0 || p.Path == "" {
		return "", nil
	}
	sum := sha256.New()
	err := m.accounts[p.Name].Do(func() error {
		for _, name := range p.requirements {
			text, err := readRequirements(filepath.Join(p.Path, name))
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			fmt.Fprintf(sum, "%s %d\n%s", filepath.Ext(name), len(text), text)
		}
		return nil
	})
	return filepath.Join(m.folder(p.Name), "requirements", hex.EncodeToString(sum.Sum(nil)[:16])), err
}

func readRequirements(path string) ([]byte, error) {
	st, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !st.Mode().IsRegular() || st.Size() > maxRequirements {
		return nil, errors.New("it is no file of a sensible size")
	}
	return os.ReadFile(path)
}

// Ready tells whether nothing has to be waited for: all is installed, or cannot be, which the
// start of a run says. It begins to install. What failed before since is tried again.
func (m *Manager) Ready(p *Project, since time.Time) bool {
	dir, err := m.needsOf(p)
	if dir == "" || err != nil {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if n := m.needs[dir]; n != nil {
		select {
		case <-n.done:
			if n.err == nil || n.at.After(since) {
				return true
			}
		default:
			return false
		}
	} else if m.accounts[p.Name].Exists(dir) {
		return true
	}
	m.install(p, dir)
	return false
}

// install begins to install. m.mu is held.
func (m *Manager) install(p *Project, dir string) *need {
	n := &need{done: make(chan struct{})}
	m.needs[dir] = n
	m.work.Go(func() { // ends within installWithin, or with the server
		err := m.installInto(p, dir)
		m.mu.Lock()
		n.err, n.at = err, m.Now()
		m.mu.Unlock()
		close(n.done)
		if err != nil {
			m.Log.Warn("The requirements of a project cannot be installed", "project", p.Name, "error", err)
		}
		m.Changed() // pages say so
	})
	return n
}

// prepare installs what a commit needs, if its volant.yml can be read.
func (m *Manager) prepare(name, commit string) error {
	p := &Project{Name: name, Path: filepath.Join(m.folder(name), commit)}
	_ = m.accounts[name].Do(func() error { // what is wrong with the file is said by use
		f, mistakes, err := jobs.Read(p.Path)
		if err == nil && len(mistakes) == 0 {
			p.requirements = f.Requirements
		}
		return err
	})
	return m.installNow(p)
}

// installNow installs what a project needs, and waits for that.
func (m *Manager) installNow(p *Project) error {
	dir, err := m.needsOf(p)
	if dir == "" || err != nil || m.accounts[p.Name].Exists(dir) {
		return err
	}
	m.mu.Lock()
	n := m.needs[dir]
	over := n == nil
	if n != nil {
		select {
		case <-n.done:
			over = true
		default:
		}
	}
	if over {
		n = m.install(p, dir)
	}
	m.mu.Unlock()
	<-n.done
	return n.err
}

// missing is why what a project needs is not there, nil if it is or may still come.
func (m *Manager) missing(p *Project) error {
	dir, err := m.needsOf(p)
	if dir == "" || err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if n := m.needs[dir]; n != nil {
		return n.err
	}
	return nil
}

func (m *Manager) installInto(p *Project, dir string) error {
	fresh, u := dir+".new", m.accounts[p.Name]
	if err := u.Do(func() error { return errors.Join(os.RemoveAll(fresh), os.MkdirAll(fresh, 0o700)) }); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(context.Background(), installWithin, fmt.Errorf("it takes longer than %s", installWithin))
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() { // ends with ctx
		for {
			select {
			case <-time.After(lookAtSize):
				taken := int64(0)
				_ = u.Do(func() error { taken = size(fresh); return nil })
				if taken > maxInstalled {
					stop(fmt.Errorf("it takes more than %d GB", maxInstalled>>30))
				}
			case <-m.ending:
				stop(errors.New("the server ends"))
			case <-ctx.Done():
				return
			}
		}
	}()
	for _, name := range p.requirements {
		cmd := exec.CommandContext(ctx, m.Program, "setup", "--into", fresh, "--requirements", name)
		cmd.Dir, cmd.Env = p.Path, m.Environ(p.Name)
		cmd.WaitDelay = time.Second
		u.Prepare(cmd)
		var said bytes.Buffer
		cmd.Stdout, cmd.Stderr = &said, &said
		if err := cmd.Run(); err != nil {
			if ctx.Err() != nil {
				err = context.Cause(ctx)
			} else if text := failure(said.String()); text != "" {
				err = errors.New(text)
			}
			_ = u.Do(func() error { return os.RemoveAll(fresh) }) // else the next attempt does so
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return u.Do(func() error {
		m.forgetNeeds(filepath.Dir(dir))
		return os.Rename(fresh, dir)
	})
}

// maxFailure bounds what a page shows of an error.
const maxFailure = 1000

// failure is the paragraph that says what went wrong, of all that was said: of a role that
// is a warning.
func failure(said string) string {
	text := ""
	for _, mark := range []string{"[WARNING]: - ", "[ERROR]: ", "ERROR: "} {
		_, rest, ok := strings.Cut("\n"+said, "\n"+mark)
		if ok && (mark != "[WARNING]: - " || strings.Contains(rest, "NOT installed successfully")) {
			text, _, _ = strings.Cut(rest, "\n\n")
			text, _, _ = strings.Cut(text, "\n[")
			break
		}
	}
	text = strings.Join(strings.Fields(text), " ")
	if len(text) > maxFailure {
		text = strings.ToValidUTF8(text[:maxFailure], "") + "..."
	}
	return text
}

func size(dir string) (total int64) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error { // files may go meanwhile
		if err == nil && e.Type().IsRegular() {
			if st, err := e.Info(); err == nil {
				total += st.Size()
			}
		}
		return nil
	})
	return total
}

// forgetNeeds removes what no run has used for long.
func (m *Manager) forgetNeeds(top string) {
	entries, err := os.ReadDir(top)
	if err != nil {
		return
	}
	for _, e := range entries {
		if st, err := e.Info(); err == nil && m.Now().Sub(st.ModTime()) > keepRequirements {
			_ = os.RemoveAll(filepath.Join(top, e.Name())) // it is tried again the next time
		}
	}
}

// RunEnviron is the environment of a run in which it finds what the project needs, besides what
// the project's own settings name.
func (m *Manager) RunEnviron(project string) ([]string, error) {
	p := m.Get(project)
	if err := m.missing(p); err != nil {
		return nil, mistake("What the project needs cannot be installed. %s", err)
	}
	dir, err := m.needsOf(p)
	if dir == "" || err != nil {
		return nil, err
	}
	environ := map[string]string{}
	for _, kv := range m.Environ(project) {
		name, text, _ := strings.Cut(kv, "=")
		environ[name] = text
	}
	var c *config.Config
	err = m.accounts[project].Do(func() error {
		c = config.Salvage(config.Source{Getenv: func(name string) (string, bool) { v, ok := environ[name]; return v, ok }, Dir: p.Path, Home: environ["HOME"]})
		now := m.Now()
		return os.Chtimes(dir, now, now) // see forgetNeeds
	})
	if err != nil {
		return nil, fmt.Errorf("what the project needs is gone: %w", err)
	}
	path := func(name, first, setting string) string {
		return name + "=" + strings.Join(append([]string{filepath.Join(dir, first)}, c.Strings(setting)...), ":")
	}
	return []string{
		path("ANSIBLE_COLLECTIONS_PATH", "collections", "COLLECTIONS_PATHS"), path("ANSIBLE_ROLES_PATH", "roles", "DEFAULT_ROLES_PATH"),
		"PYTHONPATH=" + filepath.Join(dir, "python"),
	}, nil
}
