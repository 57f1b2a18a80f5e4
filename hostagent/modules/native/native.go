package native

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"volant/controller/project/compat"
	"volant/hostagent/python"
	"volant/internal/argspec"
	"volant/internal/py/value"
	"volant/wire"
)

// Failure is the error of a module that ends with fail_json: the message, the other keys of the result, and
// the exception.
type Failure struct {
	Msg   string
	Extra *value.Dict
	Cause error
	// Command is the program that failed and its arguments, for the key cmd. It may be nil.
	Command []string
}

func (f *Failure) Error() string { return f.Msg }

// Fail ends a module with a message and further keys of the result.
func Fail(msg string, kv ...any) error { return &Failure{Msg: msg, Extra: value.DictOf(kv...)} }

// FailBecause is fail with the exception that led to it.
func FailBecause(cause error, msg string, kv ...any) error {
	return &Failure{Msg: msg, Extra: value.DictOf(kv...), Cause: cause}
}

// Raised is an exception that the Python module does not catch; msgs are its message and those of its causes,
// outermost first.
type Raised struct{ msgs []string }

func (r *Raised) Error() string { return strings.Join(r.msgs, ": ") }

// Raise ends a module with an exception that the Python module does not catch.
func Raise(msgs ...string) error { return &Raised{msgs} }

// Printed is the result of a module that prints it itself. Nothing is added to it.
type Printed struct{ Result Result }

func (p *Printed) Error() string { return "the module printed its result" }

// Skip is the result of a module that reports that it was skipped in check mode.
type Skip struct{ Msg string }

func (s *Skip) Error() string { return s.Msg }

func isSkip(err error) bool {
	var s *Skip
	return errors.As(err, &s)
}

// OSError is an OSError as Python shows it.
type OSError struct {
	Errno syscall.Errno
	path  string
	bytes bool // the path was given as bytes
}

// Error is str() of the exception.
func (e *OSError) Error() string {
	s := value.Errno(e.Errno)
	if e.path != "" {
		r := value.Repr(e.path)
		if e.bytes {
			r = value.Repr([]byte(e.path))
		}
		s += ": " + r
	}
	return s
}

// AsOSError converts the error of a call on path to Python's exception.
func AsOSError(err error, path string, bytes bool) *OSError {
	return &OSError{ErrnoOf(err), path, bytes}
}

// ErrnoOf returns the error number of err, or EIO if it has none.
func ErrnoOf(err error) syscall.Errno {
	var no syscall.Errno
	switch {
	case errors.As(err, &no):
		return no
	case errors.Is(err, fs.ErrNotExist):
		return syscall.ENOENT
	case errors.Is(err, fs.ErrPermission):
		return syscall.EACCES
	}
	return syscall.EIO
}

// ErrTooLarge is the fault of a command whose output is larger than the limit.
var ErrTooLarge = &wire.Fault{Code: wire.FaultTooLarge, Text: "The output is larger than max_result allows.", Started: true}

// Rule adjusts a reflected spec.
type Rule func(*argspec.Spec)

// OneOf requires at least one of the options.
func OneOf(names ...string) Rule {
	return func(s *argspec.Spec) { s.RequiredOneOf = append(s.RequiredOneOf, names) }
}

// Exclusive allows at most one of the options.
func Exclusive(names ...string) Rule {
	return func(s *argspec.Spec) { s.MutuallyExclusive = append(s.MutuallyExclusive, names) }
}

// Option applies change to the named option.
func Option(name string, change func(*argspec.Option)) Rule {
	return func(s *argspec.Spec) {
		for i := range s.Options {
			if s.Options[i].Name == name {
				change(&s.Options[i])
			}
		}
	}
}

// Call is one run of a native module: its environment and its parameters as
// they stand, which the result shows as `invocation`.
type Call struct {
	*Env
	Params *value.Dict

	selinux *bool // see labeled
}

// specOf returns the options of an argument struct, and which of their names take secrets.
func specOf(args any, rules []Rule) (spec *argspec.Spec, secret map[string]bool) {
	spec, secret = argspec.Reflect(args), map[string]bool{}
	for _, r := range rules {
		r(spec)
	}
	for _, o := range spec.Options {
		secret[o.Name] = o.NoLog
		for _, name := range o.Aliases {
			secret[name] = o.NoLog
		}
	}
	return spec, secret
}

