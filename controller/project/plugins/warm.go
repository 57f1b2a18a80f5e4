package plugins

import (
	"crypto/sha256"
	_ "embed"
	"fmt"
	"os"
	"syscall"
	"time"

	"volant/controller/project/union"
)

// Importing ansible-core takes longer than many runs. So each new interpreter first asks a warm
// process (warm.py) to fork in its place. It then remains as a stand-in (standin.py), which passes
// on signals and ends as the fork does. If no fork could be like it, it does the work itself.

//go:embed standin.py
var standInSource string

//go:embed warm.py
var warmSource string

// Warm says where warm processes listen, and how long one outlives its last fork. With the zero
// value, none is started or used.
type Warm struct {
	StateDir string
	Idle     time.Duration
}

// program returns the standard input of an interpreter that is to run source.
func (h *Helper) program(source string) string {
	prepare := fmt.Sprintf("%s\nuse_cache('%x')\n", bytecodeSource, h.opt.CacheDir)
	inherited, supported := inheritedState()
	if h.opt.Warm.Idle == 0 || h.opt.NoFastPaths || !supported {
		return fmt.Sprintf("%s\n%sboot(%+q)\n", union.WithoutWorkingDirectory, prepare, source)
	}

	// The code of both files has its own globals, so that its names do not meet those of source.
	start := fmt.Sprintf("%s\n_warm = {'__name__': '__main__'}\nexec(%+q, _warm)\n", union.WithoutWorkingDirectory, standInSource)
	dir := fmt.Sprintf("bytes.fromhex('%x')", h.opt.Warm.StateDir)
	serve := fmt.Sprintf("%sexec(%+q, _warm)\nboot(_warm['serve'](%s, _state, %+q, %f))\n", prepare, warmSource, dir, h.opt.Path, h.opt.Warm.Idle.Seconds())
	identity := fmt.Sprintf("'%x'", sha256.Sum256([]byte(inherited+start+serve)))
	warm := fmt.Sprintf("%s_state = _warm['own_state'](%s)\n%s", start, identity, serve)
	return fmt.Sprintf("%s_source = %+q\n_warm['stand_in'](%s, %s, %+q, _source)\nexec(%+q)\nboot(_source)\n", start, source, dir, identity, warm, prepare)
}

// signal sends SIGKILL or SIGTERM to the process, but not to those that it has started. A stand-in
// takes other signals for that, because it passes on those of the run's process group.
func (p *process) signal(sig os.Signal) {
	switch {
	case !p.standIn.Load():
	case sig == syscall.SIGKILL:
		sig = syscall.SIGUSR1
	default:
		sig = syscall.SIGUSR2
	}
	_ = p.os.Signal(sig) // it may have ended
}
