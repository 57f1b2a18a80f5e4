// Package lockcmd implements volant lock.
package lockcmd

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/cli"
	"volant/controller/cli/setupcmd"
	"volant/controller/project/compat"
	"volant/controller/project/lock"
	"volant/internal/atomicfile"
	"volant/internal/manual"
	"volant/internal/plural"
)

// Command is volant lock.
var Command = &cli.Command{
	Run: lockMain,
	Page: manual.Page{
		Summary: "pin a project's ansible-core, collections, roles and Python packages",
		Text: []string{
			"Resolves the project's requirements with ansible-galaxy and pip, and writes their versions, commits and hashes to volant.lock. It reads requirements.yml in its usual places, requirements.txt, execution-environment.yml, and the Python requirements of the collections. Existing pins stay unless they are upgraded or no longer fit. What has no pin yet gets the version that is installed, if possible; the output names each installed version that is replaced.",
			"In a project with a lock, the first command that needs them builds an environment with exactly these versions, and later commands use it. System packages are listed, but not installed.",
		},
		Environment: cli.ConfigEnvironment,
		Files:       []manual.Item{{Term: "~/.cache/volant/environments/", Text: "The environments of locks. Set VOLANT_ENVIRONMENTS_DIR to change the location."}},
		Exit:        cli.PlainExit,
		Examples: []manual.Item{
			{Term: "volant lock", Text: "create the lock, or update it after a change of the requirements"},
			{Term: "volant lock --upgrade community.general", Text: "move one pin to the newest allowed version"},
			{Term: "volant lock --check", Text: "fail if the lock is out of date"},
		},
	},
}

type options struct {
	Upgrade      bool     `xor:"check" help:"Move the named pins, or all of them, to the newest allowed versions."`
	Check        bool     `xor:"check,core,python,file" help:"Fail if the lock is missing, invalid or out of date. Uses no network."`
	Install      bool     `xor:"check,core,file" help:"Build the environment of the existing lock."`
	Prune        bool     `xor:"check,core,python,file" help:"Remove the environments that no lock file describes now."`
	Merge        bool     `xor:"check" help:"Resolve merge conflicts in the lock. Pins that the two sides disagree on are resolved again."`
	Core         string   `xor:"core" placeholder:"VERSION" help:"The version of ansible-core: a series from 2.16 to 2.22, a release, or latest."`
	Python       string   `xor:"python" help:"Python interpreter that resolves or builds. Default: python3, or another one that fits."`
	Requirements []string `xor:"file" short:"r" sep:"none" placeholder:"FILE" help:"Also read this requirements file. The lock remembers it. Can be repeated."`
	Name         []string `arg:"" optional:"" help:"With --upgrade: collections, roles or Python packages."`
}

func lockMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt options
	if err := cli.Parse(p, &opt, "Pin a project's ansible-core, collections, roles and Python packages.", args); err != nil {
		return err
	}
	if len(opt.Name) > 0 && !opt.Upgrade {
		return cli.UsageError("names require --upgrade; to add %s, list it in a requirements file", opt.Name[0])
	}
	core, err := setupcmd.CoreVersion(opt.Core)
	if err != nil {
		return cli.UsageError("%w", err)
	}
	s, err := cli.Configure(p, 0)
	if err != nil {
		return err
	}
	if opt.Prune {
		return prune(s)
	}
	path, err := lock.Find(s.Dir)
	if err != nil {
		return err
	}
	request := &lock.Request{Options: s.LockOptions(), Dir: s.Dir, Upgrade: opt.Name, UpgradeAll: opt.Upgrade && len(opt.Name) == 0, Core: core, CoreRequired: core != ""}
	request.Python, request.Warn = opt.Python, s.Warn
	if strings.Contains(opt.Python, "/") {
		request.Python = s.Absolute(opt.Python)
	}
	if path != "" {
		request.Dir = filepath.Dir(path)
		if request.Old, err = read(s, path, opt.Merge); err != nil {
			return err
		}
	}
	switch {
	case (opt.Check || opt.Install) && path == "":
		return fmt.Errorf("%s has no %s; run `volant lock`", s.Dir, lock.Name)
	case opt.Check:
		return check(s, request.Old)
	case opt.Install:
		return install(ctx, s, request)
	}
	for _, file := range opt.Requirements {
		name, err := filepath.Rel(request.Dir, s.Absolute(file))
		if err != nil {
			return err
		}
		request.Added = append(request.Added, name)
	}
	if !opt.Merge { // the two sides have pinned all that the project runs with
		request.Installed = installation(s, request.Dir)
	}
	return update(ctx, s, request)
}

// installation returns what the project in dir runs with where it has no lock.
func installation(s *cli.Session, dir string) lock.Installation {
	in := lock.Installation{
		Roles:       append([]string{filepath.Join(dir, "roles")}, s.Config.Strings("DEFAULT_ROLES_PATH")...),
		Collections: append([]string{filepath.Join(dir, "collections")}, s.Config.Strings("COLLECTIONS_PATHS")...),
		ScanSysPath: s.Config.Bool("COLLECTIONS_SCAN_SYS_PATH"),
	}
	list, _ := s.Getenv("PYTHONPATH")
	for _, path := range filepath.SplitList(list) {
		in.PythonPath = append(in.PythonPath, s.Absolute(path))
	}
	if core, err := s.Core(); err == nil {
		in.Core = core
	}
	return in
}

