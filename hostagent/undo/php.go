package undo

import (
	"bytes"
	"context"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
	"volant/internal/lazyregexp"
	"volant/wire"
)

// maxSiteEntries bounds the search of each of siteDirs.
const maxSiteEntries = 200_000

var (
	siteDirs = []string{"/var/www", "/srv", "/home", "/opt"}

	phpSettings = []string{
		"/etc/php/*/fpm/php.ini", "/etc/php/*/fpm/*.d/*", "/etc/php.ini", "/etc/php.d/*", "/etc/php-fpm.d/*",
	}

	// phpCall matches the use of a function or class.
	phpCall      = lazyregexp.New(`(\w{4,})\s*(?:\(|::)`)
	noTimestamps = lazyregexp.New(`(?im)^[^;\n]*opcache\.validate_timestamps\]?\s*=\s*"?(0|off|false|no)\b`)
)

// addUsedPHPExtensions keeps a package with an extension of PHP if a newer script may call it. The
// check of the web sites comes too late, since packages cannot be put back.
func addUsedPHPExtensions(ctx context.Context, p *plan) {
	if p.host.Lockout && !p.sim.opt.Applications.haveOtherCause(p.host.Items) {
		return
	}

	scripts := sync.OnceValue(func() []string { return otherPHPScripts(ctx, p) })
	for it := range p.undecided(wire.ChangePackage) {
		pkg := p.packages[it.Name]
		if pkg == nil {
			continue
		}

		for _, path := range pkg.Paths {
			if filepath.Ext(path) != ".so" || !strings.Contains(path, "/php/") {
				continue
			}
			if script := callerOfExtension(path, scripts(), it.Time); script != "" {
				it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: script + " is newer and may use its extension"}
				break
			}
		}
	}
}

// otherPHPScripts returns the scripts in siteDirs, except those that are as the run left them.
func otherPHPScripts(ctx context.Context, p *plan) (scripts []string) {
	for _, dir := range siteDirs {
		entries := 0
		_ = filepath.WalkDir(dir+"/", func(file string, _ fs.DirEntry, _ error) error { // it returns none
			entries++
			if entries > maxSiteEntries || ctx.Err() != nil {
				return fs.SkipAll
			}

			i, known := p.index[subject{wire.ChangeFile, file}]
			ofRun := known && p.host.Items[i].Origin != decide.LaterRun && !p.host.Items[i].Edited
			if filepath.Ext(file) == ".php" && !ofRun {
				scripts = append(scripts, file)
			}
			return nil
		})
	}
	return scripts
}

// callerOfExtension returns a script that changed after a time and calls a name that is among the
// strings of an extension, or "".
func callerOfExtension(extension string, scripts []string, since int64) string {
	code := usage.Head(extension, maxWebModule)
	tried := map[string]bool{}
	for _, script := range scripts {
		if changeTime(script).UnixNano() <= since { // an archive brings its own modification times
			continue
		}
		for _, call := range phpCall.FindAllStringSubmatch(string(readStart(script)), -1) {
			name := call[1]
			if !tried[name] && bytes.Contains(code, []byte(name+"\x00")) {
				return script
			}
			tried[name] = true
		}
	}
	return ""
}

// cachesRestoredScripts reports whether a service is PHP-FPM, and does not notice that the plan
// restores scripts.
func cachesRestoredScripts(p *plan, service string) bool {
	if !strings.HasPrefix(service, "php") || !strings.Contains(service, "fpm") {
		return false
	}
	for i, it := range p.host.Items {
		if filepath.Ext(it.Name) == ".php" && !it.New && p.decided.Items[i].Verb == decide.Restore {
			return slices.ContainsFunc(phpSettings, disablesTimestamps)
		}
	}
	return false
}

func disablesTimestamps(pattern string) bool {
	files, _ := filepath.Glob(pattern) // the pattern is valid
	return slices.ContainsFunc(files, func(file string) bool {
		target, _ := usage.Follow(file)
		return noTimestamps.MatchString(string(usage.Head(target, maxWebModule)))
	})
}
