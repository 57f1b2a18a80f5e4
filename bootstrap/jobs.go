package bootstrap

import (
	"bytes"
	"context"

	"volant/internal/py/shlex"
)

// jobsScript prints a line for each background job that runs a program of the home $h, or root's
// copy that the home links to.
const jobsScript = `p=$(readlink -f "$h/bin/volant-agent"); ` +
	`for f in $(grep -ls volant-agent /proc/[0-9]*/cmdline); do ` +
	`tr '\000' '\n' < "$f" | { read -r program; read -r action; case "$action $program" in ` +
	`"job $h/bin/"* | "job ${p%/*}/volant-agent"*) echo VOLANT-JOB;; esac; }; done`

// CountJobs returns the number of async tasks that the agent in home is running. It does not ask
// the agent, which may be older. It misses the tasks of a become user that has its own copy of the
// program, or whose processes are hidden from the login.
func (c *Client) CountJobs(ctx context.Context, home string) (int, error) {
	out, err := c.script(ctx, probeWithin, "h="+shlex.Quote(home)+"; "+jobsScript, nil)
	return bytes.Count(out.Stdout, []byte("VOLANT-JOB")), err
}
