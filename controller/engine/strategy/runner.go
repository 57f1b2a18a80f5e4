package strategy

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"volant/controller/engine/health"
	"volant/controller/engine/resume"
	"volant/controller/engine/task"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/atomicfile"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// Codes of a run. They are the exit codes of the command line; failedBreak
// never leaves the executor.
const (
	CodeOK          = 0
	CodeFailed      = 2
	CodeUnreachable = 4
	failedBreak     = 8
)

// Runner runs the plays of one command.
type Runner struct {
	opt         Options
	stats       *events.Stats
	failed      map[string]bool // of the play before, carried over
	unreachable map[string]bool
	offline     map[string]bool // those of unreachable that fail nothing: see events.Counts
	aborted     map[string]bool // failed for the rest of the run
	broken      bool            // failures have ended a play for all its hosts
	completion  completion
	startDone   bool
	refreshed   bool // refresh_inventory has run in this play
	tasks       *task.Runner
	resume      *resume.Run
	named       taskNames
	checkMode   compile.CheckMode
	playNames   map[string]int // see beginPlay
	playKey     string
	selection   selection
	care        *care           // nil without Options.Health
	division    *division       // nil unless the current play runs in turns
	only        map[string]bool // unless nil, plays have no other hosts

	// These are for spansRuns.
	tasksChangedInventory atomic.Bool
	playSpansRuns         bool
}

// selection is the latest result of patternHosts, which each batch of a play needs.
type selection struct {
	play             *playbook.Values
	inventoryVersion uint64
	hosts            []string
}

// New returns a Runner.
func New(opt Options) *Runner {
	r := &Runner{
		opt: opt, stats: events.NewStats(), failed: map[string]bool{}, unreachable: map[string]bool{}, aborted: map[string]bool{}, named: taskNames{},
		playNames: map[string]int{}, offline: map[string]bool{}, completion: completion{},
		checkMode: task.CheckModeOf(opt.Shared), tasks: task.NewRunner(opt.Shared), resume: resume.New(opt.Resume, opt.Bus, opt.Behavior),
	}
	if opt.Health != nil {
		r.care = newCare(r)
	}
	return r
}

// Stats are the numbers so far.
func (r *Runner) Stats() *events.Stats { return r.stats }

// Completed reports whether a host has run to the end of the playbooks without failing.
func (r *Runner) Completed(host string) bool {
	return !r.stats.Aborted && !r.broken && !r.failed[host] && !r.unreachable[host] && !r.aborted[host]
}

// Run runs playbooks one after the other, and stops after one that fails. code is the
// exit code of the command, unless err is set.
func (r *Runner) Run(ctx context.Context, load func(i int) (*playbook.Playbook, error), n int) (code int, err error) {
	defer r.care.reportDrained()
	defer r.resume.Start()()
	defer r.countUnfinished()
	defer func() { code, _ = r.confirmLogins(ctx, code) }() // after an error or an interruption
	defer r.recordLedger()()
	for i := range n {
		book, err := load(i)
		if err != nil {
			r.skipPlaybooks(i)
			return 0, err
		}
		if code, err = r.playbook(ctx, book, i == n-1); err != nil {
			r.skipPlaybooks(i + 1)
			return code, err
		}
		if code != CodeOK {
			if i < n-1 {
				r.skipPlaybooks(i + 1)
				r.stats.Aborted = true
				r.tasks.Collector().Stop()
			}
			break
		}
	}
	if code == CodeOK && len(r.offline) > 0 && len(r.offline) == len(r.stats.Hosts()) {
		code = CodeUnreachable
	}
	if r.opt.StartAt != "" && !r.startDone {
		r.tasks.Report().Error(fmt.Errorf("No matching task \"%s\" found. Note: --start-at-task can only follow static includes.", r.opt.StartAt)) //nolint:staticcheck // shown to users
	}
	return code, nil
}

func (r *Runner) playbook(ctx context.Context, book *playbook.Playbook, last bool) (code int, err error) {
	r.opt.Bus.Event(events.PlaybookStart{Path: book.Path})
	if r.opt.Excerpt == "" { // not of an ad hoc task
		r.tasks.Report().Verbose(2, fmt.Sprintf("%d plays in %s", len(book.Plays), book.Path))
	}
	for i, p := range book.Plays {
		var stop bool
		if stop, code, err = r.play(ctx, p, code); err != nil {
			r.skipPlays(book.Plays[i+1:])
			return code, err
		}
		if stop {
			r.skipPlays(book.Plays[i+1:])
			if i < len(book.Plays)-1 {
				r.stats.Aborted = true
				r.tasks.Collector().Stop()
			}
			break
		}
	}
	code, _ = r.confirmLogins(ctx, code)
	if r.care != nil && (last || code != CodeOK) {
		if code, err = r.care.verifyRest(ctx, code); err != nil {
			return code, err
		}
	}
	code = r.settleLedger(code, last)
	r.resume.PlaybookEnded()
	r.retryFile(book)
	r.opt.Bus.Event(events.StatsReady{Stats: r.stats})
	return code, nil
}