// Define makes a Module of a function over an argument struct.
func Define[A any](run func(context.Context, *Call, *A) (Result, error), rules ...Rule) Module {
	specOnce := sync.OnceValues(func() (*argspec.Spec, map[string]bool) { return specOf(*new(A), rules) })
	return func(ctx context.Context, env *Env, args *value.Dict) (Result, error) {
		spec, secret := specOnce()
		checked := argspec.ValidateIn(env.ArgEnv(), spec, args)
		if len(checked.Errors) > 0 && !env.NoPython { // the installed Python module may know more options or values
			return nil, HandBack("an option or value that the native module does not accept")
		}
		if env.NoFastPaths {
			forgetHost()
		}
		forgetNames()
		c := &Call{Env: env, Params: checked.Params}
		env.Warnings = append(env.Warnings, checked.Warnings...)
		if err := firstError(env, checked); err != "" {
			return c.finish(value.DictOf("failed", true, "msg", err), checked.NoLog), nil
		}
		var a A
		if err := argspec.Fill(checked.Params, &a); err != nil {
			return nil, HandBack("%v", err)
		}
		given := c.Params
		if c.Check { // ansible-core logs no module that does not know check mode
			given = given.Clone() // the module may fill in parameters
		} else {
			c.logInvocation(given, checked.NoLog, secret)
		}
		if c.LogOnly {
			c.logInvocation(given, checked.NoLog, secret)
			return value.NewDict(0), nil
		}
		if err := c.onlyLocalArgs(spec); err != nil {
			return nil, err
		}
		if err := c.onlyKnownLabels(spec); err != nil {
			return nil, err
		}
		res, err := run(ctx, c, &a)
		switch {
		case c.Check && c.ReadOnly && isSkip(err):
			c.Refused = true // it leaves no line in the log, which whoever logs it later cannot know
		case c.Check && !isSkip(err) && !IsHandBack(err):
			c.logInvocation(given, checked.NoLog, secret)
		}
		if env.Truncated {
			return nil, ErrTooLarge
		}
		if err == nil && env.Brief && !res.Bool("failed") {
			return value.DictOf("changed", res.Bool("changed")), nil
		}
		if err == nil {
			return c.finish(res, checked.NoLog), nil
		}
		var f *Failure
		var r *Raised
		var p *Printed
		var s *Skip
		switch {
		case errors.As(err, &s):
			return c.finish(value.DictOf("skipped", true, "msg", s.Msg), checked.NoLog), nil
		case errors.As(err, &p):
			return p.Result, nil
		case errors.As(err, &f):
			c.showCommand(f)
			out := f.Extra
			out.Set("failed", true)
			out.Set("msg", f.Msg)
			if f.Cause != nil {
				out.Set("exception", python.Exception("", f.Msg, f.Cause.Error()))
			}
			return c.finish(out, checked.NoLog), nil
		case errors.As(err, &r):
			return value.DictOf("failed", true, "exception", python.Raised(r.msgs...)), nil
		}
		return nil, err
	}
}

func firstError(env *Env, checked *argspec.Result) string {
	if len(checked.Errors) == 0 {
		return ""
	}
	e := checked.Errors[0]
	if checked.Unsupported {
		if env.IgnoreUnknown {
			return ""
		}
		return "Unsupported parameters for (" + env.Name + ") module: " + e.Text
	}
	return e.Text
}

// finish adds to a result what exit_json and fail_json add.
func (c *Call) finish(res Result, noLog []string) Result {
	c.AddPathInfo(res)
	if !res.Has("invocation") && (c.Invocation || !c.Has(compat.ModulesOmitInvocation)) {
		res.Set("invocation", value.DictOf("module_args", c.Params))
	}
	if len(c.Warnings) > 0 {
		l := value.ListOf()
		for _, w := range c.Warnings {
			if !slices.Contains(l.Items, any(w)) {
				l.Items = append(l.Items, w)
			}
		}
		res.Set("warnings", l)
	}
	if len(c.Deprecations) > 0 {
		res.Set("deprecations", value.ListOf(c.Deprecations...))
	}
	c.protect(res, noLog)
	return res
}

// hidden replaces values that must not be shown.
const hidden = "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER"

// maxDepth bounds the recursion into results.
const maxDepth = 64

// censor takes no_log texts out of a value, longest first. Like ansible-core before 2.22, it replaces one
// after the other, also where they overlap: playbooks see the outcome.
func censor(v any, secrets []string, depth int) any {
	if depth > maxDepth {
		return hidden
	}
	switch v := v.(type) {
	case string:
		if slices.Contains(secrets, v) {
			return hidden
		}
		for _, s := range secrets {
			v = strings.ReplaceAll(v, s, "********")
		}
		return v
	case int64, float64:
		text := value.Str(v)
		for _, s := range secrets {
			if strings.Contains(text, s) {
				return hidden
			}
		}
	case *value.Dict:
		out := value.NewDict(v.Len())
		for k, e := range v.All() {
			out.Set(k, censor(e, secrets, depth+1))
		}
		return out
	case *value.List:
		out := &value.List{Items: make([]any, len(v.Items))}
		for i, e := range v.Items {
			out.Items[i] = censor(e, secrets, depth+1)
		}
		return out
	}
	return v
}

