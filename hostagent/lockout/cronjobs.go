package lockout

import (
	"bytes"
	"context"
	"path/filepath"

	"volant/internal/lazyregexp"
)

// systemJob matches a job in a system crontab, and captures its user.
var systemJob = lazyregexp.New(`^\s*(?:@\w+|[\d*]\S*(?:\s+\S+){4})\s+(\S+)\s`)

// cronJobs tells the jobs that can interfere with a login from those that lack the rights.
type cronJobs struct {
	guard    *guard
	ordinary map[string]bool // the results of isOrdinaryUser
}

// privileged returns the content of a file without the cron jobs of ordinary users.
func (c cronJobs) privileged(ctx context.Context, path string, content []byte) (rest []byte) {
	g := c.guard
	dir := filepath.Dir(path)
	ofUser := dir == g.path("/var/spool/cron") || dir == g.path("/var/spool/cron/crontabs")
	if ofUser && len(content) > 0 && c.isOrdinary(ctx, filepath.Base(path)) {
		return nil
	}
	if dir != g.path("/etc/cron.d") && path != g.path("/etc/crontab") {
		return content
	}

	for line := range bytes.Lines(content) {
		job := systemJob.FindStringSubmatch(string(line))
		if job == nil || !c.isOrdinary(ctx, job[1]) {
			rest = append(rest, line...)
		}
	}
	return rest
}

func (c cronJobs) isOrdinary(ctx context.Context, user string) bool {
	if _, known := c.ordinary[user]; !known {
		c.ordinary[user] = isOrdinaryUser(ctx, c.guard, user)
	}
	return c.ordinary[user]
}
