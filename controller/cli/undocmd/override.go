package undocmd

import (
	"slices"
	"strings"

	"volant/controller/change/summary"
	"volant/controller/cli"
	"volant/controller/report/record"
)

// repetition is how a user repeats an undo with other options.
type repetition struct {
	summary.Request
	secretOptions []string // that Request lacks
}

// repetition returns the options that decide what the undo does. run names its run.
func (o *undoOptions) repetition(run string) *repetition {
	r := summary.Request{Run: run, Keep: o.Keep, Override: o.Override, Credentials: o.RestoreCredentials}
	for name, on := range map[string]bool{"--run-handlers": o.RunHandlers, "--purge": o.Purge, "--skip-http-check": o.SkipHTTPCheck} {
		if on {
			r.Options = append(r.Options, name)
		}
	}
	slices.Sort(r.Options)
	r.Options = append(r.Options, o.playbookArgs()...)
	if o.Directory != "" {
		r.Options = append(r.Options, "--directory", o.Directory)
	}
	return &repetition{Request: r}
}

// reachWith adds the options that the user gave to reach the hosts. Those whose values a record
// would hide are only named, since the output may go to a log.
func (r *repetition) reachWith(given hostOptions) {
	for _, arg := range given.args() {
		if recorded := record.Arguments([]string{arg})[0]; recorded == arg {
			r.Options = append(r.Options, arg)
		} else {
			r.secretOptions = append(r.secretOptions, strings.ReplaceAll(recorded, record.Hidden, "..."))
		}
	}
}

// suggestions returns the commands that undo the hosts that were left alone. r may be nil.
func (r *repetition) suggestions(results []*record.Undone) []summary.Suggestion {
	if r == nil {
		return nil
	}
	return summary.Overrides(r.Request, results)
}

func sayOverrides(j *cli.Session, opt *undoOptions, results []*record.Undone) {
	list := opt.again.suggestions(results)
	for _, s := range list {
		say(j, opt, "%s: %s", s.Purpose, s.Command)
	}
	if len(list) > 0 {
		saySecretOptions(j, opt, opt.again.secretOptions)
	}
}
