package run

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/yaml"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// defaultFilters is the plugin filter file that applies without plugin_filters_cfg.
const defaultFilters = "/etc/ansible/plugin_filters.yml"

// rejectedModules returns the module_rejectlist of the plugin filter file. A file that
// cannot be used causes a warning and rejects nothing.
func (p *Project) rejectedModules() ([]string, error) {
	configured := p.Config.String("PLUGIN_FILTERS_CFG")
	path := cmp.Or(configured, defaultFilters)
	skip := func(format string, args ...any) ([]string, error) {
		p.tell().Note(format, append([]any{path}, args...)...)
		return nil, nil
	}
	if _, err := os.Stat(path); err != nil {
		if configured == "" {
			return nil, nil
		}
		return skip("The plugin filter file, %s does not exist. Skipping.")
	}
	data, _, err := (&yaml.Files{Sink: p.tell()}).LoadFile(path) // p.Files does not exist yet
	if err != nil {
		return skip("The plugin filter file, %s was not parsable. Skipping: %s", err)
	}
	d, _ := data.(*value.Dict)
	version, ok := d.Get("filter_version")
	if !ok {
		return skip("The plugin filter file, %s was invalid. Skipping.")
	}
	if strings.TrimSpace(value.Str(version)) != "1.0" {
		return skip("The plugin filter file, %s was a version not recognized by this version of Ansible. Skipping.")
	}
	list, ok := d.Lookup("module_rejectlist").(*value.List)
	if !ok {
		return skip("Unable to parse the plugin filter file %s as module_rejectlist is not a list. Skipping.")
	}
	names := playbook.TextList(list)
	if slices.Contains(names, "stat") {
		return nil, usererr.New(usererr.Generic, value.Pos{}, "The stat module was specified in the module reject list file, %s, but"+
			" Ansible will not function without the stat module.  Please remove stat from the reject list.", path)
	}
	return names, nil
}
