package plugins

import (
	"bufio"
	"context"
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"volant/internal/capped"
	"volant/internal/masking"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

//go:embed bytecode.py
var bytecodeSource string

//go:embed adapter.py
var adapterSource string

//go:embed objects.py
var objectsSource string

//go:embed shortcuts.py
var shortcutsSource string

//go:embed helper.py
var helperSource string

//go:embed state.py
var stateSource string

//go:embed texts.py
var textsSource string

//go:embed rules.py
var rulesSource string

//go:embed guard.py
var guardSource string

//go:embed inventory.py
var inventorySource string

//go:embed vars.py
var varsSource string

//go:embed elsewhere.py
var elsewhereSource string

//go:embed readonly.py
var readOnlySource string

//go:embed action.py
var actionSource string

//go:embed become.py
var becomeSource string

//go:embed cache.py
var cacheSource string

//go:embed callbackworld.py
var callbackWorldSource string

//go:embed callbacks.py
var callbacksSource string

// runInput runs standard input. "python -" would read it byte by byte under PYTHONUNBUFFERED.
const runInput = "import sys; exec(compile(sys.stdin.buffer.read(), '<stdin>', 'exec'))"

// maxFrame bounds a frame either way.
const maxFrame = 64 << 20

// process is one running helper, or a worker that a helper forked. It serves one call at a time.
type process struct {
	cmd     *exec.Cmd // nil for a worker
	os      *os.Process
	standIn atomic.Bool // os only stands in for a fork of a warm process
	parent  *process    // of a worker
	control *os.File    // carries the sockets of its forks; nil for a worker
	warmed  int         // how much of workers.warm it has loaded
	last    *value.Dict // the frame that ended the latest call
	calls   int         // in progress
	kept    keptList    // the large values that it has

	mu     sync.Mutex // guards killed
	killed []any      // IDs of workers that the helper may wait for

	to   *os.File
	from *bufio.Reader
	raw  *os.File
	errs *capped.Tail
	dirs int // how many of the directories it knows
	// limit bounds what is sent: maxFrame, less in tests.
	limit int
	vault Decrypter
	// aboutRun is Helper.aboutRun.
	aboutRun serve

	masker      *masking.Masker
	secretsSent int  // how many of the registered secrets were considered for it
	callbacks   bool // it runs callbacks
}

// codec says how the answer to a frame is read: what inventory and vars plugins
// make are variables as they were written.
func (p *process) codec(frame *value.Dict) codec {
	name, _ := frame.Str("op")
	return codec{raw: name == "inventory" || name == "vars", vault: p.vault, later: frame.Has("view")}
}

// launch starts a process of ansible-core's Python that runs source.
func (h *Helper) launch(source string, stdout, stderr io.Writer, more ...*os.File) (*process, error) {
	ours, theirs, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	in, to, err := os.Pipe()
	if err != nil {
		_ = ours.Close()
		_ = theirs.Close()
		return nil, err
	}
	p := &process{to: to, raw: ours, from: bufio.NewReaderSize(ours, 64<<10), errs: &capped.Tail{Max: maxTail}, limit: maxFrame, vault: h.opt.Vault, masker: h.opt.Masker, aboutRun: h.aboutRun}
	if stderr == nil {
		stderr = p.errs
	}
	p.cmd = exec.Command(h.opt.Python, "-c", runInput) //nolint:noctx // it outlives the call that starts it; its owner ends it
	p.cmd.Stdin = strings.NewReader(h.program(adapterSource + objectsSource + source))
	p.cmd.Stdout, p.cmd.Stderr = stdout, stderr
	p.cmd.Dir, p.cmd.Env = h.opt.Dir, h.opt.Environ
	if runtime.GOOS == "darwin" { // or a forked worker aborts when it first uses a system framework, as proxy lookups do
		p.cmd.Env = append(p.cmd.Environ(), "OBJC_DISABLE_INITIALIZE_FORK_SAFETY=YES")
	}
	p.cmd.ExtraFiles = append([]*os.File{in, theirs}, more...)
	p.cmd.WaitDelay = time.Second
	err = p.cmd.Start()
	_ = in.Close()
	_ = theirs.Close()
	if err != nil {
		_ = ours.Close()
		_ = to.Close()
		return nil, fmt.Errorf("starting %s for Python plugins: %w", h.opt.Python, err)
	}
	p.os = p.cmd.Process
	return p, nil
}

// launchForking is launch for a process that can be asked to fork.
func (h *Helper) launchForking(source string, stdout, stderr io.Writer) (*process, error) {
	control, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	defer theirs.Close() //nolint:errcheck // a socket
	p, err := h.launch(source, stdout, stderr, theirs)
	if err != nil {
		_ = control.Close()
		return nil, err
	}
	p.control = control
	return p, nil
}

// helperProgram returns the source that only helpers run.
func helperProgram() string {
	return shortcutsSource + keptSource + changesSource + helperSource + inheritanceSource + textsSource + rulesSource + guardSource +
		inventorySource + varsSource + cacheSource + becomeSource + elsewhereSource + readOnlySource + actionSource
}

// hello returns the first frame for a helper.
func (h *Helper) hello() *value.Dict {
	hello := value.DictOf("state", stateSource)
	hello.Set("fast", !h.opt.NoFastPaths)
	hello.Set("path", h.opt.Path)
	hello.Set("verbosity", int64(h.opt.Verbosity))
	hello.Set("library", value.Strings(h.opt.Configured["module"]...))
	hello.Set("activated", value.Strings(h.opt.Activated...))
	hello.Set("collections", value.Strings(h.opt.Collections...))
	return hello
}

// start starts a helper and tells it where things are.
func (h *Helper) start(ctx context.Context) (*process, error) {
	defer stopwatch.Begin(ctx, stopwatch.PythonStart, "interpreter").End()
	p, err := h.launchForking(helperProgram(), h.opt.Stdout, nil)
	if err != nil {
		return nil, err
	}
	tmp, err := p.call(ctx, h.hello(), nil)
	if err != nil {
		p.end()
		return nil, fmt.Errorf("ansible-core's Python (%s) cannot load plugins: %w", h.opt.Python, err)
	}
	if dir, _ := tmp.(string); strings.HasPrefix(filepath.Base(dir), "ansible-local-") {
		h.mu.Lock()
		h.tmp = append(h.tmp, dir)
		h.mu.Unlock()
	}
	return p, nil
}

// end kills the process. A helper waits for its workers when it next forks.
func (p *process) end() {
	if p.control != nil {
		p.reap()
		_ = p.control.Close()
	}
	_ = p.to.Close()
	p.signal(syscall.SIGKILL)
	if p.parent != nil {
		p.parent.mu.Lock()
		p.parent.killed = append(p.parent.killed, int64(p.os.Pid))
		p.parent.mu.Unlock()
		_ = p.os.Release()
		return
	}
	_ = p.cmd.Wait()
	_ = p.raw.Close()
}

// reap has a helper wait for the workers that have ended, so that none is left to init.
func (p *process) reap() {
	p.mu.Lock()
	killed := p.killed
	p.killed = nil
	p.mu.Unlock()
	if len(killed) > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_, _ = p.call(ctx, value.DictOf("op", "reap", "reap", value.ListOf(killed...)), nil) // else init does it
	}
}

