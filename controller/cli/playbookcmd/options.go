package playbookcmd

import (
	"fmt"

	"github.com/alecthomas/kong"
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

// Option groups of playbook and adhoc.
type (
	// onOptions go with --on.
	onOptions struct {
		Reason string `placeholder:"TEXT" help:"With --on: why this is run. Others read it in the log."`
		Anyway bool   `name:"ignore-windows" aliases:"anyway" help:"With --on: also outside the windows of the job, and while runs are paused. This takes an administrator and --reason."`
	}
	// ownOptions are Volant's own.
	ownOptions struct {
		MetricsFile string      `help:"Write metrics of the run to this file (Prometheus text)."`
		Report      string      `placeholder:"URL" help:"Send the record of the run to this server, while it goes on and afterwards."`
		Profile     profileForm `help:"Show on standard error where the time went, as a table or with --profile=json."`
		Unsupported string      `enum:"refuse,warn," default:"" help:"What to do about statements that cannot run: refuse or warn."`
	}
)
