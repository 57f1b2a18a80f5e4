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
	"volant/hostagent/undo/system"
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
		"/etc/php/*/apache2/php.ini", "/etc/php/*/apache2/conf.d/*",
	}

	// phpName matches a name, with what marks it as a variable or member, and as being called.
	phpName      = lazyregexp.New(`(\$|->)?(\w+)\s*(\(|::)?`)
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
			provides := sync.OnceValue(func() nameTest { return namesOfExtension(ctx, path) })
			if script := callerOfExtension(provides, scripts(), it.Time); script != "" {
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

// callerOfExtension returns a script that changed after a time and uses an extension, or "".
func callerOfExtension(provides func() nameTest, scripts []string, since int64) string {
	for _, script := range scripts {
		if changeTime(script).UnixNano() <= since { // an archive brings its own modification times
			continue
		}
		for _, match := range phpName.FindAllStringSubmatch(string(readStart(script)), -1) {
			global, name, called := match[1] == "", match[2], match[3] != ""
			if global && provides()(name, called) {
				return script
			}
		}
	}
	return ""
}

// nameTest reports whether a name in a script may be a function or class of an extension.
type nameTest func(name string, called bool) bool

// namesOfExtension asks PHP about the extension in a file.
func namesOfExtension(ctx context.Context, file string) nameTest {
	extension := strings.TrimSuffix(filepath.Base(file), ".so")
	names, known := system.PHPNames(ctx, extension)
	if !known {
		return stringsOfExtension(file)
	}
	return listedNames(extension, names)
}

// listedNames accepts the functions, classes and outermost namespaces of an extension.
func listedNames(extension string, names []string) nameTest {
	if driver, ok := strings.CutPrefix(extension, "pdo_"); ok { // it has no names of its own
		names = append(names, "PDO", driver)
	}
	spellings := map[string]string{}
	for _, qualified := range names {
		name, _, _ := strings.Cut(qualified, `\`)
		spellings[strings.ToLower(name)] = name
	}
	return func(name string, called bool) bool {
		spelling, ok := spellings[strings.ToLower(name)]
		return ok && (called || name == spelling)
	}
}

// stringsOfExtension accepts the call of any string in a file.
func stringsOfExtension(file string) nameTest {
	const minLength = 4
	code := usage.Head(file, maxWebModule)
	found := map[string]bool{}
	return func(name string, called bool) bool {
		if !called || len(name) < minLength {
			return false
		}
		if _, tried := found[name]; !tried {
			found[strings.Clone(name)] = bytes.Contains(code, []byte(name+"\x00"))
		}
		return found[name]
	}
}

// cachesRestoredScripts reports whether a service runs PHP, and does not notice that the plan
// restores scripts.
func cachesRestoredScripts(p *plan, service string) bool {
	if !runsPHP(service) {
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
