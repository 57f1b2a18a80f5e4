package compare

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"volant/actions"
	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// maxSteps limits the tasks that an outline loads, because includes can multiply them.
const maxSteps = 200_000

// Outline has the tasks of the playbooks, and where a run of Volant has not reached them.
type Outline struct {
	tasks  []*outlineTask // in the order of the playbooks
	byPath map[string]*outlineTask
	hosts  hostSet // of all plays, even those without a result
}

// outlineTask is a task of a file, with all its uses.
type outlineTask struct {
	record // only its name and position
	// missed has the hosts that did not reach the task, by reason. A play may have no hosts.
	missed map[missReason]hostSet
	// leftOut is the reason why options exclude a use of the task, or noMiss.
	leftOut missReason
	// selected says that the task has a use that options do not exclude.
	selected bool
	// maySet are the variables that it may set, and includes the places of the includes around it.
	maySet, includes []string
	// testsResult says that it has a condition on its result, which can make it fail.
	testsResult bool
	// notifies says that a use of it has the keyword notify.
	notifies bool
}

// Outline lists the tasks of the playbooks after the run, whose records are in run. l and opt are
// those of the run. startAt says that it had --start-at-task.
func (t *Trace) Outline(run *Run, l *playbook.Loader, playbooks []string, opt compile.Options, startAt bool) *Outline {
	t.mu.Lock()
	defer t.mu.Unlock()
	o := &outliner{
		Outline: &Outline{byPath: map[string]*outlineTask{}, hosts: hostSet{}},
		trace:   t, run: run, loader: l.Quiet(), options: opt, beforeStart: startAt && t.started,
	}
	for i, name := range playbooks {
		book, err := o.loader.Load(name)
		if err != nil {
			o.task(value.Pos{File: name}, "playbook", "").miss(missUnloaded, nil)
			continue
		}
		o.ended = i < t.ended
		for j, play := range book.Plays {
			o.play = &playTrace{}
			if i < len(t.books) && j < len(t.books[i]) {
				o.play = t.books[i][j]
			}
			for _, host := range o.play.hosts {
				o.hosts[host] = true
			}
			o.walkPlay(play)
		}
	}
	return o.Outline
}

// outliner walks the plays again, with all their tasks, and looks each one up in the trace.
type outliner struct {
	*Outline
	trace       *Trace
	run         *Run
	loader      *playbook.Loader
	options     compile.Options
	beforeStart bool // the task of --start-at-task is still ahead
	steps       int

	ended    bool // the run has completed the current playbook
	play     *playTrace
	plan     *compile.Plan
	includes []enclosingInclude // outermost first
	// excludedHandlers are those of roles whose include is left out, with the reason.
	excludedHandlers map[*playbook.Task]missReason
}

// enclosingInclude is an include whose tasks are being walked.
type enclosingInclude struct {
	written, file, target string
}

// scope says which hosts come to a list of tasks.
type scope struct {
	hosts   []string
	absent  map[missReason][]string // the play's other hosts, by reason
	leftOut missReason              // why options exclude the list, or noMiss
}

// restrict returns the scope with only the hosts in keep. why gives the reason for each other one.
func (s scope) restrict(keep hostSet, why func(host string) missReason) scope {
	out := scope{absent: map[missReason][]string{}, leftOut: s.leftOut}
	for reason, hosts := range s.absent {
		out.absent[reason] = slices.Clip(hosts)
	}
	for _, host := range s.hosts {
		if keep[host] {
			out.hosts = append(out.hosts, host)
		} else if reason := why(host); reason != noMiss {
			out.absent[reason] = append(out.absent[reason], host)
		}
	}
	return out
}

// checkModeHosts matches the patterns of a play that may select other hosts in a real run.
var checkModeHosts = lazyregexp.New(`\b(ansible_check_mode|hostvars)\b`)

