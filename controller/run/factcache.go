package run

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/controller/compat"
	"volant/controller/lang/vars"
	"volant/internal/py/value"
)

// cache returns the fact cache, or nil if there is none.
func (p *Project) cache() vars.Cache {
	name := p.Config.String("CACHE_PLUGIN")
	switch strings.TrimPrefix(name, "ansible.builtin.") {
	case "", "memory":
		return nil
	case "jsonfile":
		dir := os.Expand(p.Config.String("CACHE_PLUGIN_CONNECTION"), func(name string) string {
			if v, ok := p.Getenv(name); ok {
				return v
			}
			return "${" + name + "}"
		})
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
		prefix := ""
		if p.Config.IsSet("CACHE_PLUGIN_PREFIX") {
			prefix = p.Config.String("CACHE_PLUGIN_PREFIX")
		}
		persist, err := p.Config.Option("cache", "jsonfile", "persist_metadata", nil, nil)
		if err != nil {
			p.tell().Warning(err)
			return nil
		}
		return &vars.JSONFiles{
			Plain: persist.Value == false, HashNames: p.Config.Behavior.Has(compat.CacheKeysHashed),
			Dir: dir, Prefix: prefix, Sink: p.tell(), KeepCorrupt: p.Trace != nil,
			Timeout: time.Duration(p.Config.Int("CACHE_PLUGIN_TIMEOUT")) * time.Second,
		}
	}
	return &pythonCache{p: p, name: name}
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
