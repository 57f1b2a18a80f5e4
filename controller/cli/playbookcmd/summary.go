package playbookcmd

import (
	"fmt"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/report/callbacks"
	"volant/controller/report/events"
	"volant/controller/report/grouped"
)

// stdoutCallback returns the name of a playbook run's callback for standard output.
func (p *runner) stdoutCallback(opt *playbookOptions) string {
	if opt.Grouped {
		return grouped.Name
	}
	return p.Config.String("DEFAULT_STDOUT_CALLBACK")
}

// recordedCallback returns the callback that a record names. The log of a grouped run has the
// output of each host, in the command's usual form.
func recordedCallback(name, usual string) string {
	if name == grouped.Name {
		return usual
	}
	return callbacks.ShortName(name)
}

// hasFixedOutput reports whether the command's name or a chosen callback selects output that must
// stay the same in every release.
func (p *runner) hasFixedOutput() bool {
	configured := p.Config.IsSet("DEFAULT_STDOUT_CALLBACK") || len(p.Config.Strings("CALLBACKS_ENABLED")) > 0 || p.Gave("--one-line")
	return configured || !strings.HasPrefix(p.Name, "volant")
}

// addsSummary reports whether a summary on standard error follows the output of ansible-core.
func (p *runner) addsSummary() bool {
	if p.hasFixedOutput() || p.hasOwnEnding() {
		return false
	}
	stderr := cli.FileOf(p.Stderr)
	return stderr != nil && cli.IsTerminal(stderr) && cli.TypedByPerson(p.Process)
}

func (p *runner) hasOwnEnding() bool { return p.Command == "plan" || p.Command == "console" }

// newTally returns nil unless the run ends with a summary.
func (p *runner) newTally() *grouped.Tally {
	if p.addsSummary() || (p.grouped && !p.hasOwnEnding()) {
		return grouped.NewTally(p.Masker)
	}
	return nil
}

// summarize has the summary printed after everything else, including the error that ended the run.
func (p *runner) summarize(tally *grouped.Tally, stats *events.Stats, err error) {
	p.tracker.summary = func(code int) {
		end := grouped.Ending{
			Stats: stats, Duration: time.Since(p.tracker.started), Check: p.Gave("--check"),
			Interrupted: code == run.CodeInterrupted, Error: err != nil,
		}
		if id := p.recording.ID(); id != "" {
			end.Details = "volant runs show " + id
		}
		text := tally.Summary(p.Display, end)
		if p.grouped { // in place of the recap
			p.Display.PrintPainted("\n" + text)
		} else {
			fmt.Fprint(p.Stderr, text)
		}
		p.Flush()
	}
}