// serve answers what the helper says before its answer: notes (reply nil) and
// questions.
type serve func(frame *value.Dict) (reply *value.Dict)

// errDied is a helper that ended, or said what is none of its words.
type errDied struct{ why string }

func (e *errDied) Error() string { return e.why }

// call sends a frame and returns the answer. When ctx ends first, or the helper
// fails, the process is of no further use.
func (p *process) call(ctx context.Context, frame *value.Dict, on serve) (any, error) {
	stop := context.AfterFunc(ctx, func() {
		p.signal(syscall.SIGKILL)
		if p.parent != nil {
			_ = p.raw.Close() // a process that the plugin forked may hold the other end
		}
	})
	defer stop()
	v, err := p.exchange(frame, on)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return v, err
}

func (p *process) exchange(frame *value.Dict, on serve) (any, error) {
	p.last = nil
	p.calls++
	defer func() { p.calls-- }()
	if err := p.send(frame); err != nil {
		return nil, err
	}
	for {
		got, err := p.receive()
		if err != nil {
			return nil, err
		}
		if got.Has("note") || got.Has("ask") {
			reply := p.aboutRun(got)
			if reply == nil && on != nil {
				reply = on(got)
			}
			if got.Has("ask") {
				if reply == nil {
					reply = refusal("requests are not supported here")
				}
				if err := p.reply(reply); err != nil {
					return nil, err
				}
			}
			continue
		}
		p.last = got
		return answer(got, p.codec(frame))
	}
}

