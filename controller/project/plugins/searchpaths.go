package plugins

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/union"
	"volant/internal/capped"
)

// SearchPaths say where an ansible-playbook looks for roles and collections.
type SearchPaths struct {
	Roles, Collections []string
	// Packages are the directories of Python packages, which it searches for collections last.
	Packages []string
}

const searchPathsSource = `import json
from ansible import constants as C
packages = sys.path if C.COLLECTIONS_SCAN_SYS_PATH else []
print(json.dumps({"Roles": C.DEFAULT_ROLES_PATH, "Collections": C.COLLECTIONS_PATHS, "Packages": packages}))
`

// Limits of what is kept of the output of that program.
const (
	maxSearchPaths      = 1 << 20
	maxSearchPathsError = 4 << 10
)

// SearchPathsOf asks an ansible-core for its search paths in a directory and environment.
func SearchPathsOf(ctx context.Context, core *union.Core, dir string, environ []string) (*SearchPaths, error) {
	cmd := exec.CommandContext(ctx, cmp.Or(core.Python, "python3"), "-c", union.WithoutWorkingDirectory+searchPathsSource)
	output, errors := capped.Tail{Max: maxSearchPaths}, capped.Tail{Max: maxSearchPathsError}
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &output, &errors
	cmd.Env = slices.Concat(environ, core.Environ)
	if core.Python == "" {
		cmd.Env = append(cmd.Env, "PYTHONPATH="+filepath.Dir(core.Path))
	}
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("reading the configuration of ansible-playbook: %w: %s", err, strings.TrimSpace(errors.String()))
	}
	text := strings.TrimSpace(output.String())
	lastLine := text[strings.LastIndexByte(text, '\n')+1:]
	var paths SearchPaths
	if err := json.Unmarshal([]byte(lastLine), &paths); err != nil {
		return nil, fmt.Errorf("reading the configuration of ansible-playbook: %w", err)
	}
	return &paths, nil
}
