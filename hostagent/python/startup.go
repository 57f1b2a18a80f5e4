package python

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/project/compat"
	"volant/hostagent/hostenv"
	"volant/hostagent/proc"
	"volant/internal/atomicfile"
	"volant/internal/fileid"
	"volant/internal/route"
)

//go:embed startup.py
var startupSource []byte

const (
	maxStartups    = 64      // cached, in memory and on disk
	maxStartupSize = 1 << 20 // bytes of a report
	startupTimeout = 30 * time.Second
	tooOld         = "the interpreter is too old"
)

// Startup says whether the shell and the interpreter add anything to a module.
type Startup struct {
	// Why is empty if they are known to add nothing. Otherwise it is the reason for which a module
	// needs a new process.
	Why string
	// Absent says that the interpreter does not exist or is too old for any module.
	Absent bool
	// Missing says that it does not exist.
	Missing bool
	// NoLocale says that the environment names a locale that is not installed.
	NoLocale bool
	// Minor is N of Python 3.N, or 0 if the interpreter was not asked.
	Minor int

	// What the answer depends on.
	Key    string // digest of the interpreter's path and the variables for which atStart is true
	Vars   []string
	Values string // digest of Vars
	Files  []string
	IDs    []fileid.ID

	watch *hostenv.Files // of Files, once it is cached: cheaper than comparing IDs
	stamp uint64
}

// Inspect tells how the shell and the interpreter of r start. It runs nothing but a CPython
// binary, and stops that before its startup files have an effect.
func (p *Pool) Inspect(ctx context.Context, r *Request) *Startup {
	s := p.inspect(ctx, r)
	if s.Minor > 0 && s.Minor < compat.HostPythons(r.Core).Oldest {
		return &Startup{Why: tooOld, Absent: true, NoLocale: s.NoLocale}
	}
	return s
}

func (p *Pool) inspect(ctx context.Context, r *Request) *Startup {
	path, simple := r.program()
	if simple && (strings.Contains(r.Interpreter, "/") || r.Launch.Plain()) && fileid.Stat(path) == (fileid.ID{}) {
		return &Startup{Why: "no interpreter", Absent: true, Missing: true}
	}
	if !r.Launch.Plain() {
		return &Startup{Why: "the shell " + r.Launch.Shell + " may run other code"}
	}
	if !simple {
		return &Startup{Why: "the interpreter is a command line"}
	}
	start := []string{path}
	for _, kv := range r.Environ {
		name, val, _ := strings.Cut(kv, "=")
		switch {
		case atStart(name) && (name != "PYTHONPATH" || val == "" || allAbsolute(val)):
			start = append(start, kv)
		case val != "" && altersStart(name):
			return &Startup{Why: name + " is set"}
		}
	}
	key := digest(start)
	if s := p.cached(key); s.current(r.Environ) {
		return s
	}
	select {
	case p.inspecting <- struct{}{}:
		defer func() { <-p.inspecting }()
	case <-ctx.Done():
		return &Startup{Why: ctx.Err().Error()}
	}
	if s := p.cached(key); s.current(r.Environ) {
		return s
	}
	file := filepath.Join(p.opt.Cache, "interpreters", strconv.Itoa(int(sha256.Sum256([]byte(key))[0])%maxStartups))
	s := p.stored(file)
	if s == nil || s.Key != key || !s.current(r.Environ) {
		var lasting bool
		s, lasting = trace(ctx, path, r.Environ)
		s.Key = key
		if !lasting {
			s.IDs = nil
			return s
		}
		p.store(file, s)
	}
	watch := hostenv.NewFiles(s.Files...)
	stamp := watch.Stamp()
	if s.current(r.Environ) {
		s.watch, s.stamp = watch, stamp
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.startups) >= maxStartups {
		clear(p.startups)
	}
	p.startups[key] = s
	return s
}

// atStart reports whether Python reads a variable at startup, with an effect that startup.py sees or that
// only Python code notices.
func atStart(name string) bool {
	switch name {
	case "HOME", "LANG", "PYTHON", "PYTHONDONTWRITEBYTECODE", "PYTHONHASHSEED", "PYTHONNOUSERSITE", "PYTHONPATH", "PYTHONSTARTUP",
		"PYTHONUNBUFFERED", "PYTHONUSERBASE":
		return true
	}
	return strings.HasPrefix(name, "LC_") || strings.HasPrefix(name, "MALLOC_") || strings.HasPrefix(name, "PYTHON_")
}

// altersStart reports whether a variable is read by the dynamic linker, the C library, OpenSSL or Python
// when a process starts.
func altersStart(name string) bool {
	switch name {
	case "GCONV_PATH", "GLIBC_TUNABLES", "HOSTALIASES", "LOCALDOMAIN", "LOCPATH", "RES_OPTIONS", "TZDIR", "__PYVENV_LAUNCHER__":
		return true
	}
	return slices.ContainsFunc([]string{"LD_", "OPENSSL_", "PYTHON", "_PYTHON"}, func(p string) bool { return strings.HasPrefix(name, p) })
}

func allAbsolute(list string) bool {
	return !slices.ContainsFunc(strings.Split(list, ":"), func(dir string) bool { return !filepath.IsAbs(dir) })
}

func digest(texts []string) string {
	sum := sha256.Sum256([]byte(strings.Join(texts, "\x00")))
	return hex.EncodeToString(sum[:])
}

