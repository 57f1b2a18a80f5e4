package runindex

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"

	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/controller/server/status/inputs"
	"volant/controller/server/storage/store"
)

// content has the digests of what a run was made of.
type content struct {
	run       *store.IndexedRun
	files     map[string]string // by name in the project
	variables map[string]string // of the inventory, by host; they depend on the run's directory
	// inputs is record.Files.Inputs. Under hostPrefix and its name, it also has each host's
	// place in the ranges and the portable digest of its variables. Older runs lack it.
	inputs map[string]string
}

const hostPrefix = "host "

func contentOf(r *record.Report) *content {
	c := &content{files: r.Files}
	if r.Hosts == nil {
		return c
	}
	hosts := r.Hosts.Hosts
	c.variables, c.inputs = map[string]string{}, maps.Clone(r.Inputs)
	// Remediation compares the sets of inputs, where a target would count as another task.
	maps.DeleteFunc(c.inputs, func(part, _ string) bool { return strings.HasPrefix(part, events.TargetPrefix) })
	// Only the hosts of a run are compared with it. A slice would otherwise store the fleet.
	own := setOf(hostsOf(r))
	placesOf := func(members string) []int {
		return slices.DeleteFunc(record.Numbers(members, len(hosts)), func(i int) bool { return isLimited(r) && !own[hosts[i]] })
	}
	for digest, members := range r.HostVariables {
		for _, i := range placesOf(members) {
			c.variables[hosts[i]] = digest
		}
	}
	for digest, members := range r.PortableVariables {
		for _, i := range placesOf(members) {
			if c.inputs == nil {
				c.inputs = map[string]string{}
			}
			c.inputs[hostPrefix+hosts[i]] = strconv.Itoa(i) + " " + digest
		}
	}
	return c
}

// comparison compares the content of a check run with that of a baseline.
type comparison struct {
	was, now *content
	// sameKey reports that the digests were made with the same key. If not, only commits can
	// be compared.
	sameKey bool
	files   []string          // that differ
	ranges  map[string]ranges // of was.inputs, parsed on demand

	changed *inputs.Comparison // the secrets, groups and variables that the baseline has read; may be nil
	// beforeRestore says that the host may have had runs since the baseline that the database has
	// lost.
	beforeRestore bool
}

func compare(ctx context.Context, tx *store.Tx, baseline *store.IndexedRun, now *content) (c *comparison, err error) {
	was := &content{run: baseline}
	for values, key := range map[*map[string]string]string{&was.files: baseline.Files, &was.variables: baseline.HostVariables, &was.inputs: baseline.Inputs} {
		if *values, err = tx.Content(ctx, key); err != nil {
			return nil, err
		}
	}
	c = &comparison{was: was, now: now, ranges: map[string]ranges{}}
	c.sameKey = baseline.Controller != "" && baseline.Controller == now.run.Controller && was.files != nil && now.files != nil
	// A file that only one run read says nothing, since other tasks run in check mode or on a
	// host in another state. Whatever names a new file has changed too, except for variable files.
	for _, pair := range [][2]map[string]string{{was.files, now.files}, {now.files, was.files}} {
		for path, digest := range pair[0] {
			other, inBoth := pair[1][path]
			if other == digest {
				c.sameKey = true // servers that share a database share the key
			} else if kind, _ := variableFile(path); inBoth || kind != "" {
				c.files = append(c.files, path)
			}
		}
	}
	return c, nil
}

// pending reports whether a change of the project explains a finding on a host.
func (c *comparison) pending(host string, groups []string, f *record.Finding) bool {
	if c.beforeRestore {
		return true
	}
	was, now := c.was.run, c.now.run
	placeText, wasVariables, _ := strings.Cut(c.was.inputs[hostPrefix+host], " ")
	_, nowVariables, _ := strings.Cut(c.now.inputs[hostPrefix+host], " ")
	var ranBefore, namesDirectory bool
	if place, err := strconv.Atoi(placeText); err == nil {
		for _, input := range f.Inputs[host] {
			task, digest, _ := strings.Cut(input, "/")
			if c.hadInput(digest, place) {
				return false
			}
			ranBefore = ranBefore || c.hadInput(task, place)
			namesDirectory = namesDirectory || strings.HasSuffix(digest, "@")
		}
	}
	// The task's input is different or unknown. Facts and registered results change it too, so
	// the project must have changed in a way that can affect it.
	switch {
	case len(c.changed.Changes(host)) > 0:
		return true
	case !c.sameKey:
		return was.Commit != now.Commit && was.Commit != "" && now.Commit != "" && !was.Dirty && !now.Dirty
	case was.Variables != now.Variables, namesDirectory && was.Directory != now.Directory,
		wasVariables != nowVariables && wasVariables != "" && nowVariables != "",
		was.Directory == now.Directory && c.was.variables[host] != c.now.variables[host]:
		return true
	}
	return slices.ContainsFunc(c.files, func(path string) bool {
		switch kind, name := variableFile(path); kind {
		case "host_vars":
			return name == host
		case "group_vars":
			return name == "all" || slices.Contains(groups, name) || name == "ungrouped" && len(groups) == 0
		}
		role := roleOf(path)
		return ranBefore || f.Path == "" || role == "" || role == roleOf(f.Path) || strings.HasPrefix(f.Task, role+" : ")
	})
}

func (c *comparison) hadInput(digest string, host int) bool {
	if _, ok := c.ranges[digest]; !ok {
		c.ranges[digest] = parseRanges(c.was.inputs[digest])
	}
	return c.ranges[digest].has(host)
}

// below returns the rest of a path after its last directory named dir.
func below(dir, path string) (rest string, found bool) {
	i := strings.LastIndex("/"+path, "/"+dir+"/")
	if i < 0 {
		return "", false
	}
	return path[i+len(dir)+1:], true
}

// roleOf returns the role that a file belongs to, or "".
func roleOf(path string) string {
	rest, _ := below("roles", path)
	role, _, _ := strings.Cut(rest, "/")
	return role
}

// variableFile returns "host_vars" or "group_vars" and whose variables a file has. Both are ""
// for other files.
func variableFile(path string) (kind, name string) {
	for _, kind := range []string{"host_vars", "group_vars"} {
		if rest, ok := below(kind, path); ok {
			name, _, isDir := strings.Cut(rest, "/")
			if ext := filepath.Ext(name); !isDir && slices.Contains([]string{".yml", ".yaml", ".json"}, ext) {
				name = strings.TrimSuffix(name, ext)
			}
			return kind, name
		}
	}
	return "", ""
}

// ranges is a parsed record.Ranges. Unlike record.Numbers, it is no larger than its text.
type ranges [][2]int

func parseRanges(text string) (r ranges) {
	for part := range strings.SplitSeq(text, ",") {
		first, last, _ := strings.Cut(part, "-")
		if from, err := strconv.Atoi(first); err == nil {
			to, _ := strconv.Atoi(cmp.Or(last, first)) // an error would be allocated for each single number
			r = append(r, [2]int{from, max(from, to)})
		}
	}
	return r
}

func (r ranges) has(n int) bool {
	i := sort.Search(len(r), func(i int) bool { return r[i][1] >= n })
	return i < len(r) && r[i][0] <= n
}
