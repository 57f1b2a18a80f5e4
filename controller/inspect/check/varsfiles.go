package check

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/lang/yaml"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// ifLoaded is added to a message about a file of variables.
const ifLoaded = " A run fails if it loads this file."

// warnInvalidVariables warns if a file of variables is not valid YAML, or has no mapping. Older
// versions of ansible-core accept a list in vars_files, so listAllowed suppresses that warning.
func (c *checker) warnInvalidVariables(path string, listAllowed bool) {
	start := value.Pos{File: path, Line: 1, Column: 1}
	data, err := os.ReadFile(path)
	if err != nil {
		return // the user of a run may be able to read it
	}
	encrypted := yaml.IsEncrypted(data)
	if encrypted {
		if c.vaults == nil {
			return
		}
		c.vaults.note(path, data)
		if data, err = c.vaults.keys.Decrypt(data, path); err != nil {
			return // it is counted
		}
	}
	content, err := yaml.Load(data, yaml.Options{File: path})
	_, isMapping := content.(*value.Dict)
	_, isList := content.(*value.List)
	switch {
	case err == nil && (isMapping || !value.Truth(content) || (isList && listAllowed)):
	case encrypted:
		c.warn("The content of this vault is not a valid YAML mapping."+ifLoaded, start)
	case err != nil:
		c.warn(strings.TrimSuffix(usererr.Brief(err), ".")+"."+ifLoaded, cmp.Or(posOf(err), start))
	default:
		c.warn("A file of variables must contain a mapping."+ifLoaded, start)
	}
}

// warnInvalidInventoryVariables checks the files in group_vars and host_vars of a directory.
func (c *checker) warnInvalidInventoryVariables(dir string) {
	for _, name := range []string{"group_vars", "host_vars"} {
		root := filepath.Join(dir, name)
		_ = filepath.WalkDir(root+"/", func(path string, d fs.DirEntry, err error) error {
			if err != nil || filepath.Clean(path) == root {
				return nil //nolint:nilerr // most directories have no such files
			}
			ignored := strings.HasPrefix(d.Name(), ".") || strings.HasSuffix(d.Name(), "~")
			if d.IsDir() && ignored {
				return fs.SkipDir
			}
			if !ignored && isRegularFile(path) && c.isVariablesName(d.Name(), filepath.Dir(path) == root) {
				c.warnInvalidVariables(path, false)
			}
			return nil
		})
	}
}

// isVariablesName reports whether a run may load a file of this name. At the top of group_vars or
// host_vars, a file without an extension must be named after a known group or host.
func (c *checker) isVariablesName(name string, atTop bool) bool {
	extension := filepath.Ext(name)
	switch {
	case slices.Contains([]string{".yml", ".yaml", ".json"}, extension):
		return true
	case atTop:
		return slices.Contains(c.spelling.hosts, name) || name == "all"
	}
	return extension == ""
}