func read(s *cli.Session, path string, merge bool) (*lock.File, error) {
	if !merge {
		return lock.Read(path)
	}
	f, dropped, err := lock.ReadConflicted(path)
	if len(dropped) > 0 {
		s.Warn("The two sides pin different versions, so these get the newest allowed ones: " + strings.Join(dropped, ", "))
	}
	return f, err
}

func check(s *cli.Session, f *lock.File) error {
	if err := f.Stale(); err != nil {
		return err
	}
	fmt.Fprintf(s.Stdout, "%s is up to date\n", lock.Name)
	return nil
}

func install(ctx context.Context, s *cli.Session, request *lock.Request) error {
	if err := request.Old.Changed(); err != nil {
		if s.Config.Bool("VOLANT_LOCKED") {
			return err
		}
		s.Warn(err.Error() + ".")
	}
	environment, err := s.InstallLock(ctx, request.Old, request.Options)
	if err != nil {
		return err
	}
	environment.Close()
	fmt.Fprintln(s.Stdout, environment.Dir)
	return nil
}

func prune(s *cli.Session) error {
	root, err := s.EnvironmentsDir()
	if err != nil {
		return err
	}
	removed, err := lock.Prune(root, 0)
	for _, dir := range removed {
		fmt.Fprintf(s.Stdout, "Removed %s\n", dir)
	}
	return err
}

// preferredCore returns the series of ansible-core to lock unless the requirements need another, and why.
func preferredCore(s *cli.Session, old *lock.File) (series, reason string) {
	if old != nil {
		return compat.Named(old.Core).String(), "the series that was locked before"
	}
	if s.Config.IsSet("VOLANT_CORE_BEHAVIOR") && s.Config.String("VOLANT_CORE_BEHAVIOR") != compat.Auto {
		return s.Config.Behavior.String(), "the series of core_behavior"
	}
	if core, err := s.Core(); err == nil && compat.Comparable(core.Version) {
		return compat.Named(core.Version).String(), "the series that is installed"
	}
	return compat.Behavior{}.String(), "the default series"
}

func update(ctx context.Context, s *cli.Session, request *lock.Request) error {
	if err := lock.CheckDirectory(request.Dir); err != nil {
		return err
	}
	reason := "from --core"
	if !request.CoreRequired {
		request.Core, reason = preferredCore(s, request.Old)
	}
	f, err := lock.Resolve(ctx, request)
	if err != nil {
		return err
	}
	text, err := f.Bytes()
	if err != nil {
		return err
	}
	if err := atomicfile.Write(f.Path, text, atomicfile.Options{Mode: 0o666}); err != nil {
		return err
	}
	if request.Old != nil {
		printChanges(s, request.Old, f)
	}
	printInstalled(s, f)
	series := compat.Named(f.Core).String()
	if series != compat.Named(request.Core).String() {
		reason = "from the Python requirements"
	}
	behavior := series
	if setting := s.Config.Lookup("VOLANT_CORE_BEHAVIOR"); !setting.IsDefault() && setting.Value != compat.Auto {
		behavior = fmt.Sprintf("%s (%s)", setting.Value, setting.Origin)
	}
	fmt.Fprintf(s.Stdout, "ansible-core: %s (%s)\ncore_behavior: %s\nPython: %s\n", f.Core, reason, behavior, strings.Join(f.Python, ", "))
	if len(f.System) > 0 {
		fmt.Fprintf(s.Stdout, "System packages, which Volant does not install:\n  %s\n", strings.Join(f.System, "\n  "))
	}
	fmt.Fprintf(s.Stdout, "%s has %s\n", f.Path, f.Summary())
	if core := s.UsersCoreSetting(); core != "" {
		s.Warn("ansible_core is set to " + core + ", so runs do not use the ansible-core and the Python packages of the lock.")
	}
	return nil
}

func printChanges(s *cli.Session, old, f *lock.File) {
	for i, section := range f.Sections() {
		before := slices.Clone(old.Sections()[i].Entries)
		for _, e := range section.Entries {
			at := slices.IndexFunc(before, func(b lock.Entry) bool { return b.Name == e.Name })
			if at < 0 {
				fmt.Fprintf(s.Stdout, "Added %s %s\n", e.Name, e.Pin())
				continue
			}
			if b := before[at]; b.Pin() != e.Pin() {
				fmt.Fprintf(s.Stdout, "Updated %s %s -> %s\n", e.Name, b.Pin(), e.Pin())
			} else if b.Hash != e.Hash || !slices.Equal(b.Hashes, e.Hashes) {
				fmt.Fprintf(s.Stdout, "Updated the hash of %s %s\n", e.Name, e.Pin())
			}
			before = slices.Delete(before, at, at+1)
		}
		for _, e := range before {
			fmt.Fprintf(s.Stdout, "Removed %s %s\n", e.Name, e.Pin())
		}
	}
}

// printInstalled says what the new entries of a lock mean for the installed versions.
func printInstalled(s *cli.Session, f *lock.File) {
	var kept []string
	for _, section := range f.Sections() {
		if n := f.Kept[section.Kind]; n > 0 {
			kept = append(kept, plural.Count(n, section.Kind))
		}
	}
	if len(kept) > 0 {
		fmt.Fprintf(s.Stdout, "Locked as installed: %s\n", strings.Join(kept, ", "))
	}
	for _, r := range f.Replaced {
		fmt.Fprintf(s.Stdout, "Replaced the installed %s %s %s -> %s, because %s\n  It is in %s\n",
			r.Kind, r.Name, cmp.Or(r.From, "(no version)"), r.To, r.Reason, r.Dir)
	}
}