// play runs one play, in the batches that `serial` asks for. stop is true if no further
// play may run. last is the exit code of the play before, which a play without hosts
// keeps.
func (r *Runner) play(ctx context.Context, p *playbook.Play, last int) (stop bool, code int, err error) {
	selected := false
	defer func() {
		if !selected {
			r.skipPlays([]*playbook.Play{p})
		}
	}()
	before := r.resume.PlayBefore()
	prompted, err := r.answers(ctx, p, before)
	if err != nil {
		return true, 0, err
	}
	p.Vars.Update(prompted)
	if _, err := r.opt.Store.Play(p, "", nil).For(ctx, "", nil, nil); err != nil {
		return true, 0, err
	}
	v, err := r.opt.Loader.Finish(p)
	if err != nil {
		return true, 0, err
	}
	r.beginPlay(v.Name)
	r.refreshed = false
	hosts, err := r.selectHosts(v)
	if err != nil {
		return true, 0, err
	}
	r.playSpansRuns = r.spansRuns(v, hosts)
	r.reveal(hosts)
	if r.opt.AutomaticLimit {
		if err := r.noteLeftOut(p, v, hosts); err != nil {
			return true, 0, err
		}
	}
	if hosts, err = r.resume.BeginPlay(before, hosts, prompted); err != nil {
		return true, 0, err
	}
	selected = true
	r.completion.set(hosts, false)
	batches, err := batchesOf(hosts, v.Serial)
	if err != nil {
		return true, 0, err
	}
	if r.opt.Batches != nil {
		batches = r.opt.Batches
	}
	runBatch := r.batch
	if r.care != nil && p.Keywords.Value(playbook.CheckMode) != true {
		runBatch, batches = r.care.batch, health.DrainedFirst(batches, r.care.already)
	}
	if len(batches) == 0 {
		code = last
		r.opt.Bus.Event(events.PlayStart{Play: &events.Play{Name: v.Name, Pattern: strings.Join(v.Hosts, ","), Strategy: r.strategy(v), Check: r.playCheck(p), Source: p}})
		r.opt.Bus.Event(events.NoHostsMatched{})
	}
	wasFailed, wasUnreachable := len(r.failed), len(r.unreachable)
	total := 0
	if len(batches) > 1 {
		total = len(hosts)
	}
	for i := 0; i < len(batches); i++ {
		var ended bool
		hosts := batches[i]
		code, ended, err = runBatch(ctx, p, v, hosts, total)
		if err != nil {
			return true, code, err
		}
		if r.care != nil && r.care.halted {
			r.stats.Aborted = r.stats.Aborted || i < len(batches)-1
			return true, r.codeAfter(CodeFailed), nil
		}
		if len(v.Serial) > 0 || (r.opt.Batches != nil && r.opt.Lockout.On()) {
			confirmed, lockedOut := r.confirmLogins(ctx, code)
			if lockedOut {
				r.stats.Aborted = i < len(batches)-1
				return true, confirmed, nil
			}
			code = cmp.Or(code, confirmed)
		}
		if ended {
			r.completion.set(slices.Concat(batches[i+1:]...), true)
			break
		}
		if code&failedBreak != 0 {
			code, stop, r.broken = CodeFailed, true, true
			r.tasks.Collector().Stop(hosts...)
		}
		if len(r.offline) > 0 && !slices.ContainsFunc(hosts, func(host string) bool { return !r.offline[host] }) {
			// The batch has tried nothing, so the next one is no larger.
			if size := len(hosts); i+1 < len(batches) && size < len(batches[i+1]) {
				batches = slices.Replace(batches, i+1, i+2, batches[i+1][:size], batches[i+1][size:])
			}
		} else if r.opt.Batches == nil && len(r.failed)+len(r.unreachable)-wasFailed-wasUnreachable == len(hosts) {
			stop, r.stats.Aborted = true, i < len(batches)-1
			for _, rest := range batches[i:] {
				r.tasks.Collector().Stop(rest...)
			}
			break
		}
		wasFailed, wasUnreachable = len(r.failed), len(r.unreachable)
	}
	return stop, code, nil
}

// playCheck is the play's check mode as far as it is known unrendered.
func (r *Runner) playCheck(p *playbook.Play) bool {
	if v, ok := p.Keywords.Get(playbook.CheckMode); ok {
		return value.Truth(v)
	}
	return r.opt.Check
}

