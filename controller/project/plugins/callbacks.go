package plugins

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// CallbackOptions say which callback plugins in Python a run has.
type CallbackOptions struct {
	Args      []string // of ansible-core's command, with its name in front
	AdHoc     bool
	Stdout    string   // the callback for standard output; "" when it is not in Python
	Enabled   []string // names of further ones
	Others    bool     // further ones are wanted at all
	Only      []string // unless empty, the files of the only callbacks that are called
	Verbosity int
	Look      bool // whether the callbacks load: none is made or called
	Display   *events.Display
	// Out and Err are standard output and error.
	Out, Err io.Writer
	// Inventory calls f with the hosts and groups, which do not change meanwhile.
	Inventory func(f func(*inventory.Inventory))
	// Prints has the screen wait longer for the callbacks, which write to it, too.
	Prints bool
	// SetsVariables has playbooks and plays wait for the callbacks, which may set variables.
	// With SetsVariablesLater, tasks wait, too. Both end when Interrupted is closed.
	SetsVariables, SetsVariablesLater bool
	Setters                           []string // the files of those callbacks
	Interrupted                       <-chan struct{}
	// MayExit and MayExitLater have the run wait likewise for callbacks that may call sys.exit.
	MayExit, MayExitLater bool
	// Stop, unless nil, is called before a playbook, play or task once a callback has done so.
	Stop func()
	// SetVariables gives effect to those variables. play is the one about to start, or nil.
	SetVariables func(play *playbook.Play, changes []VariableChange)
}

// Callbacks are the callback plugins in Python of a run, in a process of their own. They
// are notified of the events in order, and hosts do not wait for them.
type Callbacks struct {
	h    *Helper
	opt  CallbackOptions
	p    *process
	feed *feed
	end  sync.WaitGroup

	ready   chan struct{}
	methods map[string]bool // that a callback has; set before ready is closed
	modules []string        // their own, which they have imported; likewise
	failed  error           // why they ended; likewise, and set before over is closed
	over    chan struct{}

	exit atomic.Pointer[int] // the status that a callback gave to sys.exit

	outline   outline
	described map[any]bool // the plays, blocks and tasks whose descriptions were sent
	roles     int          // of the current play, as far as they were sent

	syncs   int64            // sync frames that were sent
	synced  atomic.Int64     // and answered
	news    chan struct{}    // of an answer
	mu      sync.Mutex       // guards changes
	changes []VariableChange // that have not taken effect yet
}

var _ events.Callback = (*Callbacks)(nil)

// CallbackDirs are the project's directories of callbacks.
func (h *Helper) CallbackDirs() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var out []string
	for _, d := range h.dirs {
		out = append(out, d+"/callback_plugins")
	}
	return append(out, h.opt.Configured["callback"]...)
}

// Callbacks starts callback plugins. The caller calls Close.
func (h *Helper) Callbacks(opt CallbackOptions) (*Callbacks, error) {
	p, err := h.callbackProcess(opt)
	if err != nil {
		return nil, err
	}
	c := &Callbacks{h: h, opt: opt, p: p, feed: newFeed(opt.Prints || h.opt.NoFastPaths), ready: make(chan struct{}), over: make(chan struct{}), news: make(chan struct{}, 1)}
	c.described = map[any]bool{}
	if h.opt.NoFastPaths {
		c.opt.SetsVariables, c.opt.SetsVariablesLater = true, true
	}
	h.mu.Lock()
	dirs := slices.Clone(h.dirs)
	h.mu.Unlock()
	var sources []string
	opt.Inventory(func(inv *inventory.Inventory) { sources = inv.Sources })
	hello := value.DictOf("fast", !h.opt.NoFastPaths, "collections", value.Strings(h.opt.Collections...), "activated", value.Strings(h.opt.Activated...),
		"dirs", value.Strings(dirs...), "args", value.Strings(opt.Args...),
		"adhoc", opt.AdHoc, "stdout", opt.Stdout, "enabled", value.Strings(opt.Enabled...), "others", opt.Others, "tree", false, "look", opt.Look, "only", value.Strings(opt.Only...),
		"verbosity", int64(opt.Verbosity), "sources", value.Strings(sources...))
	if err := p.send(hello); err != nil {
		p.end()
		return nil, err
	}
	if opt.Stdout != "" {
		opt.Display.Through(c.relay)
	} else {
		opt.Display.Through(func(_ events.Line, write func()) { c.feed.hold(write) })
	}
	h.callbacks.Store(c)
	c.end.Add(3)
	go c.listen()     // ends with the process
	go c.sendFrames() // ends when the feed does, with the process
	go func() {       // likewise
		defer c.end.Done()
		c.feed.show()
	}()
	return c, nil
}

