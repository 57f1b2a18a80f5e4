package runlog

import (
	"path"
	"slices"
	"strings"

	"volant/controller/report/record"
)

// Paths makes the file names of a run relative to its project.
type Paths struct {
	roots []string // each ends with a slash; the longest first
}

const maxRoots = 16

// PathsOf finds the directory of a run, and those of the roles and collections outside it.
func PathsOf(r *record.Report) Paths {
	var p Paths
	if len(r.Dir) > 1 {
		p.roots = []string{r.Dir + "/"}
	}
	for _, t := range r.Tasks {
		if !path.IsAbs(p.File(t.Path)) || len(p.roots) == maxRoots {
			continue
		}
		for _, marker := range []string{"/ansible_collections/", "/roles/"} {
			if i := strings.Index(t.Path, marker); i > 0 {
				p.roots = append(p.roots, t.Path[:i+1])
				break
			}
		}
	}
	slices.SortFunc(p.roots, func(a, b string) int { return len(b) - len(a) })
	return p
}

// File returns the relative name of a file of the controller.
func (p Paths) File(name string) string {
	for _, root := range p.roots {
		if rest, ok := strings.CutPrefix(name, root); ok {
			return rest
		}
	}
	return name
}

// Text shortens the file names in a message. It leaves those in directories such as /etc and
// /home/ana alone, because the message may be about a file of a host.
func (p Paths) Text(s string) string {
	for _, root := range p.roots {
		if parent := path.Dir(path.Clean(root)); parent == "/" || parent == "/home" || !strings.Contains(s, root) {
			continue
		}
		var b strings.Builder
		for {
			before, after, found := strings.Cut(s, root)
			b.WriteString(before)
			if !found {
				break
			}
			escaped := strings.HasSuffix(before, `\t`) || strings.HasSuffix(before, `\n`)                  // in JSON
			if before != "" && !escaped && !strings.ContainsAny(before[len(before)-1:], " \t\n'\"`([=,") { // inside another path
				b.WriteString(root)
			}
			s = after
		}
		s = b.String()
	}
	return s
}

// Diff shortens the file names in the headers of a diff.
func (p Paths) Diff(diff string) string {
	var b strings.Builder
	for line := range strings.Lines(diff) {
		if strings.HasPrefix(line, "+++ after: ") {
			line = p.Text(line)
			if strings.Contains(line, "/ansible-local-") { // a rendered template, in another directory for each host
				line = "+++ after: " + path.Base(line)
			}
		}
		b.WriteString(line)
	}
	return b.String()
}
