package projects

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/osuser"
	"volant/internal/capped"
)

const (
	scanTimeout = 20 * time.Second
	// incompleteScanTTL is how long a result is cached whose gaps may close without a change of the
	// project, for example when its requirements are installed.
	incompleteScanTTL = 5 * time.Minute
	maxScanOutput     = 4 << 20
)

// scanCache holds the scans of one project's current content.
type scanCache struct {
	mu      sync.Mutex // held during a scan, so that a project has one at a time
	content model.Content
	results map[string]cachedScan // by jobs.Scan and vault secrets
}

type cachedScan struct {
	*jobs.ScanResult
	expires time.Time // zero: when the content changes
}

// Scan returns the tasks of a job that check runs keep from running for real. A failure is a
// gap in the result.
func (m *Manager) Scan(ctx context.Context, project string, j *jobs.Job) *jobs.ScanResult {
	p := m.Get(project)
	content, _, contentErr := m.Content(p)
	input, _ := json.Marshal(j.Scan()) // jobs.Read has checked the variables
	key := fmt.Sprintf("%s %q", input, j.Vault)

	c := &m.state(project).scans
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.results == nil || c.content != content {
		c.content, c.results = content, map[string]cachedScan{}
	}
	if r, ok := c.results[key]; ok && (r.expires.IsZero() || time.Now().Before(r.expires)) {
		return r.ScanResult
	}
	r := cachedScan{ScanResult: &jobs.ScanResult{}}
	if err := m.scan(ctx, p, string(input), j.Vault, r.ScanResult); err != nil {
		r.Gaps = []jobs.Remark{{Text: "The playbooks could not be read: " + err.Error()}}
		r.expires = time.Now().Add(scanTimeout)
	} else if contentErr != nil || len(r.Gaps) > 0 {
		r.expires = time.Now().Add(incompleteScanTTL)
	}
	if ctx.Err() == nil {
		c.results[key] = r
	}
	return r.ScanResult
}

// scan runs `volant scan` as the project's user, because loading a playbook evaluates its templates.
func (m *Manager) scan(ctx context.Context, p *Project, input string, vault []string, result *jobs.ScanResult) error {
	user, err := m.User(p.Name)
	if err != nil {
		return err
	}
	environ, err := m.RunEnviron(p)
	if err != nil {
		return err
	}
	files := osuser.Files{User: user, Volant: true}
	args := []string{"scan", files.Add(input)}
	for _, name := range vault {
		password, err := m.Secret(ctx, p.Name, name)
		if err != nil {
			return err
		}
		args = append(args, name+"@"+files.Add(password))
	}
	ctx, cancel := context.WithTimeout(ctx, scanTimeout)
	defer cancel()
	cmd := m.state(p.Name).command(ctx, m.Program, args...)
	cmd.Dir, cmd.Env = p.Path, slices.Concat(m.Environ(p.Name), environ)
	out := &capped.Head{Max: maxScanOutput, Err: errors.New("the result is too large")}
	cmd.Stdout = out
	if err := files.Run(cmd); err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	return json.Unmarshal(out.Buf.Bytes(), result)
}
