package config

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"volant/internal/py/value"
)

// Inert is an option of a shell, connection or become plugin that Volant does not act on.
type Inert struct {
	Kind, Plugin string
	Options      []string // nil: all
	Why          string
	Warn         bool // a user may miss it, so setting it gives a warning
}

// InertOptions lists the options of ansible-core's shell, connection and become plugins that have
// no effect on hosts with an agent. All others are honored.
var InertOptions = []Inert{
	{"connection", "ssh", []string{"verbosity"}, "the debug output of ssh is not shown", true},
	{"connection", "paramiko_ssh", []string{"use_rsa_sha2_algorithms", "host_key_auto_add", "look_for_keys", "record_host_keys", "banner_timeout"}, "Volant uses ssh_config instead of paramiko", true},
	{"connection", "paramiko_ssh", []string{"pty"}, noSession, false},
	{"connection", "paramiko_ssh", []string{"use_persistent_connections"}, "every connection is persistent", false},
	{"connection", "ssh", []string{"pipelining", "use_tty"}, noSession, false},
	{"connection", "local", []string{"pipelining"}, "the agent runs the modules", false},
	{"connection", "ssh", []string{"ssh_transfer_method", "sftp_executable", "sftp_extra_args", "sftp_batch_mode", "scp_executable", "scp_extra_args"}, "files are sent over the connection to the agent", false},
	{"shell", "sh", []string{"admin_users", "common_remote_group", "system_tmpdirs", "world_readable_temp"}, "each become user receives its own files, so none are shared between users", false},
	{"connection", "psrp", nil, agentless, false},
	{"connection", "winrm", nil, agentless, false},
	{"become", "runas", nil, agentless, false},
	{"shell", "cmd", nil, agentless, false},
	{"shell", "powershell", nil, agentless, false},
}

const noSession = "tasks need no SSH session"

// Settings returns the options that i stands for.
func (i *Inert) Settings() []Setting {
	return slices.DeleteFunc(slices.Clone(PluginOptions(i.Kind, i.Plugin)), func(s Setting) bool {
		return i.Options != nil && !slices.Contains(i.Options, s.Name)
	})
}

// warnedOption is an option that gives a warning, with the reason.
type warnedOption struct {
	Setting
	why string
}

var warnedOptions = sync.OnceValue(func() (all []warnedOption) {
	for i := range InertOptions {
		if in := &InertOptions[i]; in.Warn {
			for _, s := range in.Settings() {
				all = append(all, warnedOption{s, in.Why})
			}
		}
	}
	return all
})

var warnedVariables = sync.OnceValue(func() map[string]warnedOption {
	m := map[string]warnedOption{}
	for _, o := range warnedOptions() {
		for _, name := range o.Vars {
			m[name] = o
		}
	}
	return m
})

// VariableWarning returns the warning for a variable that has no effect. It returns "" for
// all other variables, and for a value that is the default.
func VariableWarning(name string, v any) string {
	if !strings.HasPrefix(name, "ansible_") {
		return ""
	}
	o, ok := warnedVariables()[name]
	if !ok || v == nil || strings.EqualFold(value.Str(v), value.Str(o.Default)) {
		return ""
	}
	return fmt.Sprintf("The variable %s has no effect in Volant: %s.", name, o.why)
}

// optionWarnings names the options without effect that the environment or the file sets.
func (c *Config) optionWarnings() (out []string) {
	for _, o := range warnedOptions() {
		if _, also := index()["PARAMIKO_"+strings.ToUpper(o.Name)]; also { // the setting has its own warning
			continue
		}
		if v, err := c.lookup(o.Setting, ""); err == nil && !v.IsDefault() && !isDefault(&o.Setting, v.Value) {
			out = append(out, fmt.Sprintf("The option %s (%s) has no effect in Volant: %s.", o.Name, v.Origin, o.why))
		}
	}
	return out
}
