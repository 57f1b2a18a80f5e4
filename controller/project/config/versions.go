package config

import (
	"volant/controller/project/compat"
	"volant/internal/py/value"
)

// The table has the settings of all supported ansible-core versions, and each is read under every
// version. added and removed say which versions list a setting.
var (
	added = map[string]compat.Switch{
		"INJECT_INVOCATION":           compat.ListsInvocationSettings,
		"WORKER_SESSION_ISOLATION":    compat.ListsInvocationSettings,
		"_ANSIBALLZ_PWSH_COMPRESSION": compat.ListsSecretsInputFiles,
		"_SECRETS_INPUT_FILES":        compat.ListsSecretsInputFiles,
	}
	removed = map[string]compat.Switch{
		"PARAMIKO_HOST_KEY_AUTO_ADD":     compat.NoParamikoSettings,
		"PARAMIKO_LOOK_FOR_KEYS":         compat.NoParamikoSettings,
		"ANSIBLE_CONNECTION_PATH":        compat.NoConnectionPathSetting,
		"DEFAULT_LIBVIRT_LXC_NOSECLABEL": compat.NoConnectionPathSetting,
	}
	// valueSettings are deprecated only since 2.19.
	valueSettings = map[string]bool{"DEFAULT_JINJA2_NATIVE": true, "DEFAULT_NULL_REPRESENTATION": true, "STRING_TYPE_FILTERS": true, "DEFAULT_MANAGED_STR": true}
)

// Removed reports whether the selected version has dropped a setting that older ones have.
func (c *Config) Removed(name string) bool {
	s, ok := removed[name]
	return ok && c.Behavior.Has(s)
}

// Listed reports whether `volant config` shows a setting: the selected version has it, or it belongs
// to a later version and is set.
func (c *Config) Listed(name string) bool {
	if s, ok := added[name]; ok {
		return c.Behavior.Has(s) || c.IsSet(name)
	}
	return !c.Removed(name)
}

// SetBehavior selects a version, with the defaults that depend on it. It must not run beside readers.
func (c *Config) SetBehavior(b compat.Behavior) {
	previous := c.Behavior
	c.Behavior, c.rows = b, settingsOf(b)
	c.rereadOld(previous)
	c.values["INTERPRETER_PYTHON_FALLBACK"] = Value{value.Strings(b.Interpreters("")...), "default"} // only a variable can set it
	if !c.IsSet("DEFAULT_JINJA2_NATIVE") {
		c.values["DEFAULT_JINJA2_NATIVE"] = Value{b.Has(compat.ResultsKeepTypes), "default"}
	}
}

// RejectsBrokenConditionals reports whether a conditional must give a boolean.
func (c *Config) RejectsBrokenConditionals() bool {
	hasSetting := !c.Behavior.Has(compat.NoConditionalsSetting) || c.Behavior.Has(compat.ConditionalsSettingReturns)
	return hasSetting && !c.Bool("ALLOW_BROKEN_CONDITIONALS")
}

// removal returns the deprecation of a setting in the selected version, or nil.
func (c *Config) removal(s *Setting) *Removal {
	switch {
	case c.Removed(s.Name), valueSettings[s.Name] && !c.Behavior.Has(compat.ResultsKeepTypes):
		return nil
	case ignoredOld[s.Name].why != "" && c.whyIgnored(s.Name) != "": // it has a warning instead
		return nil
	case s.Name == "AGNOSTIC_BECOME_PROMPT" && c.Behavior.Has(compat.AgnosticPromptDeprecated):
		return &Removal{"2.26", "All external tools should have been migrated to the method agnostic version of the prompt by now.", "None, there should be no need for one."}
	}
	return s.Deprecated
}
