package task

import (
	"fmt"
	"slices"

	"volant/controller/link/reach"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/wire"
)

// keywords are a task's keywords, rendered and converted, for one host and item.
type keywords struct {
	reach.Keywords
	environment                            []wire.EnvVar
	unparsedEnvironment                    []any // as written, if an entry is not a mapping
	noLog, ignoreErrors, ignoreUnreachable bool
	check, diff, diffOff                   bool
	runOnce                                bool
	delegateFacts                          bool
	async, poll, retries                   int
	retriesSet                             bool
	delay                                  float64
	timeoutSeconds                         int64
	notify                                 []string
	notifySet                              bool
	untrusted                              bool // rendering them read text of a managed host
	// These are for volant compare, plugins and callbacks. The strategy renders them for itself.
	anyErrorsFatal bool
	throttle       int64
	debugger       string

	templated playbook.Keywords // all keywords as written, if one of those above is a template
}

// Rendered implements events.Keywords. With no_log it leaves out the environment, which commonly
// holds the secrets of such a task.
func (f *keywords) Rendered() *value.Dict {
	d := value.NewDict(0)
	for _, s := range f.templated {
		if !hasTemplate(s.Value) {
			continue
		}
		if s.Key == playbook.Environment && !f.noLog {
			environment := value.NewDict(len(f.environment))
			for _, v := range f.environment {
				environment.Set(v.Name, v.Value)
			}
			d.Set("environment", value.ListOf(environment))
		} else if v, ok := f.get(s.Key); ok && s.Key != playbook.Connection && s.Key != playbook.NoLog {
			d.Set(s.Key.String(), v) // Events have those two already.
		}
	}
	return d
}

// defaultKeywords are the fields of a task that sets nothing.
func (r *Runner) defaultKeywords() keywords {
	f := keywords{
		check: r.opt.Check, diff: r.opt.Diff,
		Keywords: r.opt.Login.Keywords(),
		poll:     15, delay: 5,
	}
	if c := r.opt.Config; c != nil {
		f.poll = c.Int("DEFAULT_POLL_INTERVAL")
		f.timeoutSeconds = int64(c.Int("TASK_TIMEOUT"))
		f.noLog = c.Bool("DEFAULT_NO_LOG")
	}
	return f
}

// renderedElsewhere are keywords that renderKeywords leaves out: others render them, or
// nobody does.
var renderedElsewhere = map[playbook.Keyword]bool{
	playbook.Name: true, playbook.Vars: true, playbook.When: true, playbook.ChangedWhen: true, playbook.FailedWhen: true,
	playbook.Until: true, playbook.Loop: true, playbook.LoopWith: true, playbook.LoopControlKeyword: true,
	playbook.Register: true, playbook.Listen: true, playbook.Collections: true, playbook.ModuleDefaults: true,
	playbook.DelegateTo: true, playbook.Action: true, playbook.ArgsKeyword: true, playbook.Environment: true,
	playbook.Tags: true,
}

// renderKeywords renders the keywords of task t in scope. If one fails, it is returned with
// the error.
func (r *Runner) renderKeywords(s *template.Scope, t *playbook.Task, kw playbook.Keywords, facts bool) (*keywords, playbook.Keyword, error) {
	f := r.defaultKeywords()
	for i := range kw {
		k := &kw[i]
		if k.Value == nil && k.Key == playbook.CheckMode {
			f.check = false // it overrides the command line, too
		}
		if k.Key == playbook.Environment && hasTemplate(k.Value) {
			f.templated = kw
		}
		if renderedElsewhere[k.Key] || k.Value == nil {
			continue
		}
		if hasTemplate(k.Value) {
			f.templated = kw
		}
		v, err := keyword(s, k)
		if err != nil {
			return nil, k.Key, err
		}
		if v == value.Omit { // as if the task had not set it
			around, ok := playbook.Around(t, k.Key)
			if !ok || around.Value == nil || around.Value == k.Value {
				continue
			}
			if v, err = keyword(s, &around); err != nil {
				return nil, k.Key, err
			}
			if v == nil || v == value.Omit {
				continue
			}
		}
		f.set(k.Key, v)
		if k.Key == playbook.BecomeExe || k.Key == playbook.BecomeFlags {
			_, marked, _ := s.Render(k.Value)
			f.BecomeChosen = f.BecomeChosen || marked
		}
	}
	if err := f.renderEnvironment(s, kw, facts); err != nil {
		return nil, playbook.Environment, err
	}
	f.untrusted = s.Saw()
	return &f, playbook.NoKeyword, nil
}

