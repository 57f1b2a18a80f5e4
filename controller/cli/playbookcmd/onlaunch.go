package playbookcmd

import (
	"context"
	"slices"

	"volant/controller/cli"
	"volant/controller/server/client"
	"volant/controller/server/jobs"
)

// maxLaunchVerbosity is the highest verbosity that a server accepts.
const maxLaunchVerbosity = 4

// launchOptions adds the launch options of a command line to a request. -v is sent only if the job
// allows it, and otherwise applies to the local display alone.
func (p *runner) launchOptions(ctx context.Context, c *client.Client, l *client.Launch, opt *playbookOptions) error {
	l.Ref, l.Tags, l.SkipTags = opt.Ref, jobs.SplitTags(opt.Tags...), jobs.SplitTags(opt.SkipTags...)
	switch {
	case len(opt.Inventory) > 1:
		return cli.UsageError("with --on, --inventory takes one of the inventories that the job lists under launch")
	case slices.Contains(slices.Concat(l.Tags, l.SkipTags), ""):
		return cli.UsageError("with --on, --tags and --skip-tags must not have an empty tag")
	case slices.Contains(opt.Inventory, ""), p.Gave("--ref") && l.Ref == "":
		return cli.UsageError("with --on, --inventory and --ref must not be empty")
	case len(opt.Inventory) == 1:
		l.Inventory = opt.Inventory[0]
	}
	options := [][2]string{{"--ref", "ref"}, {"--tags", "tags"}, {"--skip-tags", "skip_tags"}, {"--inventory", "inventory"}}
	options = slices.DeleteFunc(options, func(o [2]string) bool { return !p.Gave(o[0]) })
	if len(options) == 0 && opt.Verbose == 0 {
		return nil
	}
	job, err := c.Job(ctx, l.Project, l.Job)
	if job == nil { // the launch reports an unknown job
		return err
	}
	for _, o := range options {
		if !slices.Contains(job.Launch, o[1]) {
			return cli.UsageError("%s cannot be used with --on for this job: the job does not list %s under launch, or the server is too old", o[0], o[1])
		}
	}
	if slices.Contains(job.Launch, "verbosity") {
		l.Verbosity = min(opt.Verbose, maxLaunchVerbosity)
	}
	return nil
}
