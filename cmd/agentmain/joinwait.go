package agentmain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"volant/hostagent/home"
	"volant/internal/wait"
	"volant/wire/outbound"
)

// Exit codes of join --wait.
const (
	exitRunFailed = 2
	exitTimeout   = 124 // as timeout(1)
)

const linkUnused = `Warning: This host was already enrolled, so the link's name, groups, variables, project and jobs were not applied.
On the server, volant agent configure changes groups and variables, and volant agent admit adds jobs.
To apply a whole link, remove the host in Admin > Enrolled hosts, and then create a new link; --replace NAME sets its name.`

// exitError ends the program with an exit code other than 1.
type exitError struct {
	error
	code int
}

// await polls the agent's status files until the host is enrolled and, with --wait, configured. The agent has
// the only connection, and restores it when it is lost.
func (c *joinCmd) await(ctx context.Context, h home.Home, call home.Call) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout())
	defer cancel()
	enrolled, last := false, outbound.Progress{State: outbound.Pending}
	for wait.Sleep(ctx, 50*time.Millisecond) {
		j := h.Joined(call.Relay)
		if j == nil {
			if failure := home.FailureFile.Load(h, call.Relay); failure.Denied {
				return errors.New("the server cannot be reached directly, and the proxy has refused:\n" + failure.Error)
			}
			continue
		}
		switch {
		case j.Temporary: // the agent tries again
			continue
		case j.Refused != "":
			return errors.New("the server rejected this host: " + j.Refused)
		case !enrolled:
			enrolled = true
			fmt.Printf("This host is enrolled as %s at %s.\n", j.Name, call.Addresses[0])
			if j.Renamed != "" {
				fmt.Println(j.Renamed)
			}
			if j.LinkUnused {
				fmt.Fprintln(os.Stderr, linkUnused)
			}
		}
		if !c.Wait {
			return nil
		}
		p := home.ProgressFile.Load(h, call.Relay)
		if p.State == "" || p == last {
			continue
		}
		last = p
		switch p.State {
		case outbound.Failed:
			return exitError{fmt.Errorf("the job %s has failed on this host in run %s", p.Job, cmp.Or(p.Run, "(not started)")), exitRunFailed}
		case outbound.Impossible:
			return errors.New("cannot wait: " + p.Why)
		case outbound.Converged:
			fmt.Printf("This host is configured by %s.\n", p.Job)
			return nil
		default:
			fmt.Println(describe(p))
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return errors.New("interrupted; the agent keeps running")
	}
	err := fmt.Errorf("this host is not configured after %s, and the agent keeps running. %s", c.timeout(), describe(last))
	if !enrolled {
		err = unanswered(h, call)
	}
	if c.Wait {
		return exitError{err, exitTimeout}
	}
	return err
}

// describe returns a line about a state that is not final.
func describe(p outbound.Progress) string {
	if p.State == outbound.Running {
		return "Running " + p.Job + "."
	}
	if p.State == outbound.Queued {
		return "Queued " + p.Job + ". " + p.Why
	}
	return strings.TrimSpace("Waiting for " + cmp.Or(p.Job, "the server") + ". " + p.Why)
}

// unanswered explains why the host was not enrolled in time.
func unanswered(h home.Home, call home.Call) error {
	if j := h.Joined(call.Relay); j != nil {
		return errors.New("the server has not accepted this host yet, and the agent keeps retrying: " + j.Refused)
	}
	err := fmt.Errorf("the agent is running, but %s has not responded yet; the agent keeps retrying, see %s for details", call.Addresses[0], h.Path("log"))
	if failure := home.FailureFile.Load(h, call.Relay); failure.Error != "" {
		return errors.Join(err, errors.New(failure.Error))
	}
	return err
}