// warnNotTemplatable warns of templates in the keywords that are never rendered.
func (x *HostTask) warnNotTemplatable() {
	for _, k := range [...]playbook.Keyword{playbook.Collections, playbook.Register, playbook.Listen} {
		v := x.Step.Keywords.Value(k)
		if !hasTemplate(v) {
			continue
		}
		if playbook.MaybeTemplate(v) { // listen
			v = value.ListOf(v)
		}
		x.warn(events.Warning{Msg: fmt.Sprintf(`"%s" is not templatable, but we found: %s, it will not be templated and will be used "as is".`,
			k, value.Repr(playbook.Plain(v)))})
	}
}

// hasTemplate reports whether v is or contains text with template delimiters.
func hasTemplate(v any) bool {
	switch v := v.(type) {
	case string: // names of collections are loaded as plain text
		return playbook.MaybeTemplate(&value.Template{Text: v})
	case *value.List:
		return slices.ContainsFunc(v.Items, hasTemplate)
	case *value.Dict:
		for _, e := range v.All() {
			if hasTemplate(e) {
				return true
			}
		}
	}
	return playbook.MaybeTemplate(v)
}

// keyword renders and converts one keyword; omit comes back as value.Omit.
func keyword(s *template.Scope, k *playbook.Setting) (any, error) {
	v := k.Value
	if !k.Key.Spec().Static && needsRender(v) {
		var err error
		if v, _, err = s.Render(v); err != nil {
			return nil, playbook.KeywordError(k.Key, k.Pos, err)
		}
	}
	if v == nil || v == value.Omit {
		return v, nil
	}
	out, err := playbook.Coerce(k.Key, v, k.Pos)
	if err != nil {
		return nil, playbook.KeywordError(k.Key, k.Pos, err)
	}
	return out, nil
}

// needsRender reports whether v can be anything but what it is written as.
func needsRender(v any) bool {
	switch v.(type) {
	case bool, int64, float64, nil:
		return false
	}
	return true
}

func (f *keywords) set(k playbook.Keyword, v any) {
	text, _ := v.(string)
	yes, _ := v.(bool)
	n, _ := v.(int64)
	switch k {
	case playbook.Connection:
		f.Connection = text
	case playbook.RemoteUser:
		f.RemoteUser = text
	case playbook.Port:
		f.Port = int(n)
	case playbook.Become:
		f.Become = yes
	case playbook.BecomeMethod:
		f.BecomeMethod = text
	case playbook.BecomeUser:
		f.BecomeUser = text
	case playbook.BecomeFlags:
		f.BecomeFlags = &text
	case playbook.BecomeExe:
		f.BecomeExe = &text
	case playbook.NoLog:
		f.noLog = yes
	case playbook.IgnoreErrors:
		f.ignoreErrors = yes
	case playbook.IgnoreUnreachable:
		f.ignoreUnreachable = yes
	case playbook.CheckMode:
		f.check = yes
	case playbook.Diff:
		f.diff, f.diffOff = yes, v != nil && !yes
	case playbook.RunOnce:
		f.runOnce = yes
	case playbook.DelegateFacts:
		f.delegateFacts = yes
	case playbook.AnyErrorsFatal:
		f.anyErrorsFatal = yes
	case playbook.Throttle:
		f.throttle = n
	case playbook.Debugger:
		f.debugger = text
	case playbook.Async:
		f.async = int(n)
	case playbook.Poll:
		f.poll = int(n)
	case playbook.Retries:
		f.retries, f.retriesSet = int(n), v != nil
	case playbook.Delay:
		if d, ok := v.(float64); ok {
			f.delay = d
		}
	case playbook.Timeout:
		f.timeoutSeconds = n
	case playbook.Notify:
		f.notifySet = true
		if l, ok := v.(*value.List); ok {
			for _, it := range l.Items {
				if s, ok := value.Text(it); ok {
					f.notify = append(f.notify, s)
				} else {
					f.notify = append(f.notify, value.Str(it))
				}
			}
		}
	}
}
