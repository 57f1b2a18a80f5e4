package runindex

import (
	"cmp"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/internal/shorten"
)

const (
	maxTitle = 500
	// maxKey is the longest name that is indexed as it is. PostgreSQL limits keys to 2,700 bytes.
	maxKey = 2000
)

// JobName returns the job that a run belongs to: a playbook of a project, with the tags if only a part is run.
// It is "" for one-off runs, such as ad hoc commands.
func JobName(s *record.Summary) string {
	if s.Command == "adhoc" || s.Command == undoCommand && (s.Job == "" || strings.HasSuffix(s.Job, "/adhoc")) {
		return ""
	}
	if s.Job != "" {
		return clipped(s.Job, maxTitle)
	}
	if s.Hosts == nil || len(s.Playbooks) == 0 {
		return ""
	}
	// Checkouts of the same project have different paths, for example in CI.
	project := filepath.Base(s.Dir)
	var names []string
	for _, p := range s.Playbooks {
		if rel, err := filepath.Rel(s.Dir, p); filepath.IsAbs(p) && err == nil {
			p = rel
		}
		if p = path.Clean(p); strings.HasPrefix(p, "../") { // of another project
			project, p = "", path.Base(path.Dir(p))+"/"+path.Base(p)
		}
		names = append(names, p)
	}
	name := path.Join(project, strings.Join(names, ", "))
	if len(s.Tags) > 0 && !slices.Equal(s.Tags, []string{"all"}) {
		name += " --tags " + strings.Join(s.Tags, ",")
	}
	if len(s.SkipTags) > 0 {
		name += " --skip-tags " + strings.Join(s.SkipTags, ",")
	}
	return clipped(name, maxTitle)
}

// InventoryName identifies an inventory of a project, wherever its checkout is.
func InventoryName(s *record.Summary) string {
	if s.Hosts == nil {
		return ""
	}
	var names []string
	for _, i := range s.Inventory {
		if rel, err := filepath.Rel(s.Dir, i); filepath.IsAbs(i) && err == nil && filepath.IsLocal(rel) {
			i = rel
		}
		if dir := filepath.Dir(i); filepath.Base(dir) == datadir.EnrolledByProject { // assigning hosts keeps their baselines
			if i = filepath.Join(filepath.Dir(dir), datadir.Enrolled); slices.Contains(names, i) {
				continue
			}
		}
		names = append(names, filepath.Clean(i))
	}
	return clipped(strings.Join(names, " "), maxTitle)
}

// Title says what a run ran.
func Title(s *record.Summary) string {
	name := JobName(s)
	if s.Command == undoCommand && s.Job != "" {
		name = "Undo of " + s.Job
	} else if name == "" && s.Command != undoCommand && s.Hosts != nil && s.Module != "" {
		name = s.Pattern + " -m " + s.Module
	}
	return clipped(cmp.Or(name, strings.Join(append([]string{"volant", s.Command}, s.Args...), " ")), maxTitle)
}

func clipped(s string, most int) string { return shorten.Text(record.Cell(s), most, "...") }

// keyOf shortens a name that is too long for an index, and keeps it unique.
func keyOf(name string) string {
	if len(name) <= maxKey {
		return name
	}
	return clipped(name, maxTitle) + store.Digest(name)
}

func keysOf(names []string) []string {
	keys := make([]string, len(names))
	for i, name := range names {
		keys[i] = keyOf(name)
	}
	return keys
}

// CompareNames orders web9 before web10.
func CompareNames(a, b string) int {
	if a == b {
		return 0
	}
	fullA, fullB := a, b
	same := commonPrefix(a, b)
	a, b = a[same:], b[same:]
	for a != "" && b != "" {
		x, y := digits(a), digits(b)
		if x > 0 && y > 0 {
			m, n := strings.TrimLeft(a[:x], "0"), strings.TrimLeft(b[:y], "0")
			if c := cmp.Or(cmp.Compare(len(m), len(n)), strings.Compare(m, n)); c != 0 {
				return c
			}
			a, b = a[x:], b[y:]
			continue
		}
		if a[0] != b[0] {
			return cmp.Compare(a[0], b[0])
		}
		a, b = a[1:], b[1:]
	}
	if a == b { // they differ in leading zeros at most
		return strings.Compare(fullA, fullB)
	}
	return cmp.Compare(len(a), len(b))
}

// commonPrefix returns the length of the start that two names share, without a number at its end.
func commonPrefix(a, b string) (length int) {
	for i := 0; i < len(a) && i < len(b) && a[i] == b[i]; i++ {
		if a[i] < '0' || a[i] > '9' {
			length = i + 1
		}
	}
	return length
}

func digits(s string) int {
	n := 0
	for n < len(s) && s[n] >= '0' && s[n] <= '9' {
		n++
	}
	return n
}
