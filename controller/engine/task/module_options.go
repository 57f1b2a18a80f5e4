package task

import (
	"cmp"
	"sync"

	"volant/controller/project/compat"
	"volant/internal/py/value"
)

// moduleOptions is what the _ansible_ arguments of a module depend on.
type moduleOptions struct {
	name                string
	noLog               bool
	logInfo             string
	remoteTmp, facility string
	shell               string
	invocation          bool // results have the key invocation
	// loginShell asks that a raw line runs in the shell of the login user.
	loginShell bool
}

// maxModuleOptions bounds how many are kept: names and texts may be templates.
const maxModuleOptions = 1024

// moduleOptionsCache keeps the arguments that were made, for all hosts and tasks.
type moduleOptionsCache struct {
	mu   sync.RWMutex // guards made
	made map[moduleOptions]*value.Dict
}

// of returns the arguments for k.
func (m *moduleOptionsCache) of(k moduleOptions, r *Runner) *value.Dict {
	m.mu.RLock()
	d := m.made[k]
	m.mu.RUnlock()
	if d != nil {
		return d
	}
	d = k.dict(r)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.made == nil || len(m.made) >= maxModuleOptions {
		m.made = map[moduleOptions]*value.Dict{}
	}
	m.made[k] = d
	return d
}

func (k moduleOptions) dict(r *Runner) *value.Dict {
	d := value.DictOf(
		"verbosity", int64(r.opt.Verbosity), "no_log", k.noLog, "version", cmp.Or(r.opt.CoreVersion, r.opt.Behavior.ForHosts().Release()), "module_name", k.name,
		"shell_executable", k.shell, "keep_remote_files", false, "remote_tmp", k.remoteTmp,
		"ignore_unknown_opts", false,
	)
	if k.invocation && compat.Of(cmp.Or(r.opt.CoreVersion, r.opt.Behavior.Release())).Has(compat.ModulesOmitInvocation) {
		d.Set("inject_invocation", true)
	}
	if k.loginShell {
		d.Set("login_shell", true)
	}
	c := r.opt.Config
	if c == nil {
		return d
	}
	d.Set("syslog_facility", cmp.Or(k.facility, c.String("DEFAULT_SYSLOG_FACILITY")))
	d.Set("selinux_special_fs", value.Strings(c.Strings("DEFAULT_SELINUX_SPECIAL_FS")...))
	if k.logInfo != "" {
		d.Set("target_log_info", k.logInfo)
	}
	if events := r.tracebackEvents(); len(events) > 0 {
		d.Set("tracebacks_for", value.Strings(events...))
	}
	if c.Bool("DEFAULT_DEBUG") {
		d.Set("debug", true)
	}
	return d
}