// values returns the digest of what the variables are set to.
func values(names, environ []string) string {
	var set []string
	for _, name := range names {
		if val, ok := proc.Getenv(environ, name); ok {
			set = append(set, name+"="+val)
		}
	}
	return digest(set)
}

// Same reports whether both startups add nothing, and have the same files and variables.
func (s *Startup) Same(o *Startup) bool {
	return s.Why == "" && o.Why == "" && s.Key == o.Key && s.Values == o.Values && s.IDs != nil && slices.Equal(s.IDs, o.IDs)
}

func (s *Startup) current(environ []string) bool {
	if s == nil || len(s.IDs) != len(s.Files) || s.Values != values(s.Vars, environ) {
		return false
	}
	if s.watch != nil {
		return s.watch.Stamp() == s.stamp
	}
	for i, file := range s.Files {
		if fileid.Stat(file) != s.IDs[i] {
			return false
		}
	}
	return true
}

func (p *Pool) cached(key string) *Startup {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.startups[key]
}

// storedStartup is a Startup on disk, where it saves later processes the start of an interpreter.
type storedStartup struct {
	Source [sha256.Size]byte // of startup.py
	Startup
}

func (p *Pool) stored(file string) *Startup {
	if p.opt.Cache == "" {
		return nil
	}
	f, err := os.Open(file) //nolint:gosec // in the user's own cache
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	var s storedStartup
	if json.NewDecoder(io.LimitReader(f, maxStartupSize)).Decode(&s) != nil || s.Source != sha256.Sum256(startupSource) {
		return nil
	}
	return &s.Startup
}

func (p *Pool) store(file string, s *Startup) {
	b, err := json.Marshal(storedStartup{sha256.Sum256(startupSource), *s})
	if err == nil && p.opt.Cache != "" && os.MkdirAll(filepath.Dir(file), 0o700) == nil {
		_ = atomicfile.Replace(file, b, 0o600) // otherwise the next process inspects the interpreter again
	}
}

// trace runs startup.py. lasting says that the answer holds until its files or variables change.
func trace(ctx context.Context, path string, environ []string) (s *Startup, lasting bool) {
	begin := time.Now().Add(-clockTick)
	s = &Startup{Files: []string{path}}
	if isCPython(path) {
		ctx, cancel := context.WithTimeout(ctx, startupTimeout)
		defer cancel()
		r := &Request{Cwd: "/", Umask: -1, MaxOutput: maxStartupSize}
		out, _, err := runCommand(ctx, r, &command{argv: []string{path, "-S", "-B", "-", strconv.FormatUint(uint64(uint32(os.Geteuid())), 10)}, environ: environ, input: startupSource}, nil, nil)
		switch {
		case err == nil && s.read(string(out.Stdout)):
		case err == nil && bytes.Contains(out.Stderr, []byte(`"<stdin>"`)) && bytes.Contains(out.Stderr, []byte("\nSyntaxError")):
			s.Why, s.Absent = tooOld, true
		default:
			return &Startup{Why: "the start of the interpreter could not be traced"}, false
		}
	} else {
		s.Why = route.WhyWrapper
	}
	lasting = true
	for _, file := range s.Files {
		id := fileid.Stat(file)
		s.IDs = append(s.IDs, id)
		changed := time.Unix(0, id.Ctime)
		lasting = lasting && id.Settled() && (changed.Before(begin) || changed.After(time.Now()))
	}
	s.Values = values(s.Vars, environ)
	return s, lasting
}

// read takes the report of startup.py, and reports whether it is complete.
func (s *Startup) read(report string) bool {
	report, complete := strings.CutSuffix(report, "\x00E\x00")
	if !complete || !strings.HasPrefix(report, "W") {
		return false
	}
	s.Files = append(s.Files, "/usr/lib/locale", "/usr/lib/locale/locale-archive")
	for field := range strings.SplitSeq(report, "\x00") {
		if len(field) > 1 && field[0] == 'W' {
			s.Why = "the interpreter is customized: " + field[1:]
		} else if file, ok := strings.CutPrefix(field, "F"); ok && !slices.Contains(s.Files, file) {
			s.Files = append(s.Files, file)
		} else if name, ok := strings.CutPrefix(field, "V"); ok {
			s.Vars = append(s.Vars, name)
		} else if minor, ok := strings.CutPrefix(field, "P"); ok {
			s.Minor, _ = strconv.Atoi(minor)
		}
		s.NoLocale = s.NoLocale || field == "L"
	}
	return true
}

// isCPython reports whether a file is a binary that names CPython's entry point.
func isCPython(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.Open(path) //nolint:gosec // the configured interpreter
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	const step, overlap, limit = 128 << 10, 32, 256 << 20
	buf := make([]byte, step+overlap)
	for at := int64(0); at < limit; at += step {
		n, err := f.ReadAt(buf, at)
		if at == 0 && !bytes.HasPrefix(buf[:n], []byte("\x7fELF")) {
			return false
		}
		for _, symbol := range []string{"Py_BytesMain", "Py_Main", "_Py_UnixMain"} {
			if bytes.Contains(buf[:n], []byte("\x00"+symbol+"\x00")) {
				return true
			}
		}
		if err != nil {
			break
		}
	}
	return false
}
