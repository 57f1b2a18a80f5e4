package decide

import (
	"maps"
	"slices"
	"strings"
)

var (
	// placeOptions say where a database has its data. One that only the old or the present content
	// has may repeat the default, so it does not count.
	placeOptions = []string{"data_directory", "datadir", "dbfilename", "dbpath", "dir"}

	// storageOptions say how it stores its data, or whose data it has.
	storageOptions = []string{
		"appendonly", "databases", "encrypt_binlog", "file_key_management_filename", "innodb_encrypt_log", "innodb_encrypt_tables",
		"loadmodule", "lower_case_table_names", "plugin_load", "plugin_load_add", "replicaof", "save", "slaveof",
	}
)

// ChangedStorageOption returns an option in which two versions of a file differ, and with whose old
// value a database may not find the data that it has written since. It returns "" if there is none.
func ChangedStorageOption(old, now []byte) string {
	before, after := storageSettings(old), storageSettings(now)
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, option := range slices.Sorted(maps.Keys(all)) {
		inBoth := before[option] != "" && after[option] != ""
		if before[option] != after[option] && (inBoth || !slices.Contains(placeOptions, option)) {
			return option
		}
	}
	return ""
}

// storageSettings returns the values of those options, without the ones that are the default.
func storageSettings(content []byte) map[string]string {
	settings := map[string]string{}
	for line := range strings.Lines(string(content)) {
		line = strings.TrimSpace(line)
		end := 0
		for end < len(line) && line[end] != ' ' && line[end] != '\t' && line[end] != '=' && line[end] != ':' {
			end++
		}
		option := strings.ReplaceAll(strings.ToLower(line[:end]), "-", "_")
		if !slices.Contains(placeOptions, option) && !slices.Contains(storageOptions, option) {
			continue
		}

		value, _, _ := strings.Cut(line[end:], "#")
		value = strings.TrimSuffix(strings.Trim(value, " \t=:\"'"), "/")
		switch {
		case option == "save" && value != "", option == "databases" && value == "16":
			// Any schedule of snapshots has all data after a restart. Redis defaults to 16.
			delete(settings, option)
		case slices.Contains([]string{"0", "no", "off"}, strings.ToLower(value)):
			delete(settings, option)
		default:
			settings[option] += "=" + value
		}
	}
	return settings
}

// RemovesLine reports whether the old content of a file has a line that the present one lacks.
func RemovesLine(old, now []byte) bool {
	present := ruleLines(now)
	for line := range ruleLines(old) {
		if present[line] == nil {
			return true
		}
	}
	return false
}
