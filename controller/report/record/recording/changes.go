package recording

import (
	"io"
	"os"
	"path/filepath"
	"strings"

	"volant/controller/change"
	"volant/controller/engine/run"
	"volant/internal/forge"
	"volant/internal/jobenv"
)

// Changes returns the tracker for run.Request.Changes. It is nil if recording is turned off: undo
// needs the record, so such a run leaves no undo data. Call it before Hosts.
func (c *Recording) Changes(j *run.Project) (*change.Tracker, error) {
	if c == nil || (c.off && !c.notCreated) {
		if cfg := j.Config; cfg.IsSet("VOLANT_UNDO") && cfg.Bool("VOLANT_UNDO") && !cfg.Bool("VOLANT_RECORD") {
			j.Display.Note("The setting undo has no effect while record is off.")
		}
		return nil, nil
	}
	c.r.Metrics = j.Metrics
	rollout, _ := j.Getenv(jobenv.Rollout)
	return change.NewTracker(change.Options{
		Config: j.Config, StateDir: j.StateDir(), Record: c.r, User: c.user, Dir: j.Dir, Commit: c.commit, Metrics: j.Metrics, Warn: j.Display.Note,
		Rollout: rollout,
	})
}

// commit returns the project's commit, or "" if it is not known.
func (c *Recording) commit() string {
	if hash := c.head.Load(); hash != nil {
		return *hash
	}
	return ""
}

// readHead returns the commit of the repository at root without starting git, which may take longer
// than the first tasks. It returns "" for layouts that it does not know.
func readHead(root string) string {
	read := func(dir, name string) string {
		const limit = 1 << 20
		path := filepath.Join(dir, name)
		if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() {
			return ""
		}
		f, err := os.Open(path)
		if err != nil {
			return ""
		}
		defer f.Close()                                 //nolint:errcheck // only read
		text, _ := io.ReadAll(io.LimitReader(f, limit)) // a part has no valid hash
		return strings.TrimSpace(string(text))
	}
	from := func(dir, path string) string {
		if filepath.IsAbs(path) {
			return path
		}
		return filepath.Join(dir, path)
	}
	dir := filepath.Join(root, ".git")
	if linked, ok := strings.CutPrefix(read(root, ".git"), "gitdir: "); ok {
		dir = from(root, linked)
	}
	head := read(dir, "HEAD")
	if ref, ok := strings.CutPrefix(head, "ref: "); ok && filepath.IsLocal(ref) {
		dir = from(dir, read(dir, "commondir"))
		if head = read(dir, ref); head == "" {
			if before, _, found := strings.Cut(read(dir, "packed-refs")+"\n", " "+ref+"\n"); found {
				head = before[strings.LastIndexByte(before, '\n')+1:]
			}
		}
	}
	if !forge.IsHash(head) {
		return ""
	}
	return head
}

// identify tells the tracker which job, playbooks or ad hoc module the run is of.
func identify(j *run.Project, r *run.Request) {
	var playbooks []string
	for _, name := range r.Playbooks {
		playbooks = append(playbooks, j.Absolute(name))
	}

	origin, _ := j.Getenv("VOLANT_JOB")
	switch {
	case r.Task != nil:
		origin = "module " + r.Task.Module
	case origin == "":
		machine, _ := os.Hostname() // the paths suffice without it
		origin = machine + ":" + strings.Join(playbooks, "\x00")
	}
	r.Changes.Identify(origin, playbooks)
}
