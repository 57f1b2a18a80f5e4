package playbookcmd

import (
	"context"
	"slices"

	"volant/controller/cli"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/web/client"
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
	if !slices.ContainsFunc([]string{"--ref", "--tags", "--skip-tags", "--inventory"}, p.Gave) && opt.Verbose == 0 {
		return nil
	}
	job, err := c.Job(ctx, l.Project, l.Job)
	if err != nil {
		return err
	}
	for _, o := range []struct {
		flag, name string
		allowed    bool
	}{
		{"--ref", "ref", job.Launch.Ref},
		{"--tags", "tags", job.Launch.Tags},
		{"--skip-tags", "skip_tags", job.Launch.SkipTags},
		{"--inventory", "inventory", len(job.Launch.Inventories) > 0},
	} {
		if p.Gave(o.flag) && !o.allowed {
			return cli.UsageError("%s cannot be used with --on for this job: the job does not list %s under launch", o.flag, o.name)
		}
	}
	if job.Launch.Verbosity {
		l.Verbosity = min(opt.Verbose, maxLaunchVerbosity)
	}
	return nil
}