func (r *Runner) strategy(v *playbook.Values) string {
	name := cmp.Or(v.Strategy, r.opt.Config.String("DEFAULT_STRATEGY"), "linear")
	if r.opt.StrategyBase != nil {
		if base := r.opt.StrategyBase(name); base != "" {
			r.tasks.Report().Deprecated(usererr.Deprecation{Error: usererr.Error{Msg: "Use of strategy plugins not included in ansible.builtin is deprecated."}})
			name = base
		}
	}
	return compile.Strategy(name)
}

// patternHosts are the names of the play's hosts in the order of its pattern, which the
// variables about them have. The caller must not change them.
func (r *Runner) patternHosts(v *playbook.Values) (out []string, err error) {
	version := r.opt.Store.InventoryVersion()
	if r.selection.play == v && r.selection.inventoryVersion == version {
		return r.selection.hosts, nil
	}
	r.opt.Store.Inventory(func(inv *inventory.Inventory) {
		var found []*inventory.Host
		found, err = inv.SelectForPlay(v.Hosts...)
		for _, h := range found {
			if r.only == nil || r.only[h.Name] {
				out = append(out, h.Name)
			}
		}
	})
	if err == nil {
		r.selection = selection{play: v, inventoryVersion: version, hosts: out}
	}
	return out, err
}

// selectHosts are the names of the play's hosts in the play's order.
func (r *Runner) selectHosts(v *playbook.Values) ([]string, error) {
	out, err := r.patternHosts(v)
	if err != nil {
		return nil, err
	}
	out = slices.Clone(out)
	return out, r.order(out, v.Order)
}

// order sorts hosts as the keyword order of a play says.
func (r *Runner) order(out []string, by string) error {
	switch by {
	case "", "inventory":
	case "sorted":
		slices.Sort(out)
	case "reverse_sorted":
		slices.Sort(out)
		slices.Reverse(out)
	case "reverse_inventory":
		slices.Reverse(out)
	case "shuffle":
		if hook := r.tasks.Plan(); hook != nil {
			hook.Shuffle(out)
		} else {
			shuffle(out)
		}
	default:
		return usererr.New(usererr.Options, value.Pos{}, "Invalid 'order' specified for inventory hosts: %s", by)
	}
	return nil
}

// batchesOf cuts hosts by the play's serial: numbers and percentages, the last
// of which goes on until every host is in a batch.
func batchesOf(hosts []string, serial []any) ([][]string, error) {
	if len(serial) == 0 {
		serial = []any{int64(-1)}
	}
	var out [][]string
	for i, rest := 0, hosts; len(rest) > 0; {
		n, err := batchSize(serial[i], len(hosts))
		if err != nil {
			return nil, err
		}
		if n <= 0 {
			return append(out, rest), nil
		}
		n = min(n, len(rest))
		out = append(out, rest[:n])
		rest = rest[n:]
		if i < len(serial)-1 {
			i++
		}
	}
	return out, nil
}

func batchSize(v any, total int) (int, error) {
	switch v := v.(type) {
	case int64:
		return int(v), nil
	case bool:
		if v {
			return 1, nil
		}
		return 0, nil
	}
	s := strings.TrimSpace(value.Str(v))
	if p, ok := strings.CutSuffix(s, "%"); ok {
		n, err := strconv.Atoi(strings.TrimSpace(p))
		if err != nil {
			return 0, &Unexpected{fmt.Errorf("invalid literal for int() with base 10: %s", value.Repr(p))}
		}
		return max(1, n*total/100), nil
	}
	n, err := strconv.Atoi(s)
	if err != nil {
		return 0, &Unexpected{fmt.Errorf("invalid literal for int() with base 10: %s", value.Repr(s))}
	}
	return n, nil
}