// AddPathInfo adds a file's attributes to a result that names the file.
func (c *Call) AddPathInfo(res Result) {
	path, ok := res.Str("path")
	if !ok {
		if path, ok = res.Str("dest"); !ok {
			return
		}
	}
	p := c.AbsPath(path)
	var target syscall.Stat_t
	if syscall.Stat(p, &target) != nil {
		return
	}
	var st syscall.Stat_t
	if syscall.Lstat(p, &st) != nil {
		return
	}
	res.Set("uid", int64(st.Uid))
	res.Set("gid", int64(st.Gid))
	res.Set("owner", UserName(st.Uid))
	res.Set("group", GroupName(st.Gid))
	res.Set("mode", ModeText(st.Mode))
	state := "file"
	switch {
	case st.Mode&syscall.S_IFMT == syscall.S_IFLNK:
		state = "link"
	case st.Mode&syscall.S_IFMT == syscall.S_IFDIR:
		state = "directory"
	case target.Nlink > 1:
		state = "hard"
	}
	res.Set("state", state)
	if l, _ := c.currentLabel(path); l != (label{}) {
		res.Set("secontext", l.String())
	}
	res.Set("size", st.Size)
}

// Deref is an option's text, empty where it is not given.
func Deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// ModeText is '0%03o' of the permission bits.
func ModeText(mode uint32) string {
	s := strconv.FormatUint(uint64(mode&0o7777), 8)
	for len(s) < 3 {
		s = "0" + s
	}
	return "0" + s
}

// Exists is os.path.exists.
func Exists(path string) bool {
	var st syscall.Stat_t
	return syscall.Stat(path, &st) == nil
}

// Lexists is os.path.lexists.
func Lexists(path string) bool {
	var st syscall.Stat_t
	return syscall.Lstat(path, &st) == nil
}

// IsDir is os.path.isdir.
func IsDir(path string) bool {
	var st syscall.Stat_t
	return syscall.Stat(path, &st) == nil && st.Mode&syscall.S_IFMT == syscall.S_IFDIR
}

// IsFile is os.path.isfile.
func IsFile(path string) bool {
	var st syscall.Stat_t
	return syscall.Stat(path, &st) == nil && st.Mode&syscall.S_IFMT == syscall.S_IFREG
}

// IsLink is os.path.islink.
func IsLink(path string) bool {
	var st syscall.Stat_t
	return syscall.Lstat(path, &st) == nil && st.Mode&syscall.S_IFMT == syscall.S_IFLNK
}

// Opt returns the text of an option, or nil if it is not given.
func Opt(s *string) any {
	if s == nil {
		return nil
	}
	return *s
}

// LinkError is an OSError about two paths.
func LinkError(err error, from, to string) string {
	return AsOSError(err, from, true).Error() + " -> " + value.Repr([]byte(to))
}

// StringList converts s to a list, which is empty if s is nil.
func StringList(s []string) *value.List {
	if s == nil {
		s = []string{}
	}
	return value.Strings(s...)
}

// Realpath is os.path.realpath: what cannot be resolved stays as it is.
func Realpath(path string) string {
	if !filepath.IsAbs(path) {
		if wd, err := os.Getwd(); err == nil {
			path = filepath.Join(wd, path)
		}
	}
	links := 0
	rest := strings.Split(path, "/")
	real := ""
	for len(rest) > 0 {
		part := rest[0]
		rest = rest[1:]
		switch part {
		case "", ".":
			continue
		case "..":
			real = real[:max(strings.LastIndexByte(real, '/'), 0)]
			continue
		}
		next := real + "/" + part
		target, err := os.Readlink(next)
		if err != nil || links > 40 {
			real = next
			continue
		}
		links++
		if strings.HasPrefix(target, "/") {
			real = ""
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	if real == "" {
		return "/"
	}
	return real
}

// Pause waits for a number of seconds, or until ctx ends.
func Pause(ctx context.Context, seconds int64) error {
	if seconds == 0 {
		return ctx.Err()
	}
	t := time.NewTimer(time.Duration(seconds) * time.Second)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// NoCheck ends a module that has no check mode.
func (c *Call) NoCheck() error {
	return &Skip{"remote module (" + c.Name + ") does not support check mode"}
}
