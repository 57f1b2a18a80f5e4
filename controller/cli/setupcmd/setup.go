package setupcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/run"
	"volant/controller/union"
)

// setupMain installs ansible-core into an environment of Volant's own.
func setupMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		Python       string `default:"python3" help:"Python to make the environment with."`
		Wheels       string `placeholder:"DIR" help:"Install from the files of this directory, without internet: wheels, and collections as Galaxy has them."`
		Bundle       string `placeholder:"FILE" help:"Write an archive (.tar.gz) for machines without internet: volant, ansible-core, and collections."`
		Into         string `placeholder:"DIR" help:"Install what --requirements names into this directory: roles, collections, or Python packages."`
		Installed    string `placeholder:"PATH" help:"With --into: directories, separated by colons, whose collections are not installed again."`
		Requirements string `short:"r" placeholder:"FILE" help:"With --bundle and --into: the requirements.yml, or with --into the requirements.txt."`
	}
	if err := cli.Parse(p, &opt, "Install ansible-core for Volant alone, where it finds it by itself.", args); err != nil {
		return err
	}
	switch {
	case opt.Requirements != "" && opt.Bundle == "" && opt.Into == "":
		return &cli.Exit{Code: run.CodeUsage, Err: errors.New("--requirements goes with --bundle or --into")}
	case opt.Installed != "" && opt.Into == "":
		return &cli.Exit{Code: run.CodeUsage, Err: errors.New("--installed goes with --into")}
	case opt.Wheels != "" && opt.Bundle != "":
		return &cli.Exit{Code: run.CodeUsage, Err: errors.New("--wheels and --bundle do not go together")}
	}
	j, err := cli.Configure(p, 0)
	if err != nil {
		return err
	}
	switch {
	case opt.Into != "":
		return installRequirements(ctx, j, opt.Requirements, opt.Into, opt.Installed)
	case opt.Wheels != "":
		return installOffline(ctx, j, opt.Python, opt.Wheels)
	case opt.Bundle != "":
		return bundle(ctx, j, opt.Python, opt.Bundle, opt.Requirements)
	}
	return installCore(ctx, j, opt.Python)
}

// coreDir is where setup puts ansible-core.
func coreDir(p *cli.Session) string {
	if os.Geteuid() == 0 {
		return run.SystemCore // for every user of this machine, whatever HOME a job has
	}
	return filepath.Join(p.DataDir(), "ansible-core")
}

func installCore(ctx context.Context, p *cli.Session, python string) error {
	core, err := union.Setup(ctx, coreDir(p), python, p.Stderr)
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(p.Stdout, "ansible-core %s is in %s\n", core.Version, core.Path)
	return nil
}

// offered is how long a run waits for the answer whether to install ansible-core.
const offered = time.Minute

// FindModules is Modules for a command that may run tasks. Where there is no ansible-core
// and tasks will run it says how to get one; on a terminal it offers to install it.
func FindModules(ctx context.Context, p *cli.Session, runs bool, modulePath []string, playbookDirs ...string) (*union.Union, error) {
	u, err := p.Modules(modulePath, playbookDirs...)
	if err != nil || u != nil || !runs {
		return u, err
	}
	const missing = "There is no ansible-core on this machine: only modules that are native to Volant can run."
	if p.Prompt == nil || !p.Color { // nobody would see the question
		p.Display.Note("%s `volant setup` installs ansible-core %s for Volant alone.", missing, union.CoreVersion)
		return nil, nil
	}
	question := fmt.Sprintf("%s\nInstall ansible-core %s for Volant alone, as `volant setup` does? [Y/n]: ", missing, union.CoreVersion)
	within, stop := context.WithTimeout(ctx, offered)
	defer stop()
	answer, err := p.Prompt.Ask(within, question, true, 0)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil: // a terminal that nobody sits at
		_, _ = fmt.Fprintln(p.Stdout)
		return nil, nil
	}
	switch strings.ToLower(strings.TrimSpace(answer)) {
	case "", "y", "yes":
		if err := installCore(ctx, p, ""); err != nil {
			return nil, err
		}
		return p.Modules(modulePath, playbookDirs...)
	}
	return nil, nil
}