// measure begins a span in which the run waits for the callbacks. They share a process, and so one name.
func (c *Callbacks) measure() stopwatch.Span {
	if c.h.opt.Watch == nil {
		return stopwatch.Span{}
	}
	return c.h.opt.Watch.Begin(stopwatch.PythonCallback, strings.TrimSpace(c.opt.Stdout+" "+strings.Join(c.opt.Enabled, " ")))
}

// Ready waits until the callbacks are loaded, and returns why they are not.
func (c *Callbacks) Ready(ctx context.Context) error {
	defer c.measure().End()
	select {
	case <-c.ready:
		return nil
	case <-c.over:
		return c.failed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Exited returns the status with which a callback has called sys.exit, if one has.
func (c *Callbacks) Exited() (status int, ok bool) {
	if p := c.exit.Load(); p != nil {
		return *p, true
	}
	return 0, false
}

// Settle waits until the pending output is written. The feed limits that time.
func (c *Callbacks) Settle() { c.feed.settle() }

// closeWithin is how long callbacks may take to finish after the run was interrupted.
const closeWithin = 5 * time.Second

// Close waits until the callbacks are done, and ends them.
func (c *Callbacks) Close(ctx context.Context) {
	defer c.measure().End()
	c.feed.add([]byte(`{"op": "end"}`), nil)
	waited := c.feed.close()
	interrupted := ctx.Done()
	for ended := false; !ended; {
		select {
		case <-c.over:
			ended = true
		case <-interrupted:
			interrupted = nil
			c.p.signal(syscall.SIGTERM) // some note that the run was interrupted
			kill := time.AfterFunc(closeWithin, func() { c.p.signal(syscall.SIGKILL) })
			defer kill.Stop()
		}
	}
	c.end.Wait()
	c.opt.Display.Through(nil)
	if waited >= time.Second {
		c.opt.Display.Note("Slow callback plugins delayed the run by %s.", waited.Round(time.Second/10))
	}
}

// sendFrames sends the queued frames to the process.
func (c *Callbacks) sendFrames() {
	defer c.end.Done()
	defer c.p.to.Close() //nolint:errcheck // a pipe
	var head [4]byte
	for {
		data := c.feed.next()
		if data == nil {
			return
		}
		binary.BigEndian.PutUint32(head[:], uint32(len(data))) //nolint:gosec // bounded where it is made
		if _, err := c.p.to.Write(append(head[:], data...)); err != nil {
			return // listen says why
		}
	}
}

// listen reads from the process until it exits.
func (c *Callbacks) listen() {
	defer c.end.Done()
	interrupted, err := c.readFrames()
	code := c.p.cmd.Wait()
	_ = c.p.raw.Close()
	_ = c.p.control.Close()
	if err == nil && !interrupted && !c.ended() {
		err = fmt.Errorf("the callback plugin process exited: %w", errors.Join(code, errOver))
	}
	if err != nil && (c.loaded() || c.opt.Stdout == "") { // else the run does not begin
		c.feed.lost()
		c.opt.Display.Warning(&usererr.Error{Msg: "Python callback plugins are disabled for the rest of the run.", Cause: err})
	}
	c.failed = err
	c.feed.lost()
	close(c.over)
}

var errOver = errors.New("unexpected exit")

func (c *Callbacks) loaded() bool {
	select {
	case <-c.ready:
		return true
	default:
		return false
	}
}

func (c *Callbacks) ended() bool {
	c.feed.mu.Lock()
	defer c.feed.mu.Unlock()
	return c.feed.closed
}

// readFrames handles frames until there are no more. It returns the error that the process reported.
func (c *Callbacks) readFrames() (interrupted bool, failed error) {
	for {
		frame, err := c.p.next()
		if err != nil {
			return interrupted, failed
		}
		switch {
		case frame.Has("interrupted"):
			interrupted = true
		case frame.Has("exit"):
			status, _ := value.ToInt(frame.Lookup("exit"))
			c.exit.Store(new(int(status)))
			interrupted = true
		case frame.Has("synced"):
			c.handleSync(frame)
		case frame.Has("done"):
			n, _ := value.ToInt(frame.Lookup("done"))
			c.feed.finished(int(n))
		case frame.Has("print"):
			text, _ := frame.Str("print")
			to, _ := frame.Str("to")
			after, _ := value.ToInt(frame.Lookup("after"))
			c.feed.insert(int(after), func() { c.opt.Display.Written(text, to == "stderr") })
		case frame.Has("ask"):
			data, err := pyjson.Encode(c.answer(frame))
			if err != nil {
				data, _ = pyjson.Encode(refusal(err.Error()))
			}
			c.feed.answer(data)
		case frame.Has("methods"):
			c.methods, c.modules = map[string]bool{}, texts(frame.Lookup("modules"))
			for _, m := range texts(frame.Lookup("methods")) {
				c.methods[m] = true
			}
			c.opt.Display.Verbose(4, "Callbacks in Python: "+strings.Join(texts(frame.Lookup("plugins")), ", "))
			close(c.ready)
		case frame.Has("failed"):
			list, _ := frame.Lookup("failed").(*value.List)
			failed = exceptions(items(list))
		}
	}
}

// answer answers a callback's request.
func (c *Callbacks) answer(frame *value.Dict) *value.Dict {
	if reply := c.h.aboutRun(frame); reply != nil {
		return reply
	}
	if frame.Lookup("ask") == "describe" {
		thing, err := c.outline.thing(frame)
		if err != nil {
			return refusal(err.Error())
		}
		d, _ := c.outline.describe(thing)
		return value.DictOf("value", d)
	}
	if what, _ := frame.Str("ask"); what != "inventory" {
		return c.h.sources()(frame)
	}
	var all *value.Dict
	var err error
	c.opt.Inventory(func(inv *inventory.Inventory) {
		all, err = everything(inventory.From{Hosts: inv.Hosts(), Groups: inv.Groups()})
	})
	if err != nil {
		return refusal(err.Error())
	}
	return value.DictOf("value", all)
}

// relay passes output to the stdout callback.
func (c *Callbacks) relay(l events.Line, write func()) {
	data, err := pyjson.Encode(value.DictOf("op", "show", "text", l.Text, "color", l.Event, "stderr", l.Stderr, "piece", l.Piece, "level", int64(l.Verbosity)))
	if err != nil {
		write()
		return
	}
	c.feed.add(data, write)
}

// Follow returns the name that a plugin has after all redirects, or the error of its tombstone.
func (h *Helper) Follow(kind, name string) (string, error) {
	if h.opt.Follow == nil {
		return name, nil
	}
	return h.opt.Follow(kind, name)
}

// Routed returns the name to which ansible-core's routing redirects a plugin name without a
// collection.
func (h *Helper) Routed(kind, name string) string {
	if h.opt.Routed == nil {
		return ""
	}
	return h.opt.Routed(kind, name)
}

// CollectionDir is where a collection (namespace.name) is installed, or "" if it is not.
func (h *Helper) CollectionDir(name string) string {
	if h.opt.CollectionDir == nil {
		return ""
	}
	return h.opt.CollectionDir(name)
}
