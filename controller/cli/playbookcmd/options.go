package playbookcmd

import (
	"fmt"
	"time"

	"github.com/alecthomas/kong"

	"volant/wire"
)

// profileForm is the option --profile: "" (not given), "text" or "json".
type profileForm string

var _ kong.BoolMapperValue = (*profileForm)(nil)

// IsBool implements kong.BoolMapperValue: the option may stand alone.
func (*profileForm) IsBool() bool { return true }

// Decode implements kong.MapperValue.
func (f *profileForm) Decode(ctx *kong.DecodeContext) error {
	*f = "text"
	if ctx.Scan.Peek().Type != kong.FlagValueToken {
		return nil
	}
	switch v := fmt.Sprint(ctx.Scan.Pop().Value); v {
	case "text", "json":
		*f = profileForm(v)
	default:
		return fmt.Errorf("must be text or json but got %q", v)
	}
	return nil
}

// lockoutDuration is the option --revert-on-lockout; 0 if it is not given.
type lockoutDuration time.Duration

// Decode implements kong.MapperValue.
func (d *lockoutDuration) Decode(ctx *kong.DecodeContext) error {
	var text string
	if err := ctx.Scan.PopValueInto("duration", &text); err != nil {
		return err
	}
	v, err := time.ParseDuration(text)
	if err != nil || v < wire.MinLockout || v > wire.MaxLockout {
		return fmt.Errorf("must be a duration from %s to %.0fh, such as 90s, but got %q", wire.MinLockout, wire.MaxLockout.Hours(), text)
	}
	*d = lockoutDuration(v)
	return nil
}

// Option groups of playbook and adhoc.
type (
	// onOptions go with --on.
	onOptions struct {
		Reason string `placeholder:"TEXT" help:"With --on: reason for the run, recorded in the audit log."`
		Anyway bool   `name:"ignore-windows" aliases:"anyway" help:"With --on: run outside the job's maintenance windows, or while runs are paused. Requires an administrator and --reason."`
	}
	// outputOptions select the form of a run's output.
	outputOptions struct {
		Grouped bool `help:"Print equal results once, with host ranges."`
	}
	// healthOptions are those of playbook and apply. They convert to health.Playbooks.
	healthOptions struct {
		Verify  string `placeholder:"FILE" help:"Run this playbook on the hosts of each batch after their changes, and stop if it fails."`
		Drain   string `placeholder:"FILE" help:"Drain a host with this playbook before it changes, one host at a time unless serial allows more. Requires --undrain."`
		Undrain string `placeholder:"FILE" help:"Return a drained host to service with this playbook, once it has passed the baseline and --verify."`
	}
	// ownOptions are Volant's own.
	ownOptions struct {
		MetricsFile string      `help:"Write the run's metrics to this file in Prometheus text format."`
		Report      string      `placeholder:"URL" help:"Send the run's record to this server, during and after the run."`
		Profile     profileForm `help:"Print a timing breakdown to standard error, as a table or with --profile=json."`
		Unsupported string      `enum:"refuse,warn," default:"" help:"How to handle unsupported features: refuse or warn."`

		RevertOnLockout lockoutDuration `placeholder:"DURATION" help:"Make each host restore access if no new login with become succeeds for this long, such as 90s, and undo the rest of the run if that does not help."`
	}
)
