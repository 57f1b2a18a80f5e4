package projects

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Requirements are installed once for each content of their files, into a directory that is named
// after its digest. Commits with the same files share it.
//
//	projects/NAME/requirements/DIGEST/{roles,collections,python}

const (
	installTimeout   = 15 * time.Minute
	maxInstalled     = 4 << 30 // bytes
	maxRequirements  = 1 << 20 // bytes of one file
	keepRequirements = 30 * 24 * time.Hour
	checkSizeEvery   = 2 * time.Second
)

// install is an attempt to install requirements.
type install struct {
	running bool
	err     error
	ended   time.Time
}

// requirementsDir returns the directory for the requirements of a project, or "" if it has none.
func (m *Manager) requirementsDir(p *Project) (string, error) {
	if len(p.requirements) == 0 {
		return "", nil
	}
	s, sum := m.state(p.Name), sha256.New()
	sum.Write([]byte(m.getenv(collectionsPath))) // collections that are there are not installed
	err := s.user.Do(func() error {
		for _, name := range p.requirements {
			text, err := readRequirements(filepath.Join(p.Path, name))
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			sum.Write(fmt.Appendf(nil, "%s %d\n%s", filepath.Ext(name), len(text), text))
		}
		return nil
	})
	return filepath.Join(m.directory(s), "requirements", hex.EncodeToString(sum.Sum(nil)[:16])), err
}

func readRequirements(path string) ([]byte, error) {
	st, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !st.Mode().IsRegular() || st.Size() > maxRequirements {
		return nil, errors.New("it is not a regular file of at most 1 MB")
	}
	return os.ReadFile(path)
}

// Ready reports whether a run need not wait for its requirements: they are installed, or an attempt
// has failed after since, which RunEnviron then reports. Otherwise it has them installed.
func (m *Manager) Ready(p *Project, since time.Time) bool {
	s := m.state(p.Name)
	dir, err := m.requirementsDir(p)
	if dir == "" || err != nil || s.userErr != nil || s.user.Exists(dir) || p.Commit != m.Commit(p.Name) {
		return true
	}
	last := s.lastInstall(dir)
	if last.ended.After(since) {
		return true
	}
	if !last.running {
		s.syncAfter(0)
	}
	return false
}

func (s *state) lastInstall(dir string) install {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.installs[dir]
}

// install installs the requirements of a project unless they are there.
func (m *Manager) install(ctx context.Context, s *state, p *Project) error {
	dir, err := m.requirementsDir(p)
	if dir == "" || err != nil || s.user.Exists(dir) {
		return err
	}
	attempt := s.lastInstall(dir)
	attempt.running = true
	s.mu.Lock()
	s.installs[dir] = attempt
	s.mu.Unlock()
	err = m.installInto(ctx, s, p, dir)
	s.mu.Lock()
	if s.installs[dir] = (install{err: err, ended: m.Now()}); err == nil || ctx.Err() != nil {
		delete(s.installs, dir)
	}
	s.mu.Unlock()
	m.Changed()
	return err
}

func (m *Manager) installInto(ctx context.Context, s *state, p *Project, dir string) error {
	fresh := dir + ".new"
	if err := s.user.Do(func() error { return errors.Join(os.RemoveAll(fresh), os.MkdirAll(fresh, 0o700)) }); err != nil {
		return err
	}
	defer s.remove(fresh) //nolint:errcheck // the next attempt removes it
	ctx, cancel := context.WithTimeoutCause(ctx, installTimeout, fmt.Errorf("it takes longer than %s", installTimeout))
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() { // ends with ctx
		for {
			select {
			case <-time.After(checkSizeEvery):
				if s.size(fresh) > maxInstalled {
					stop(fmt.Errorf("it takes more than %d GB", maxInstalled>>30))
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	for _, name := range p.requirements {
		cmd := s.command(ctx, m.Program, "setup", "--into", fresh, "--requirements="+name, "--installed="+m.getenv(collectionsPath))
		var out output
		cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = p.Path, append(m.Environ(s.name), m.ansibleEnviron(s, p, "")...), &out, &out
		if err := cmd.Run(); err != nil {
			if ctx.Err() != nil {
				err = context.Cause(ctx)
			} else if text := installError(string(out)); text != "" {
				err = errors.New(printable(text))
			}
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return s.user.Do(func() error {
		entries, _ := os.ReadDir(filepath.Dir(dir)) // what cannot be removed stays until the next time
		for _, e := range entries {
			if st, err := e.Info(); err == nil && time.Since(st.ModTime()) > keepRequirements {
				_ = os.RemoveAll(filepath.Join(filepath.Dir(dir), e.Name()))
			}
		}
		return os.Rename(fresh, dir)
	})
}

// installError extracts the cause from the output of ansible-galaxy or pip. ansible-galaxy reports
// a role that it could not install as a warning.
func installError(out string) string {
	for _, mark := range []string{"[WARNING]: - ", "[ERROR]: ", "ERROR: "} {
		_, rest, ok := strings.Cut("\n"+out, "\n"+mark)
		if ok && (mark != "[WARNING]: - " || strings.Contains(rest, "NOT installed successfully")) {
			rest, _, _ = strings.Cut(rest, "\n\n")
			rest, _, _ = strings.Cut(rest, "\n[")
			return strings.Join(strings.Fields(rest), " ")
		}
	}
	out = strings.TrimSpace(out)
	return out[strings.LastIndexByte(out, '\n')+1:]
}

func (s *state) size(dir string) (total int64) {
	_ = s.user.Do(func() error {
		return filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error { // files may disappear meanwhile
			if err == nil && e.Type().IsRegular() {
				if st, err := e.Info(); err == nil {
					total += st.Size()
				}
			}
			return nil
		})
	})
	return total
}