func (o *outliner) walkPlay(play *playbook.Play) {
	var err error
	if o.plan, err = compile.Compile(o.loader, play, compile.Options{Tags: []string{"all", "never"}}); err != nil {
		o.task(play.Pos, "play", "").miss(missUnloaded, nil)
		return
	}
	s := scope{hosts: o.play.hosts, absent: map[missReason][]string{}}
	switch {
	case o.play.source == nil:
		s.absent[missEnded] = nil
	case len(s.hosts) == 0 && checkModeHosts.MatchString(value.Repr(playbook.Plain(play.Keywords.Value(playbook.Hosts)))):
		s.absent[missPlay] = nil
	case len(s.hosts) == 0:
		s.absent[missNoHosts] = nil
	case len(s.hosts) < o.play.total:
		s.absent[missBatches] = nil
	}
	o.excludedHandlers = map[*playbook.Task]missReason{}
	steps := slices.Collect(o.plan.Steps())
	o.walk(steps, s)
	if len(steps) > 0 { // a play ends with a flush of its handlers
		o.walk(o.plan.Flush(steps[len(steps)-1], nil).Steps, s)
	}
}

func (o *outliner) walk(steps []*compile.Step, s scope) {
	for _, step := range steps {
		if isWritten(step.Task) {
			o.steps++
			o.visit(step, s)
		}
	}
}

func (o *outliner) visit(step *compile.Step, s scope) {
	t, use := step.Task, useOf(step.Task)
	task := o.task(t.Pos, t.Title(t.RawName(), true), actions.Short(t.ActionName()))
	task.noteVariables(t)
	task.testsResult = testsResult(step.Keywords)
	task.notifies = task.notifies || len(step.Keywords.List(playbook.Notify)) > 0
	o.beforeStart = o.beforeStart && use != o.play.first
	switch {
	case s.leftOut != noMiss:
	case !t.Handler && !o.options.Selects(step):
		s.leftOut = missTags
	case o.beforeStart:
		s.leftOut = missStart
	default:
		s.leftOut = o.excludedHandlers[t]
	}
	reached := hostSet{}
	for _, host := range s.hosts {
		started := o.play.reached[use][host] || t.Meta() != "" // meta tasks have no event for their hosts
		if started && o.run.repeats[key{host: host, place: task.place}] > 0 {
			reached[host] = true
		}
	}
	once := len(reached) > 0 && runsOnce(step)
	s = s.restrict(reached, func(host string) missReason {
		if once || s.leftOut != noMiss {
			return noMiss
		}
		return o.reason(step, task, host)
	})
	if s.leftOut != noMiss {
		task.leftOut = s.leftOut
	} else {
		task.selected = true
		for reason, hosts := range s.absent {
			task.miss(reason, hosts)
		}
	}
	if t.Include == playbook.IncludeTasks || t.Include == playbook.IncludeRole {
		o.include(step, task, s)
	}
}

// runsOnce reports whether one host runs the step for all.
func runsOnce(step *compile.Step) bool {
	once, _ := playbook.ToBool(step.Keywords.Value(playbook.RunOnce))
	spec, _ := actions.Lookup(step.Task.Resolved)
	perHost := []string{"", "end_host", "end_role", "flush_handlers", "noop", "reset_connection"}
	return once || spec.Once || !slices.Contains(perHost, step.Task.Meta())
}

// reason says why a host that came to the list of a step has not reached the step. It is noMiss
// if the step does not apply to the host.
func (o *outliner) reason(step *compile.Step, task *outlineTask, host string) missReason {
	t := step.Task
	runsOncePerPlay := t.Role != nil && t.Role.AllowDuplicates == false
	switch {
	case step.Splice != nil && step.Splice.Flush:
		return missHandler
	case inRescue(step):
		return missRescue
	case o.trace.stopped[host]:
		return missStopped
	case !o.ended:
		return missEnded
	case runsOncePerPlay && o.run.repeats[key{host: host, place: task.place}] > 0:
		return noMiss
	}
	return missPassed
}

// inRescue reports whether the step is in a rescue section of its own file or play.
func inRescue(step *compile.Step) bool {
	var outer *compile.Span
	if step.Splice != nil {
		outer = step.Splice.At.Span
	}
	part := step.Part
	for span := step.Span; span != nil && span != outer; span = span.Parent {
		if part == compile.InRescue {
			return true
		}
		part = span.Part
	}
	return false
}

