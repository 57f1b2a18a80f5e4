package undo

import (
	"bytes"
	"context"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
)

// maxPluginSearch bounds the bytes of a service's data that are searched for the names of plugins.
const maxPluginSearch = 64 << 20

// addUsedPlugins keeps a file with which the run loaded a plugin into a database, if data that was
// written since names that plugin, as the definition of a table names its engine.
func (p dataSurvey) addUsedPlugins(ctx context.Context, it *decide.Item, chain []*entry) {
	if it.Obstacle != nil || !decide.IsConfig(it.Name) {
		return
	}
	old, _ := p.oldContent(chain)
	plugins := decide.NewPlugins(old, readStart(it.Name))
	if len(plugins) == 0 {
		return
	}

	budget := maxPluginSearch
	namesPlugin := func(path string, st *unix.Stat_t) bool {
		// Large files have rows rather than definitions.
		if budget <= 0 || st.Size > maxMentionFile || st.Mtim.Nano() <= it.Time || isLog(path) {
			return false
		}
		content := bytes.ToLower(readStart(path))
		budget -= max(len(content), minMentionCost)
		return slices.ContainsFunc(plugins, func(name string) bool { return bytes.Contains(content, []byte(name)) })
	}
	for _, dir := range dataDirs(p.oldServicesOf(it.Name)) {
		if found := p.findData(ctx, dir, namesPlugin); found != "" {
			keepForData(it, dir, "it loads a plugin that "+found+" may have come to need")
			return
		}
	}
}

// dataDirs returns the directories in which services work or have databases open.
func dataDirs(services []*usage.Service) (dirs []string) {
	for _, s := range services {
		for _, process := range s.Processes {
			if usage.IsDataDir(process.Dir) {
				dirs = append(dirs, process.Dir)
			}
			for _, file := range process.Writes {
				if usage.IsDatabase(file) && !within(file, process.Dir) {
					dirs = append(dirs, filepath.Dir(file))
				}
			}
		}
	}
	slices.Sort(dirs)
	return slices.DeleteFunc(slices.Compact(dirs), usage.IsShared)
}
