package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"volant/controller/project/union"
	"volant/internal/capped"
)

// ErrNoCore is the error of CoreProgram if ansible-core is not installed.
var ErrNoCore = errors.New(
	"requires ansible-core, which is not installed; run `volant setup` to install it")

// maxCoreOutput and maxCoreErrors limit the bytes that Output reads.
const (
	maxCoreOutput = 64 << 20
	maxCoreErrors = 4 << 10
)

// CoreProgram is a program of the ansible-core that a project uses, such as ansible-galaxy. It is
// never searched on PATH, where its name may be a link to Volant.
type CoreProgram struct {
	// Env has variables that replace those of this process.
	Env []string

	name    string
	session *Session
	core    *union.Core
	modules *union.Union
}

// CoreProgram finds a program of ansible-core. playbookDirs may hold collections.
func (p *Session) CoreProgram(name string, playbookDirs ...string) (*CoreProgram, error) {
	modules, err := p.Modules(nil, playbookDirs...)
	if err != nil {
		return nil, err
	}
	if modules == nil {
		return nil, fmt.Errorf("%s %w", name, ErrNoCore)
	}
	return &CoreProgram{name: name, session: p, core: modules.Core(), modules: modules}, nil
}

// UseProject makes the program read the configuration file and the collections that Volant reads,
// which include those of an activated virtual environment. It also selects a UTF-8 locale, since
// ansible-core refuses to start with LC_ALL=C.
func (c *CoreProgram) UseProject() {
	places := strings.Join(c.modules.CollectionPlaces(), string(filepath.ListSeparator))
	c.Env = append(c.Env, "ANSIBLE_COLLECTIONS_PATH="+places, "LC_ALL="+union.UTF8Locale())
	if file := c.session.Config.File; file != "" {
		c.Env = append(c.Env, "ANSIBLE_CONFIG="+file)
	}
}

// Exec replaces this process with the program. It returns only if that fails.
func (c *CoreProgram) Exec(ctx context.Context, args ...string) error {
	cmd := c.command(ctx, args)
	err := cmd.Err
	if err == nil {
		err = unix.Exec(cmd.Path, cmd.Args, cmd.Environ())
	}
	return fmt.Errorf("cannot start %s from the ansible-core in %s: %w", c.name, c.core.Path, err)
}

// Output runs the program and returns its standard output. Its standard error is discarded unless
// it fails.
func (c *CoreProgram) Output(ctx context.Context, args ...string) ([]byte, error) {
	stdout := &capped.Head{Max: maxCoreOutput, Err: errors.New("the output is too long")}
	stderr := &capped.Tail{Max: maxCoreErrors}
	cmd := c.command(ctx, args)
	cmd.Dir, cmd.Stdout, cmd.Stderr = c.session.Dir, stdout, stderr
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("running %s: %w: %s", c.name, err, strings.TrimSpace(stderr.String()))
	}
	return stdout.Buf.Bytes(), nil
}

func (c *CoreProgram) command(ctx context.Context, args []string) *exec.Cmd {
	command, environ := c.core.Command(c.name, args...)
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = slices.Concat(os.Environ(), environ, c.Env)
	return cmd
}