// include walks what the run has included at a step, or else what its constant name refers to. s
// has the hosts that reached the step.
func (o *outliner) include(step *compile.Step, task *outlineTask, s scope) {
	inclusions := o.play.included[useOf(step.Task)]
	constant, isConstant := o.constantInclusion(step)
	if len(inclusions) == 0 && isConstant && !o.encloses(targetOf(constant)) {
		inclusions = []*inclusion{{Inclusion: constant}}
	}
	resolved := hostSet{}
	byTasks := map[string]hostSet{}
	for _, inc := range inclusions {
		maps.Copy(resolved, inc.hosts)
		tasks := tasksOf(inc.Inclusion)
		if byTasks[tasks] == nil {
			byTasks[tasks] = hostSet{}
		}
		maps.Copy(byTasks[tasks], inc.hosts)
	}
	for _, inc := range inclusions {
		sameTasks := byTasks[tasksOf(inc.Inclusion)]
		inner := s.restrict(inc.hosts, func(host string) missReason {
			switch {
			case sameTasks[host]: // with other variables or handlers
				return noMiss
			case o.trace.stopped[host]:
				return missStopped
			}
			return missInclude
		})
		if err := o.follow(step, inc.Inclusion, inner); err != nil && s.leftOut == noMiss {
			task.miss(missUnloaded, s.hosts)
		}
	}
	if isConstant || s.leftOut != noMiss {
		return
	}
	for _, hosts := range s.restrict(resolved, func(string) missReason { return missUnknown }).absent {
		task.miss(missUnknown, hosts)
	}
}

// encloses reports whether an include around the current step has loaded the target.
func (o *outliner) encloses(target string) bool {
	return slices.ContainsFunc(o.includes, func(e enclosingInclude) bool { return e.target == target })
}

// follow walks the tasks of an inclusion.
func (o *outliner) follow(step *compile.Step, inc compile.Inclusion, s scope) error {
	if o.steps > maxSteps {
		return errors.New("too many tasks")
	}
	inc.At, inc.Hosts = step, nil
	handlers := len(o.plan.Handlers)
	splice, err := o.plan.Include(inc)
	if err != nil {
		return err
	}
	for _, handler := range o.plan.Handlers[handlers:] {
		o.excludedHandlers[handler] = s.leftOut
	}
	written := value.Str(step.Task.Args.Lookup("_raw_params"))
	o.includes = append(o.includes, enclosingInclude{written: written, file: inc.File, target: targetOf(inc)})
	o.walk(splice.Steps, s)
	o.includes = o.includes[:len(o.includes)-1]
	return nil
}

// constantInclusion returns what a step includes, if no variable decides that.
func (o *outliner) constantInclusion(step *compile.Step) (inc compile.Inclusion, ok bool) {
	t := step.Task
	if t.Include == playbook.IncludeTasks {
		name, ok := o.plan.ConstantName(t, t.Args.Lookup("_raw_params"))
		if ok {
			inc.File = o.plan.Locate(step, name, o.enclosingFile)
		}
		return inc, ok
	}
	inc.From = map[string]string{}
	for part, raw := range t.RoleArgs.From {
		if inc.From[part], ok = o.plan.ConstantName(t, raw); !ok {
			return inc, false
		}
	}
	inc.Role, ok = o.plan.ConstantName(t, t.RoleArgs.Name)
	return inc, ok
}

// enclosingFile returns the file that an include or import around the current step names.
func (o *outliner) enclosingFile(raw any) (any, error) {
	for _, e := range slices.Backward(o.includes) {
		if e.written == value.Str(raw) && playbook.MaybeTemplate(raw) {
			return cmp.Or(e.file, e.written), nil
		}
	}
	return raw, nil
}

// task returns the task at a position, and adds it if it is new.
func (o *Outline) task(pos value.Pos, name, action string) *outlineTask {
	path := evidence.Path(pos)
	if o.byPath[path] == nil {
		t := &outlineTask{record: record{name: name, action: action}, missed: map[missReason]hostSet{}}
		t.locate(path)
		o.byPath[path] = t
		o.tasks = append(o.tasks, t)
	}
	return o.byPath[path]
}

func (t *outlineTask) miss(reason missReason, hosts []string) {
	if t.missed[reason] == nil {
		t.missed[reason] = hostSet{}
	}
	for _, host := range hosts {
		t.missed[reason][host] = true
	}
}
