package undo

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// maxWebModule bounds the bytes of a module that are searched for its directives.
const maxWebModule = 8 << 20

// addUsedWebModules keeps a package with a module of a web server if newer configuration has one
// of its directives. The check of the services comes too late, since packages cannot be put back.
func addUsedWebModules(ctx context.Context, p *plan) {
	for it := range p.undecided(wire.ChangePackage) {
		if !it.New || !strings.Contains(it.Name, "mod") {
			continue
		}
		pkg := system.ReadPackages(ctx, []string{it.Name})[it.Name]
		if pkg == nil {
			continue
		}

		for _, path := range pkg.Paths {
			server, isModule := strings.CutSuffix(filepath.Dir(path), "/modules")
			if !isModule || filepath.Ext(path) != ".so" {
				continue
			}
			if file := userOfModule(p, path, "/etc/"+filepath.Base(server), it.Time); file != "" {
				it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: file + " is newer and may use its module"}
			}
		}
	}
}

// userOfModule returns a file in dir that was edited after a time and has a directive that is among
// the strings of a module, or "".
func userOfModule(p *plan, module, dir string, since int64) (user string) {
	code := usage.Head(module, maxWebModule)
	endsDirective := func(r rune) bool { return strings.ContainsRune("\n;{}", r) }
	_ = filepath.WalkDir(dir, func(file string, _ fs.DirEntry, _ error) error { // it returns none
		target, _ := usage.Follow(file)
		i, ofRun := p.index[subject{wire.ChangeFile, target}]
		restored := ofRun && p.host.Items[i].Origin != decide.LaterRun && !p.host.Items[i].Edited
		info, err := os.Stat(target)
		newer := err == nil && info.Mode().IsRegular() && info.ModTime().UnixNano() > since
		if restored || !newer {
			return nil
		}

		for directive := range strings.FieldsFuncSeq(string(readStart(target)), endsDirective) {
			words := strings.Fields(directive)
			if len(words) > 1 && len(words[0]) > 2 && bytes.Contains(code, []byte("\x00"+words[0]+"\x00")) {
				user = file
				return fs.SkipAll
			}
		}
		return nil
	})
	return user
}
