package plugins

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
	"volant/wire"
)

// becomeCommand is what a become plugin wraps. It is one simple command, so all of it runs as
// the other user even if the plugin only puts words in front. stty is for methods that pass
// input and output through a terminal.
const becomeCommand = "/bin/sh -c 'test -t 0 && stty raw -echo ; echo " + wire.BecomeMark + " ; exec " + wire.BecomeProgram + "'"

// maxBecomeAnswers bounds the cache of command lines.
const maxBecomeAnswers = 1 << 14

// becomes is what a Helper knows of become plugins.
type becomes struct {
	configured sync.Once
	files      sync.Map // names of the plugins in the project and in configured directories

	mu      sync.Mutex     // guards answers; held during a call, so that a fleet asks once
	answers map[string]any // by request
}

// addDir notes the plugins in dir.
func (b *becomes) addDir(dir string) {
	files, _ := filepath.Glob(filepath.Join(dir, "*.py"))
	for _, f := range files {
		b.files.Store(strings.TrimSuffix(filepath.Base(f), ".py"), true)
	}
}

// OverridesBecome reports whether the project has a become plugin of that name. It starts no process.
func (h *Helper) OverridesBecome(name string) bool {
	h.becomes.configured.Do(func() {
		for _, dir := range h.opt.Configured["become"] {
			h.becomes.addDir(dir)
		}
	})
	_, ok := h.becomes.files.Load(strings.TrimPrefix(name, "ansible.legacy."))
	return ok
}

// BecomeVariables names the variables that the options of a become plugin read. It returns nil
// if there is no such plugin.
func (h *Helper) BecomeVariables(ctx context.Context, name string) ([]string, error) {
	frame := op("become_variables")
	frame.Set("name", name)
	v, err := h.askBecome(ctx, frame)
	return textList(v), err
}

// Become has a become plugin build its command line. untrusted says that a managed host
// influenced some of the variables or keywords.
func (h *Helper) Become(ctx context.Context, name string, variables, keywords *value.Dict, untrusted bool) (*wire.Become, error) {
	args, err := encode(value.ListOf(variables, keywords), 0)
	if err != nil {
		return nil, err
	}
	frame := op("become")
	frame.Update(value.DictOf("name", name, "args", args, "command", becomeCommand, "program", wire.BecomeProgram))
	if untrusted {
		textsOf(variables, keywords).tell(frame)
	}
	v, err := h.askBecome(ctx, frame)
	if err != nil {
		return nil, err
	}
	d, _ := v.(*value.Dict)
	b, why := becomeOf(d)
	if why != "" {
		return nil, usererr.New(usererr.Generic, value.Pos{}, "The become plugin '%s' cannot be used: %s.", name, why)
	}
	return b, nil
}

// becomeOf reads the helper's answer, or says why an agent cannot use it. The result is nil for
// a plugin that leaves commands as they are, such as the one for network devices.
func becomeOf(d *value.Dict) (b *wire.Become, why string) {
	text := func(key string) string {
		s, _ := d.Str(key)
		return s
	}
	switch {
	case d.Bool("unchanged"):
		return nil, ""
	case d.Bool("shows_password"):
		return nil, "it puts the password on the command line, where every user of the host can read it"
	}
	p := &wire.BecomePlugin{
		Name: text("name"), Line: text("line"), Fail: textList(d.Lookup("fail")), Missing: textList(d.Lookup("missing")), Terminal: d.Bool("terminal"),
	}
	if prompts := d.Lookup("prompts"); prompts != nil {
		p.Prompt = "(?m)" + strings.Join(textList(prompts), "|")
		re, err := regexp.Compile(p.Prompt)
		if err != nil {
			return nil, fmt.Sprintf("its prompt is not in RE2 syntax (%v)", err)
		}
		if re.MatchString("") {
			return nil, "its check_password_prompt uses neither a fixed text nor a regular expression; set `prompt` to the text"
		}
	}
	return &wire.Become{Method: wire.BecomeByPlugin, User: text("user"), Password: text("password"), Plugin: p}, ""
}

// askBecome is call with a cache.
func (h *Helper) askBecome(ctx context.Context, frame *value.Dict) (any, error) {
	b := &h.becomes
	key := value.Repr(value.ListOf(frame.Lookup("name"), frame.Lookup("args"), frame.Has("own")))
	b.mu.Lock()
	defer b.mu.Unlock()
	if v, ok := b.answers[key]; ok {
		return v, nil
	}
	defer stopwatch.Begin(ctx, stopwatch.PythonOther, "become plugin").End()
	v, err := h.call(ctx, frame, notes(cmp.Or[usererr.Sink](h.opt.Sink, usererr.Discard)))
	if err != nil || v == nil { // a role that is included later may bring the plugin
		return nil, err
	}
	if b.answers == nil || len(b.answers) >= maxBecomeAnswers {
		b.answers = map[string]any{}
	}
	b.answers[key] = v
	return v, nil
}

// textList is the items of a list as texts; nil for any other value.
func textList(v any) (out []string) {
	if l, ok := v.(*value.List); ok {
		for _, item := range l.Items {
			out = append(out, value.Str(item))
		}
	}
	return out
}