// batch runs a play on some of its hosts, with the strategy of the play. ended is true
// if a `meta` task ended the play.
func (r *Runner) batch(ctx context.Context, p *playbook.Play, v *playbook.Values, hosts []string, total int) (code int, ended bool, err error) {
	if r.refreshed {
		selected, err := r.patternHosts(v)
		if err != nil {
			return 0, false, err
		}
		hosts = among(hosts, selected)
	}
	strategy := r.strategy(v)
	r.opt.Bus.Event(events.PlayStart{Play: &events.Play{Name: v.Name, Pattern: strings.Join(v.Hosts, ","), Strategy: strategy, Check: r.playCheck(p), Source: p, Hosts: hosts, Total: total}})
	compiling := stopwatch.Begin(ctx, stopwatch.Compile, "")
	b, err := r.newBatch(p, v, hosts)
	compiling.End()
	if err != nil {
		return 0, false, err
	}
	b.strategy = strategy
	var run func(context.Context) (int, error)
	switch strings.TrimPrefix(strings.TrimPrefix(strategy, "ansible.builtin."), "ansible.legacy.") {
	case "linear", "debug":
		run = b.linear
	case "free":
		run = b.free
	case "host_pinned":
		b.pinned = true
		run = b.free
	default:
		return 0, false, usererr.New(usererr.Generic, p.Pos, "Invalid play strategy specified: %s", strategy)
	}
	for name := range r.failed {
		if h := b.byName[name]; h != nil {
			b.markFailed(h)
		} else {
			b.removed[name]++
			b.carried = append(b.carried, name)
		}
	}
	for name := range r.unreachable {
		b.removed[name]++
	}
	clear(r.failed)
	defer b.updateLogins(ctx)
	if r.opt.Disconnect != nil {
		// A device's connection keeps the network OS and the password with which it was opened, and
		// the next play may have others.
		defer r.opt.Disconnect(context.WithoutCancel(ctx), "")
	}
	if code, err = b.run(ctx, run); err != nil {
		return code, false, err
	}
	for _, h := range b.members {
		if h.cursor.Failed() {
			r.failed[h.name] = true
		}
	}
	for _, name := range b.carried {
		r.failed[name] = true
	}
	r.completion.batchEnded(b, code)
	return code, b.endPlay, nil
}

func writeRetry(path string, names []string) error {
	return atomicfile.Write(path, []byte(strings.Join(names, "\n")+"\n"), atomicfile.Options{Mode: 0o666})
}

// retryFile writes the hosts to run again where the configuration asks for it.
func (r *Runner) retryFile(book *playbook.Playbook) {
	if !r.opt.Config.Bool("RETRY_FILES_ENABLED") {
		return
	}
	seen := map[string]bool{}
	for h := range r.failed {
		seen[h] = true
	}
	for h := range r.unreachable {
		seen[h] = true
	}
	if len(seen) == 0 {
		return
	}
	var names []string
	for h := range seen {
		names = append(names, h)
	}
	slices.Sort(names)
	dir := r.opt.Config.String("RETRY_FILES_SAVE_PATH")
	if dir == "" {
		dir = book.Dir
	}
	base := filepath.Base(book.Path)
	base = strings.TrimSuffix(base, filepath.Ext(base))
	path := filepath.Join(dir, base+".retry")
	err := os.MkdirAll(dir, 0o755)
	if err == nil {
		err = writeRetry(path, names)
	}
	if err != nil {
		r.tasks.Report().Note("Could not create retry file '%s'.\n\t%s", path, err)
		return
	}
	r.tasks.Report().Print(fmt.Sprintf("\tto retry, use: --limit @%s\n", path))
}

func (r *Runner) newBatch(p *playbook.Play, v *playbook.Values, hosts []string) (*batch, error) {
	begin := time.Now()
	plan, err := r.compile(p)
	if err != nil {
		return nil, err
	}
	r.opt.Bus.Event(events.Phase{Name: "compile", Took: time.Since(begin)})
	var last *compile.Step
	for step := range plan.Steps() {
		r.opt.Changes.Expect(step.Task.Resolved)
		last = step
	}
	b := &batch{
		runner: r, play: plan.Play, values: v, plan: plan, byName: map[string]*host{}, removed: map[string]int{},
		notified: map[*playbook.Task]map[string]bool{}, allHandlerNames: map[*playbook.Task]*handlerNames{},
		startedRoles: map[*playbook.Role]map[string]bool{}, completedRoles: map[*playbook.Role]map[string]bool{},
		msgs: make(chan message, 256+2*len(hosts)), stepwise: r.opt.Step, lastFlush: last, ledgerSteps: map[*compile.Step]*ledgerStep{},
	}
	r.named.nextBatch()
	r.opt.Store.Renew()
	b.vars = r.opt.Store.Play(plan.Play, v.Name, nil)
	if b.all, err = r.patternHosts(v); err != nil {
		return nil, err
	}
	for _, name := range hosts {
		h := &host{name: name, place: len(b.hosts), cursor: plan.NewCursor(name)}
		b.hosts = append(b.hosts, h)
		b.byName[name] = h
	}
	b.members = b.hosts
	if r.refreshed {
		if err := b.reselectHosts(); err != nil {
			return nil, err
		}
	}
	if r.opt.StartAt != "" && !r.startDone {
		for _, h := range b.hosts {
			if r.startDone, err = h.cursor.StartAt(r.opt.StartAt); err != nil {
				return nil, err
			}
		}
	}
	return b, nil
}
