package reach

import (
	"cmp"
	"context"
	"strings"
	"sync"

	"volant/controller/project/compat"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
	"volant/wire"
)

// pythonDefaults is what the configuration says about Python modules, read at the first use.
type pythonDefaults struct {
	once        sync.Once
	interpreter string
	fallback    []string
	noFile      int64
	behavior    compat.Behavior
	series      string // wire.Python.Behavior
	debuggers   [len(debuggers)]any
}

// debuggers are ansible-core's extensions for remote debugging of modules.
var debuggers = [...]struct{ name, setting, variable string }{
	{"_debugpy", "_ANSIBALLZ_DEBUGPY_CONFIG", "_ansible_ansiballz_debugpy_config"},
	{"_pydevd", "_ANSIBALLZ_PYDEVD_CONFIG", "_ansible_ansiballz_pydevd_config"},
}

func (s *Settings) pythonDefaults() *pythonDefaults {
	d := &s.python
	d.once.Do(func() {
		c := s.Config
		if c == nil {
			return
		}
		d.interpreter, d.behavior, d.fallback = c.String("INTERPRETER_PYTHON"), c.Behavior, c.Behavior.Interpreters(s.CoreVersion)
		if series := c.Behavior.ForHosts().String(); series != (compat.Behavior{}).String() {
			d.series = series
		}
		n, _ := toInt(c.Get("PYTHON_MODULE_RLIMIT_NOFILE")) // the setting has no type
		d.noFile = int64(n)
		for i, e := range debuggers {
			d.debuggers[i] = c.Get(e.setting)
		}
	})
	return d
}

// Interpreter fills in which Python runs a module, or which other program where
// the module's first line names one. Discovered is the Python that was found on
// the host before, "" for none.
func (h *Host) Interpreter(ctx context.Context, discovered string, py *wire.Python) error {
	var bad firstError
	// get returns a variable, or configured if it is not set. An omitted one also hides the configuration.
	get := func(name string, configured any) any {
		v, set, err := h.get(ctx, name)
		bad.keep(err)
		if v == nil && set {
			written, _, _ := h.vars.Own(name)
			set = written != nil
		}
		if !set {
			return configured
		}
		return v
	}
	d := h.set.pythonDefaults()
	py.Interpreter, py.Fallback, py.Behavior = "auto", d.fallback, d.series
	if v := get("ansible_python_interpreter", d.interpreter); v != nil {
		py.Interpreter = cmp.Or(value.Str(v), "auto")
	}
	if discovered != "" && d.behavior.Discovers(py.Interpreter) {
		py.Interpreter = discovered
	}
	if l, ok := get("ansible_interpreter_python_fallback", nil).(*value.List); ok {
		py.Fallback = texts(l)
	}
	if v := get("ansible_python_module_rlimit_nofile", d.noFile); v != nil {
		n, _ := toInt(v)
		py.NoFile = int64(n)
	}
	if name := program(py.Shebang); name != "" && name != "python" {
		if v := get("ansible_"+name+"_interpreter", nil); v != nil {
			py.Overrides = append(py.Overrides, wire.EnvVar{Name: name, Value: value.Str(v)})
		}
	}
	for i, e := range debuggers {
		if v := get(e.variable, d.debuggers[i]); v != nil {
			bad.keep(addExtension(py, e.name, e.variable, v))
		}
	}
	return bad.err
}

// addExtension adds to py.Extensions. options is a mapping, or one in JSON.
func addExtension(py *wire.Python, name, variable string, options any) error {
	if text, ok := value.Text(options); ok {
		options, _ = pyjson.DecodeString(text)
	}
	if _, ok := options.(*value.Dict); !ok {
		return invalid(options, variable)
	}
	before, _ := pyjson.DecodeString(cmp.Or(py.Extensions, "{}"))
	all := before.(*value.Dict)
	all.Set(name, options)
	b, err := pyjson.Encode(all)
	py.Extensions = string(b)
	return err
}

// program is the program of a shebang line, without path, version and env.
func program(shebang string) string {
	words := strings.Fields(shebang)
	if len(words) == 0 {
		return ""
	}
	base := func(p string) string { return p[strings.LastIndexByte(p, '/')+1:] }
	if b := base(words[0]); b != "env" || len(words) < 2 {
		return strings.TrimRight(b, "0123456789.")
	}
	return strings.TrimRight(base(words[1]), "0123456789.")
}
