package packages

import (
	"context"
	"os"
	"strings"
	"sync"

	"volant/hostagent/modules/native"
	"volant/hostagent/python"
)

// pythonInstall is an interpreter's description of its installation.
type pythonInstall struct {
	executable string          // as it names itself
	packaging  string          // files of the libraries; empty: there is none
	pip        string          // of pip
	start      *python.Startup // when it was asked
}

const pythonQuestion = `import sys
from importlib.util import find_spec
def at(name):
    try:
        return find_spec(name).origin or ''
    except Exception:
        return ''
print('\n'.join([sys.executable, at('packaging.requirements'), at('pip')]))`

// pythonInstalls caches answers while the interpreter starts alike and runs no unknown code.
var pythonInstalls struct {
	sync.Mutex
	known map[string]*pythonInstall
}

// maxPythons bounds the cached answers.
const maxPythons = 32

// inspectPython asks an interpreter where its packages are.
func inspectPython(ctx context.Context, c *native.Call, interpreter string) (*pythonInstall, error) {
	if _, err := os.Stat(interpreter); err != nil || !strings.HasPrefix(interpreter, "/") {
		return nil, native.HandBack("no interpreter found")
	}
	start := python.NewPool(python.Options{Cache: c.Cache}).Inspect(ctx, &python.Request{Interpreter: interpreter, Environ: c.Environ, Cwd: c.Cwd})
	key := start.Key
	pythonInstalls.Lock()
	in := pythonInstalls.known[key]
	pythonInstalls.Unlock()
	if in != nil && !c.NoFastPaths && start.Same(in.start) {
		return in, nil
	}
	r, err := c.Run(ctx, &native.Command{Argv: []string{interpreter, "-B", "-c", pythonQuestion}, Reads: true})
	if ctx.Err() != nil {
		return nil, err
	}
	if err != nil || r.RC != 0 {
		return nil, native.HandBack("%s did not report its packages", interpreter)
	}
	lines := strings.Split(strings.TrimSuffix(string(r.Stdout), "\n"), "\n")
	if len(lines) != 3 {
		return nil, native.HandBack("%s did not report its packages", interpreter)
	}
	in = &pythonInstall{lines[0], lines[1], lines[2], start}
	pythonInstalls.Lock()
	defer pythonInstalls.Unlock()
	if pythonInstalls.known == nil || len(pythonInstalls.known) >= maxPythons {
		pythonInstalls.known = map[string]*pythonInstall{}
	}
	pythonInstalls.known[key] = in
	return in, nil
}
