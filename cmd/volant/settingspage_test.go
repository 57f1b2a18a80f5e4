package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"volant/controller/project/config"
)

const settingsHeader = "| key | default | example | meaning |\n| --- | --- | --- | --- |\n"

// settingsBySection returns the settings that have an effect. Those of the section "" cannot be
// in ansible.cfg.
func settingsBySection() (own []config.Setting, core map[string][]config.Setting) {
	core = map[string][]config.Setting{}
	for _, s := range config.Settings() {
		acted, _, _ := config.Standing(s.Name)
		switch {
		case s.Own():
			own = append(own, s)
		case acted && len(s.Ini) == 0:
			core[""] = append(core[""], s)
		case acted:
			core[s.Ini[0].Section] = append(core[s.Ini[0].Section], s)
		}
	}
	return own, core
}

// settingsText is the generated part of docs/reference/settings.md.
func settingsText(w io.Writer) {
	own, core := settingsBySection()
	fmt.Fprint(w, "## Volant settings\n\nThese are in the `[volant]` section. Settings with a variable can be set per group or host.\n\n"+settingsHeader)
	for _, s := range own {
		settingRow(w, s)
	}
	fmt.Fprint(w, "\n## Settings of ansible-core\n\nThese work as in ansible-core, apart from the [differences](compatibility.md#intentional-differences). "+
		"`volant config list` describes them, and a [table](../develop/core-settings.md) has their defaults.\n\n")
	delete(core, "")
	for _, section := range slices.Sorted(maps.Keys(core)) {
		var keys []string
		for _, s := range core[section] {
			keys = append(keys, s.Ini[0].Key)
		}
		fmt.Fprintf(w, "- **[%s]** %s\n", section, codes(keys))
	}
	ignoredText(w)
	inertText(w)
}

// coreSettingsText is the generated part of docs/develop/core-settings.md.
func coreSettingsText(w io.Writer) {
	_, core := settingsBySection()
	for _, section := range slices.Sorted(maps.Keys(core)) {
		title := "Section `[" + section + "]`"
		if section == "" {
			title = "Not in ansible.cfg"
		}
		fmt.Fprintf(w, "\n## %s\n\n%s", title, settingsHeader)
		for _, s := range core[section] {
			settingRow(w, s)
		}
	}
}

// ignoredText lists the settings without effect, grouped by the reason.
func ignoredText(w io.Writer) {
	fmt.Fprint(w, "\n## Settings without effect\n\n`volant config` validates and shows these settings, but runs ignore them. "+
		"Those marked *yes* cause a warning when set.\n\n"+
		"A playbook is refused where ignoring one would change a result without an error: with `collections_on_ansible_version_mismatch = error`, `old_plugin_cache_clear`, "+
		"a Jinja2 extension that is not part of Jinja2, or `allow_unsafe_lookups` before `core_behavior` 2.19.\n\n| settings | reason | warning |\n| --- | --- | --- |\n")
	for _, warned := range []bool{true, false} {
		names := map[string][]string{}
		for _, s := range config.Settings() {
			acted, why, warns := config.Standing(s.Name)
			ignored := !acted && !s.Own()
			if ignored && warns == warned {
				names[why] = append(names[why], s.Name)
			}
		}
		for _, why := range slices.Sorted(maps.Keys(names)) {
			row(w, codes(names[why]), why, yes(warned))
		}
	}
}

// inertText lists the variables and plugin options without effect.
func inertText(w io.Writer) {
	fmt.Fprint(w, "\n## Variables and plugin options without effect\n\nVolant honors every other variable of ansible-core's settings and of its shell, connection and "+
		"become plugins.\nThose marked *yes* give a warning once per run and in `volant check`, unless the value is the default.\n\n"+
		"| plugin or setting | variables, environment and keys | reason | warning |\n| --- | --- | --- | --- |\n")
	for _, in := range config.InertOptions {
		names := "all options"
		if in.Options != nil {
			var all []string
			for _, s := range in.Settings() {
				all = append(append(all, s.Vars...), s.Env...)
				for _, e := range s.Ini {
					all = append(all, "["+e.Section+"] "+e.Key)
				}
			}
			names = codes(all)
		}
		row(w, in.Kind+" "+code(in.Plugin), names, in.Why, yes(in.Warn))
	}
	for _, s := range config.Settings() {
		if acted, why, warns := config.Standing(s.Name); !acted && len(s.Vars) > 0 {
			row(w, code(s.Name), codes(s.Vars), why, yes(warns))
		}
	}
}

// settingRow has a setting under its key, with the variables that set it, too.
func settingRow(w io.Writer, s config.Setting) {
	words := wordsOf[s.Name]
	if s.Own() && len(s.Ini) > 1 {
		s.Text += " Aliases: " + codes(slices.Concat([]string{s.Ini[0].Key, s.Env[0]}, s.Vars[:len(s.Vars)/2])) + "."
		s.Ini, s.Env, s.Vars = s.Ini[1:], s.Env[1:], s.Vars[len(s.Vars)/2:]
	}
	key, example, meaning := code(s.Name), "", words.meaning
	if len(s.Ini) > 0 {
		key, example = code(s.Ini[0].Key), code(words.example)
	}
	if len(s.Env) > 0 {
		key += ", " + code(s.Env[0])
	}
	if s.Own() {
		meaning = s.Text
		for _, v := range s.Vars {
			key += ", variable " + code(v)
		}
	}
	row(w, key, settingDefault(s), example, meaning)
}

// settingDefault is a default as a user would write it.
func settingDefault(s config.Setting) string {
	text := ""
	switch d := s.Default.(type) {
	case nil:
	case []string:
		text = strings.Join(d, ",")
	default:
		text = fmt.Sprint(d)
	}
	if path, ok := strings.CutPrefix(text, `{{ ANSIBLE_HOME ~ "`); ok { // below the directory that the setting home names
		text = "~/.ansible" + strings.TrimSuffix(path, `" }}`)
	}
	if text == "" {
		return ""
	}
	if len(strings.Fields(text)) > 40 {
		return "see `volant config dump`"
	}
	return code(text)
}
