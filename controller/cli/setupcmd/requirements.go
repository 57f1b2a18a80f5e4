package setupcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/cli"
)

// installRequirements installs what a file names into a directory: roles and collections, or
// Python packages if it is a .txt file. ansible-galaxy and pip do so, with the Python of
// ansible-core.
func installRequirements(ctx context.Context, p *cli.Session, file, into, installed string) error {
	if file == "" {
		return cli.UsageError("--into requires --requirements")
	}
	u, err := p.Modules(nil)
	if err != nil {
		return err
	}
	if u == nil {
		return errors.New("installing requirements needs ansible-galaxy, but ansible-core is not installed; run `volant setup` to install it")
	}
	into = p.Absolute(into)
	command, environ := u.Core().Command("ansible-galaxy", "install", "--role-file", p.Absolute(file))
	packages := filepath.Join(into, "python")
	if strings.HasSuffix(file, ".txt") {
		command = []string{command[0], "-m", "pip", "install", "--quiet", "--target", packages, "--requirement", p.Absolute(file)}
	}
	collections := strings.TrimSuffix(filepath.Join(into, "collections")+":"+installed, ":")
	environ = slices.Concat(os.Environ(), environ, []string{
		"GIT_TERMINAL_PROMPT=0", "ANSIBLE_COLLECTIONS_PATH=" + collections, "ANSIBLE_ROLES_PATH=" + filepath.Join(into, "roles"),
		"ANSIBLE_GALAXY_COLLECTIONS_PATH_WARNING=false", "ANSIBLE_NOCOLOR=true", "PIP_NO_INPUT=1", "PIP_DISABLE_PIP_VERSION_CHECK=1",
	})
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = p.Dir, environ, p.Stdout, p.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("cannot install the requirements in %s: %w", file, err)
	}
	// Many files also list ansible. Volant keeps using the installation that it found.
	return os.RemoveAll(filepath.Join(packages, "ansible"))
}
