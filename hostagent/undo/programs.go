package undo

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/undo/decide"
	"volant/internal/mounts"
	"volant/wire"
)

// starterPatterns match the files through which administrators have programs started.
var starterPatterns = []string{
	"/etc/systemd/system/*.service", "/etc/systemd/system/*.service.d/*.conf",
	"/etc/cron.*/*", "/var/spool/cron/*", "/var/spool/cron/crontabs/*", "/etc/crontabs/*", "/etc/periodic/*/*",
}

// localPrograms matches the scripts that administrators start themselves.
const localPrograms = "/usr/local/*bin/*"

// addProgramUsers keeps a new package if something newer than the run names one of its programs: a
// unit, a cron job, a script that they start, a local program, or the script of a later run.
func (p *plan) addProgramUsers(ctx context.Context, d *directory, log string) {
	packages := map[string]*decide.Item{} // by the paths and names of their programs
	for i := range p.host.Items {
		it := &p.host.Items[i]
		for _, file := range it.Files {
			if it.New && !it.Done && strings.HasSuffix(filepath.Dir(file), "bin") {
				packages[file] = it
				packages[filepath.Base(file)] = it
			}
		}
	}
	logs := d.stat([]string{log + logSuffix}, logSuffix)
	if len(packages) == 0 || len(logs) == 0 {
		return
	}

	s := starterScan{since: logs[0].modified, budget: maxMentionBytes}
	s.ofRun = func(file string) bool {
		i, ok := p.index[subject{wire.ChangeFile, file}]
		return ok && p.host.Items[i].Obstacle == nil
	}
	s.found = func(file, word string) {
		if it := packages[word]; it != nil && it.Obstacle == nil {
			reason := file + " came into use after the run, and names its program " + filepath.Base(word)
			it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: reason}
		}
	}
	for _, pattern := range starterPatterns {
		starters, _ := filepath.Glob(pattern) // the patterns are valid
		for _, file := range starters {
			s.scan(ctx, file, 0, false)
		}
	}

	scripts, _ := filepath.Glob(localPrograms) // the pattern is valid
	for _, it := range p.host.Items {
		if it.Kind == wire.ChangeFile && it.Run != "" {
			scripts = append(scripts, it.Name)
		}
	}
	for _, file := range scripts {
		s.scan(ctx, file, 1, false)
	}
}

// starterScan finds the words in the commands that were put into use after a time.
type starterScan struct {
	since  time.Time
	budget int
	ofRun  func(file string) bool // the undo restores it
	found  func(file, word string)
}

// scan reads a unit or crontab at depth 0, and a script below. newer says that one above is new.
func (s *starterScan) scan(ctx context.Context, file string, depth int, newer bool) {
	const maxDepth = 2
	if depth > maxDepth || s.budget <= 0 || ctx.Err() != nil || mounts.Current().Holds(file) {
		return
	}
	file, err := filepath.EvalSymlinks(file)
	if err != nil || s.ofRun(file) || isLog(file) || within(file, "/proc") || within(file, "/sys") {
		return
	}
	info, err := os.Lstat(file)
	if err != nil || info.Size() > maxMentionFile/8 {
		return
	}

	content := readStart(file)
	s.budget -= max(len(content), minMentionCost)
	isScript := bytes.HasPrefix(content, []byte("#!")) || filepath.Ext(file) == ".sh"
	if depth > 0 && !isScript {
		return
	}
	if bytes.Contains(content, []byte("[Service]")) && !isScript {
		content = unitCommands(content)
	}

	newer = newer || info.ModTime().After(s.since)
	for _, word := range decide.Words(content) {
		if newer {
			s.found(file, word)
		}
		if filepath.IsAbs(word) {
			s.scan(ctx, word, depth+1, newer)
		}
	}
}

// unitCommands returns the lines of a unit that start programs.
func unitCommands(unit []byte) []byte {
	lines := slices.Collect(bytes.Lines(bytes.ReplaceAll(unit, []byte("\\\n"), []byte(" "))))
	lines = slices.DeleteFunc(lines, func(line []byte) bool { return !bytes.HasPrefix(bytes.TrimSpace(line), []byte("Exec")) })
	return bytes.Join(lines, nil)
}
