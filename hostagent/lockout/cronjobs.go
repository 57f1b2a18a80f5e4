package lockout

import (
	"bytes"
	"context"
	"path/filepath"
	"strings"

	"volant/internal/lazyregexp"
)

var (
	// cronJob matches a job, and captures what follows its schedule. In a system crontab,
	// userAndCommand splits that.
	cronJob        = lazyregexp.New(`^\s*(?:@\w+|[\d*]\S*(?:\s+\S+){4})\s+(.*)`)
	userAndCommand = lazyregexp.New(`^(\S+)\s+(.*)`)

	// inertText matches the parts of a command in which the job's own shell runs no program.
	inertText = lazyregexp.New(`^cd\s+[\w./-]+\s*(?:&&|;)|'[^']*'|"[^"(\\\x60]*"|>&\d`)

	// withUserOption and withUserOperand match a command that runs as another user once its
	// inertText is "_", and capture that user. Unknown options, such as for a group, do not match.
	withUserOption  = lazyregexp.New(commandStart + `(?:sudo|runuser)` + sudoFlags + ` (?:-[EHin]*u ?|--user[= ])(\w[\w.-]*)` + sudoFlags + `(?: --)? [^-]`)
	withUserOperand = lazyregexp.New(commandStart + `(?:su|runuser)` + suOptions + ` (\w[\w.-]*)` + suOptions + `(?:$| ?\d?[>_])`)
)

const (
	commandStart = `^(?:_ ?)?(?:(?:/usr)?/s?bin/)?`
	sudoFlags    = `(?: -[EHins]+)*`
	suOptions    = `(?: -[lmp]?| --login| -l?[cs] \S+| --(?:command|shell)[= ]\S+)*`
)

// switchedUser returns the user as whom a whole command runs through sudo, su or runuser, or "".
func switchedUser(command string) string {
	startsQuoted := strings.IndexAny(command, `'"`) == 0
	command = strings.Join(strings.Fields(inertText.ReplaceAllString(command, "_")), " ")
	if startsQuoted || strings.ContainsAny(command, ";&|(`'\"\\") {
		return ""
	}

	if match := withUserOption.FindStringSubmatch(command); match != nil {
		return match[1]
	}
	if match := withUserOperand.FindStringSubmatch(command); match != nil {
		return match[1]
	}
	return ""
}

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
	if !ofUser && dir != g.path("/etc/cron.d") && path != g.path("/etc/crontab") {
		return content
	}

	for line := range bytes.Lines(content) {
		job := cronJob.FindStringSubmatch(string(line))
		if job == nil || !c.runsUnprivileged(ctx, job[1], !ofUser) {
			rest = append(rest, line...)
		}
	}
	return rest
}

// runsUnprivileged reports whether a job runs as an ordinary user. hasUser says that a user
// precedes its command.
func (c cronJobs) runsUnprivileged(ctx context.Context, job string, hasUser bool) bool {
	if fields := userAndCommand.FindStringSubmatch(job); hasUser && fields != nil {
		if c.isOrdinary(ctx, fields[1]) {
			return true
		}
		job = fields[2]
	}
	user := switchedUser(job)
	return user != "" && c.isOrdinary(ctx, user)
}

func (c cronJobs) isOrdinary(ctx context.Context, user string) bool {
	if _, known := c.ordinary[user]; !known {
		c.ordinary[user] = isOrdinaryUser(ctx, c.guard, user)
	}
	return c.ordinary[user]
}
