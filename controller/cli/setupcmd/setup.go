package setupcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/project/compat"
	"volant/controller/project/union"
	"volant/internal/lazyregexp"
)

// setupMain installs ansible-core into an environment of Volant's own.
func setupMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		Core         string `placeholder:"VERSION" help:"The version of ansible-core: a series from 2.16 to 2.22, a release, or latest for the newest that Volant supports. Default: 2.19."`
		Python       string `help:"Python interpreter for the environment. Default: python3, or another one that this ansible-core supports."`
		Wheels       string `placeholder:"DIR" help:"Install offline from the wheels and collection archives in this directory."`
		Bundle       string `placeholder:"FILE" help:"Create an archive (.tar.gz) of volant, ansible-core and collections for offline installation."`
		Into         string `placeholder:"DIR" help:"Install the roles, collections or Python packages of --requirements into this directory."`
		Installed    string `placeholder:"PATH" help:"With --into: skip collections that are already in these colon-separated directories."`
		Requirements string `short:"r" placeholder:"FILE" help:"Requirements file for --bundle or --into: a requirements.yml, or for --into also a requirements.txt."`
	}
	if err := cli.Parse(p, &opt, "Install a private copy of ansible-core.", args); err != nil {
		return err
	}
	switch {
	case opt.Requirements != "" && opt.Bundle == "" && opt.Into == "":
		return cli.UsageError("--requirements requires --bundle or --into")
	case opt.Installed != "" && opt.Into == "":
		return cli.UsageError("--installed requires --into")
	case opt.Core != "" && opt.Into != "":
		return cli.UsageError("--core and --into cannot be used together")
	case opt.Wheels != "" && opt.Bundle != "":
		return cli.UsageError("--wheels and --bundle cannot be used together")
	}
	version, err := CoreVersion(opt.Core)
	if err != nil {
		return &cli.Exit{Code: run.CodeUsage, Err: err}
	}
	j, err := cli.Configure(p, 0)
	if err != nil {
		return err
	}
	s := newSetup(j)
	s.Version, s.Python = version, opt.Python
	switch {
	case opt.Into != "":
		return installRequirements(ctx, j, opt.Requirements, opt.Into, opt.Installed)
	case opt.Wheels != "":
		return installOffline(ctx, j, s, opt.Wheels)
	case opt.Bundle != "":
		return bundle(ctx, j, s, opt.Bundle, opt.Requirements)
	}
	return installCore(ctx, j, s)
}

// coreFormat matches a series or a release, and captures the series.
var coreFormat = lazyregexp.New(`^(\d+\.\d+)(\.\d+((a|b|rc)\d+)?)?$`)

// CoreVersion returns the series or release that the value of --core stands for.
func CoreVersion(given string) (string, error) {
	if given == "latest" {
		return compat.Newest().String(), nil
	}
	if m := coreFormat.FindStringSubmatch(given); given == "" || m != nil && m[1] == compat.Named(given).String() {
		return given, nil
	}
	var choices []string
	for _, b := range compat.All() {
		choices = append(choices, fmt.Sprintf("%s (Python %s)", b, pythonRange(b)))
	}
	return "", fmt.Errorf("--core %s is not supported: choose %s, or latest", given, strings.Join(choices, ", "))
}

// pythonRange returns text such as "3.11 to 3.13".
func pythonRange(b compat.Behavior) string {
	pythons := b.Pythons()
	return pythons[0] + " to " + pythons[len(pythons)-1]
}

// newSetup returns the installation of the default version.
func newSetup(p *cli.Session) *union.Setup {
	s := &union.Setup{Dir: coreDir(p), Search: p.PythonSearch(), Out: p.Stderr}
	s.Replacing = func(old *union.Core, version string) {
		_, _ = fmt.Fprintln(p.Stderr, replacementNotice(s.Dir, old.Version, version))
		p.Flush()
	}
	return s
}

// replacementNotice says which ansible-core setup is about to replace, and for whom.
func replacementNotice(dir, old, version string) string {
	text := fmt.Sprintf("Replacing ansible-core %s in %s with %s.", old, dir, version)
	if dir != run.SystemCore {
		return text
	}
	return text + fmt.Sprintf(" This applies to all users and servers on this machine that have no other ansible-core.\n"+
		"To go back, run `volant setup --core %s`. To change one project only, use `volant lock --core %s`.", old, version)
}

// coreDir is where setup puts ansible-core.
func coreDir(p *cli.Session) string {
	if os.Geteuid() == 0 {
		return run.SystemCore // for every user of this machine, whatever HOME a job has
	}
	return filepath.Join(p.DataDir(), "ansible-core")
}

func installCore(ctx context.Context, p *cli.Session, s *union.Setup) error {
	core, err := s.Install(ctx)
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(p.Stdout, "ansible-core %s is installed in %s\n", core.Version, core.Path)
	advise(p, core)
	return nil
}

// advise warns if runs will not use the ansible-core that was installed, or not behave like it.
func advise(p *cli.Session, core *union.Core) {
	if used, err := p.Core(); err == nil && used.Path != core.Path {
		p.Display.Note("Runs will not use ansible-core %s: Volant finds ansible-core %s first (%s), and `core_behavior = auto` means %s with it. "+
			"To use %[1]s, set VOLANT_ANSIBLE_CORE=%[5]s, or `ansible_core = %[5]s` in the [volant] section of ansible.cfg.",
			core.Version, used.Version, used.From, compat.Of(used.Version), coreDir(p))
		return
	}
	adviser := run.NewCoreAdviser(p.Project, core.Version)
	if warning := adviser.OlderCoreWarning(); warning != "" {
		p.Display.Note("%s", warning)
	}
	for _, text := range adviser.Advice() {
		p.Display.Note("%s", text)
	}
}

// offered is how long a run waits for an answer to the offer to install ansible-core.
const offered = time.Minute

// FindModules is Modules for a command that may run tasks. Where there is no ansible-core
// and tasks will run it says how to get one; on a terminal it offers to install it.
func FindModules(ctx context.Context, p *cli.Session, runs bool, modulePath []string, playbookDirs ...string) (*union.Union, error) {
	u, err := p.Modules(modulePath, playbookDirs...)
	if u != nil && runs {
		run.NewCoreAdviser(p.Project, u.Core().Version).AdviseOnce()
	}
	if err != nil || u != nil || !runs {
		return u, err
	}
	const missing = "ansible-core is not installed, so only Volant's native modules can run."
	if p.Prompt == nil || !p.Color { // nobody would see the question
		p.Display.Note("%s Run `volant setup` to install a private copy of ansible-core %s.", missing, compat.Behavior{})
		return nil, nil
	}
	question := fmt.Sprintf("%s\nRun `volant setup` now to install a private copy of ansible-core %s? [Y/n]: ", missing, compat.Behavior{})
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
		if err := installCore(ctx, p, newSetup(p)); err != nil {
			return nil, err
		}
		return p.Modules(modulePath, playbookDirs...)
	}
	return nil, nil
}
