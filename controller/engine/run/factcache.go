package run

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/controller/project/compat"
	"volant/controller/project/lang/vars"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// cache returns the fact cache, or nil if there is none.
func (p *Project) cache() vars.Cache {
	name := p.Config.String("CACHE_PLUGIN")
	switch strings.TrimPrefix(name, "ansible.builtin.") {
	case "", "memory":
		return nil
	case "jsonfile":
		dir := p.cacheDir()
		if dir == "" {
			p.tell().Note("error, 'jsonfile' cache plugin requires the 'fact_caching_connection' config option to be set (to a writeable directory path)")
			return nil
		}
		dir = p.Absolute(dir)
		if _, err := os.Stat(dir); err != nil && p.Trace != nil { // inspecting creates nothing
			return nil
		}
		if text := cacheDirFault(dir); text != "" {
			p.tell().Note("%s", text)
			return nil
		}
		persist, err := p.Config.Option("cache", "jsonfile", "persist_metadata", nil, nil)
		if err != nil {
			p.tell().Warning(err)
			return nil
		}
		files := p.jsonFiles(dir)
		files.Plain, files.Before219 = persist.Value == false, compat.Predates(p.Config.Behavior.String())
		return &files
	}
	return &pythonCache{p: p, name: name}
}

// cacheDir returns the directory of the jsonfile cache as it is configured, or "".
func (p *Project) cacheDir() string {
	return os.Expand(p.Config.String("CACHE_PLUGIN_CONNECTION"), func(name string) string {
		if v, ok := p.Getenv(name); ok {
			return v
		}
		return "${" + name + "}"
	})
}

// jsonFiles returns the jsonfile cache in dir, in the default format.
func (p *Project) jsonFiles(dir string) vars.JSONFiles {
	prefix := ""
	if p.Config.IsSet("CACHE_PLUGIN_PREFIX") {
		prefix = p.Config.String("CACHE_PLUGIN_PREFIX")
	}
	return vars.JSONFiles{
		HashNames: p.Config.Behavior.Has(compat.CacheKeysHashed),
		Dir:       dir, Prefix: prefix, Sink: p.tell(), KeepCorrupt: p.Trace != nil,
		Timeout: time.Duration(p.Config.Int("CACHE_PLUGIN_TIMEOUT")) * time.Second,
	}
}

// CachedFacts returns what the jsonfile cache has of a host, in the format of each version of
// ansible-core. It changes no file.
func (p *Project) CachedFacts(host string) []*value.Dict {
	dir := p.cacheDir()
	if dir == "" {
		return nil
	}
	dirs := []string{p.Absolute(dir)}
	if uri, err := p.Config.Option("cache", "jsonfile", "_uri", nil, nil); err == nil {
		dirs = append(dirs, p.Absolute(value.Str(uri.Value))) // it may be relative to ansible.cfg
	}
	var entries []*value.Dict
	for _, dir := range slices.Compact(dirs) {
		files := p.jsonFiles(dir)
		files.Sink, files.KeepCorrupt = usererr.Discard, true
		for _, files.Plain = range []bool{false, true} {
			for _, files.HashNames = range []bool{false, true} {
				if facts := files.Get(host); facts != nil {
					entries = append(entries, facts)
				}
			}
		}
	}
	return entries
}

// cacheDirFault creates the directory of cached facts, and returns ansible-core's message if it cannot
// be used, or "".
func cacheDirFault(dir string) string {
	_, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		if err := os.MkdirAll(dir, 0o777); err != nil { //nolint:gosec // shared as the operator's umask says
			return fmt.Sprintf("Error in 'jsonfile' cache plugin while trying to create cache dir %s: %s", value.Repr(dir), value.OSError(err, dir))
		}
		return ""
	}
	if unix.Access(dir, unix.R_OK|unix.W_OK|unix.X_OK) != nil {
		return fmt.Sprintf("error in 'jsonfile' cache, configured path (%s) does not have necessary permissions (rwx), disabling plugin", dir)
	}
	return ""
}