// reply answers a question; one whose answer cannot be sent gets a refusal, for
// the helper waits.
func (p *process) reply(frame *value.Dict) error {
	err := p.send(frame)
	if err == nil || errors.As(err, new(*errDied)) {
		return err
	}
	return p.send(refusal(err.Error()))
}

func (p *process) send(frame *value.Dict) error {
	frame, err := p.sendKept(frame)
	if err != nil {
		return err
	}
	list, sent := p.unsentSecrets()
	if len(list) > 0 {
		frame = frame.Clone()
		frame.Set(secretsKey, value.ListOf(list...))
	}
	b, err := pyjson.Append(make([]byte, 4, 512), frame)
	if err != nil {
		return err
	}
	if err := p.write(b); err != nil {
		return err
	}
	p.secretsSent = sent
	return nil
}

// write sends a frame. It fills in the first 4 bytes, which are for the length.
func (p *process) write(b []byte) error {
	if len(b)-4 > p.limit {
		return errors.New("the input of a Python plugin exceeds 64 MiB")
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-4)) //nolint:gosec // bounded above
	if _, err := p.to.Write(b); err != nil {
		return p.died(err)
	}
	return nil
}

func (p *process) receive() (*value.Dict, error) {
	d, err := p.next()
	if err != nil && !errors.As(err, new(*errDied)) {
		return nil, p.died(err)
	}
	return d, err
}

// next reads a frame.
func (p *process) next() (*value.Dict, error) {
	var head [4]byte
	if _, err := io.ReadFull(p.from, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n > maxFrame {
		return nil, &errDied{"the Python plugin helper sent a frame larger than 64 MiB"}
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(p.from, b); err != nil {
		return nil, err
	}
	v, err := pyjson.Decode(b)
	if err != nil {
		return nil, &errDied{"the Python plugin helper sent invalid JSON: " + err.Error()}
	}
	d, ok := v.(*value.Dict)
	if !ok {
		return nil, &errDied{"the Python plugin helper sent a value that is not an object"}
	}
	if d.Has("stand_in") && !p.standIn.Swap(true) {
		return p.next()
	}
	p.takeSecrets(d)
	return d, nil
}

// died says what is known of a helper that went away.
func (p *process) died(err error) error {
	p.signal(syscall.SIGKILL)
	why := "the Python plugin helper exited"
	if p.parent != nil {
		return &errDied{fmt.Sprintf("%s: %s", why, err)}
	}
	_ = p.cmd.Wait() // what it wrote is complete then
	if p.cmd.ProcessState != nil && !p.cmd.ProcessState.Exited() {
		why += " (" + p.cmd.ProcessState.String() + ")"
	}
	if text := lastErrorLine(p.errs); text != "" {
		return &errDied{why + ": " + text}
	}
	return &errDied{fmt.Sprintf("%s: %s", why, err)}
}

func refusal(text string) *value.Dict {
	d := value.NewDict(1)
	d.Set("error", text)
	return d
}

// maxTail is how much is kept of the end of a helper's standard error.
const maxTail = 8 << 10

// lastErrorLine returns the last line that is not blank.
func lastErrorLine(stderr *capped.Tail) string {
	text := strings.TrimSpace(stderr.String())
	return text[strings.LastIndexByte(text, '\n')+1:]
}
