package run

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"volant/controller/project/union"
)

// commandsDir is the directory of the cache that has a directory of links for each ansible-core.
const commandsDir = "core-commands"

// ExposeCommands lets local commands find `ansible` and its relatives if PATH has no `ansible`.
// It appends a directory of links to PATH, because their own directory also has python3 and pip.
// Without a private ansible-core or a writable cache, it does nothing.
func (p *Project) ExposeCommands() {
	path, _ := p.Getenv("PATH")
	if _, err := exec.LookPath("ansible"); err == nil || path == "" || path != os.Getenv("PATH") || p.CacheDir() == "" {
		return
	}
	core, err := union.FindCore(p.places(nil)) // without PATH, no Python is started
	if err != nil || core.Python == "" {
		return
	}
	bin := filepath.Dir(core.Python)
	dir := filepath.Join(p.CacheDir(), commandsDir, fmt.Sprintf("%.8x", sha256.Sum256([]byte(bin))))
	if _, err := os.Stat(filepath.Join(dir, "ansible")); err != nil {
		programs, _ := filepath.Glob(filepath.Join(bin, "ansible*")) // a bad pattern has no matches
		if len(programs) == 0 || os.MkdirAll(dir, 0o700) != nil {
			return
		}
		for _, program := range slices.Backward(programs) { // ansible is last, and marks the directory as complete
			_ = os.Symlink(program, filepath.Join(dir, filepath.Base(program))) // another run may have been quicker
		}
	}
	_ = os.Setenv("PATH", path+string(filepath.ListSeparator)+dir) // the name is valid
}
