package pullcmd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/controller/cli"
	"volant/controller/project/usererr"
	"volant/controller/report/record"
	"volant/internal/lfs"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// pullOptions are those of ansible-pull.
type pullOptions struct {
	cli.VerbosityOptions
	cli.LockOptions
	cli.InventoryOptions
	cli.VaultOptions   `group:"Vault options"`
	cli.ConnectOptions `group:"Connection options"`

	URL                string   `short:"U" help:"URL of the playbook repository."`
	Directory          string   `short:"d" help:"Checkout directory. Default: ~/.ansible/pull/HOST."`
	Checkout           string   `short:"C" help:"Branch, tag or commit to check out."`
	Full               bool     `help:"Fetch the full history instead of only the latest commit."`
	OnlyIfChanged      bool     `short:"o" help:"Run the playbook only if the repository has changed."`
	Force              bool     `short:"f" help:"Run the playbook even if the repository could not be updated."`
	Clean              bool     `help:"Discard local changes in the checkout."`
	Purge              bool     `help:"Remove the directory after the run."`
	Sleep              string   `short:"s" help:"Wait for a random time of up to this many seconds before starting."`
	AcceptHostKey      bool     `help:"Accept the key of the repository's host if it is not known yet."`
	VerifyCommit       bool     `help:"Require a valid signature on the commit."`
	TrackSubs          bool     `help:"Update submodules to their latest commits."`
	ModuleName         string   `short:"m" default:"git" help:"Module that fetches the repository: git, subversion, hg or bzr."`
	ExtraVars          []string `short:"e" sep:"none" help:"Set variables as key=value, YAML, JSON or @FILE. Can be repeated."`
	Tags               []string `short:"t" sep:"none" help:"Only run plays and tasks with these tags."`
	SkipTags           []string `sep:"none" help:"Only run plays and tasks without these tags."`
	Check              bool     `help:"Preview changes without making them."`
	Diff               bool     `help:"Show the differences in changed files."`
	ModulePath         []string `short:"M" sep:"none" help:"Search these directories for modules first."`
	AskBecomePass      bool     `short:"K" help:"Prompt for the become password."`
	BecomePasswordFile string   `aliases:"become-pass-file" help:"Read the become password from this file."`
	MetricsFile        string   `help:"Write the run's metrics to this file in Prometheus text format."`
	Report             string   `placeholder:"URL" help:"Send the run's record to this server."`
	Version            bool     `help:"Show the version."`
	Playbook           []string `arg:"" optional:"" name:"playbook.yml" help:"Playbooks in the repository. Default: HOST.yml with or without the domain, or local.yml."`
}

// fetchers are the modules that may fetch.
var fetchers = []string{"git", "subversion", "hg", "bzr"}

// pullMain fetches a repository and runs a playbook of it on this machine.
func pullMain(ctx context.Context, p *cli.Process, args []string, fullName func(string) (string, bool)) error {
	var opt pullOptions
	if err := cli.Parse(p, &opt, "Fetch a repository and run its playbook here.", args); err != nil {
		return err
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	host := ThisHost(ctx, fullName)
	sleep, err := pullable(j, &opt, host)
	if err != nil {
		return err
	}
	j.Greet()
	j.Display.Print(time.Now().Format("Starting Ansible Pull at 2006-01-02 15:04:05"), "")
	j.Display.Print(p.Name+" "+strings.Join(record.Arguments(args), " "), "")
	if sleep > 0 {
		j.Display.Print(fmt.Sprintf("Sleeping for %d seconds...", sleep), "")
		select {
		case <-time.After(time.Duration(sleep) * time.Second):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return pull(ctx, j, &opt, host)
}

// pullable checks the options, makes their paths absolute, and returns how many seconds to
// wait.
func pullable(p *cli.Session, opt *pullOptions, host *Host) (sleep int64, err error) {
	wrong := func(format string, args ...any) (int64, error) {
		return 0, usererr.New(usererr.Options, value.Pos{}, format, args...)
	}
	if opt.Directory == "" { // the home directory may be on several hosts
		opt.Directory = filepath.Join(p.Config.String("ANSIBLE_HOME"), "pull", host.Full)
	}
	opt.Directory = p.Absolute(opt.Directory)
	if st, err := os.Stat(opt.Directory); err == nil && !st.IsDir() {
		return wrong("%s is not a valid or accessible directory.", opt.Directory)
	}
	if opt.Sleep != "" {
		most, err := strconv.ParseInt(strings.TrimSpace(opt.Sleep), 10, 32)
		if err != nil || most < 1 {
			return wrong("%s is not a number.", opt.Sleep)
		}
		n, err := rand.Int(rand.Reader, big.NewInt(most))
		if err != nil {
			return 0, err
		}
		sleep = n.Int64()
	}
	switch {
	case opt.URL == "":
		return wrong("URL for repository not specified, use -h for help")
	case !slices.Contains(fetchers, opt.ModuleName):
		return wrong("Unsupported repo module %s, choices are %s", opt.ModuleName, strings.Join(fetchers, ","))
	}
	// The playbook runs in the directory of the repository.
	for _, path := range []*string{&opt.PrivateKey, &opt.BecomePasswordFile, &opt.ConnectionPasswordFile, &opt.MetricsFile} {
		if *path != "" && *path != "-" {
			*path = p.Absolute(*path)
		}
	}
	for i, path := range opt.VaultPasswordFile {
		opt.VaultPasswordFile[i] = p.Absolute(path)
	}
	for i, dirs := range opt.ModulePath {
		list := filepath.SplitList(dirs)
		for k := range list {
			list[k] = p.Absolute(list[k])
		}
		opt.ModulePath[i] = strings.Join(list, string(filepath.ListSeparator))
	}
	for i, vars := range opt.ExtraVars {
		if file, ok := strings.CutPrefix(vars, "@"); ok {
			opt.ExtraVars[i] = "@" + p.Absolute(file)
		}
	}
	return sleep, nil
}

// pull fetches and runs.
func pull(ctx context.Context, p *cli.Session, opt *pullOptions, host *Host) error {
	args, err := fetchArgs(p, opt, host)
	if err != nil {
		return err
	}
	// Some scripts search the output for "changed", as this code does.
	var said bytes.Buffer
	code, err := p.RunChild(ctx, p.Dir, io.MultiWriter(p.Stdout, &said), p.Stdout, "ansible", args, "ANSIBLE_CALLBACK_RESULT_FORMAT=json", "ANSIBLE_LOAD_CALLBACK_PLUGINS=0", cli.FetchingEnv+"=1")
	switch {
	case err != nil:
		return err
	case code != 0 && (!opt.Force || ctx.Err() != nil):
		return &cli.Exit{Code: code}
	case code != 0:
		p.Display.Note("Unable to update repository. Continuing with (forced) run of playbook.")
	case opt.OnlyIfChanged && !bytes.Contains(said.Bytes(), []byte(`"changed": true`)):
		p.Display.Print("Repository has not changed, quitting: b"+value.Repr(said.String()), "")
		return nil
	}
	if err := lfs.Find(opt.Directory); err != nil {
		return fmt.Errorf("checking the files in %s: %w", opt.Directory, err)
	}
	playbooks := pulledPlaybooks(p, opt, host)
	if playbooks == nil {
		return usererr.New(usererr.Options, value.Pos{}, "Could not find a playbook to run.")
	}
	out := p.Direct()
	code, err = p.RunChild(ctx, opt.Directory, out, out, "ansible-playbook", pulledArgs(p, opt, host, playbooks))
	if opt.Purge {
		if err := os.RemoveAll(opt.Directory); err != nil {
			p.Display.Error(fmt.Errorf("Failed to remove %s: %w", opt.Directory, err), true) //nolint:staticcheck // ansible-core's text
		}
	}
	if err == nil && code != 0 {
		return &cli.Exit{Code: code}
	}
	return err
}

// fetchArgs are the arguments of the ad-hoc command that fetches.
func fetchArgs(p *cli.Session, opt *pullOptions, host *Host) ([]string, error) {
	module := value.DictOf("name", opt.URL, "dest", opt.Directory)
	set := func(when bool, key string, v any) {
		if when {
			module.Set(key, v)
		}
	}
	switch opt.ModuleName {
	case "git":
		set(opt.Checkout != "", "version", opt.Checkout)
		set(opt.AcceptHostKey, "accept_hostkey", "yes")
		set(opt.PrivateKey != "", "key_file", opt.PrivateKey)
		set(opt.VerifyCommit, "verify_commit", "yes")
		set(opt.TrackSubs, "track_submodules", "yes")
		set(!opt.Full, "depth", "1")
	case "subversion":
		module = value.DictOf("repo", opt.URL, "dest", opt.Directory)
		set(opt.Checkout != "", "revision", opt.Checkout)
		set(!opt.Full, "export", "yes")
	case "hg":
		module = value.DictOf("repo", opt.URL, "dest", opt.Directory)
		set(opt.Checkout != "", "revision", opt.Checkout)
	case "bzr":
		set(opt.Checkout != "", "version", opt.Checkout)
	}
	set(opt.Clean, "force", "yes")
	text, err := pyjson.Encode(module)
	if err != nil {
		return nil, err
	}
	args := pullInventory(p, opt, p.Dir)
	if len(args) == 0 { // that of the repository is not there yet
		args = []string{"--inventory=localhost,", "--extra-vars=ansible_python_interpreter=" + ownPython(p)}
	}
	args = append(args, "--connection=local", "--module-name="+opt.ModuleName, "--args="+string(text), "--limit="+host.limit())
	return append(append(args, pullCommon(opt)...), "all"), nil
}

// ownPython is the local Python that the fetch may need, so that no discovery is necessary.
func ownPython(p *cli.Session) string {
	if u, err := p.Modules(nil); err == nil && u != nil && u.Core().Python != "" {
		return u.Core().Python
	}
	return "/usr/bin/python3"
}

// pulledArgs are the arguments of the playbook command.
func pulledArgs(p *cli.Session, opt *pullOptions, host *Host, playbooks []string) []string {
	args := append(pullInventory(p, opt, opt.Directory), "--connection=local", "--limit="+cmp.Or(opt.Limit, host.limit()))
	for _, o := range []struct {
		name   string
		values []string
	}{
		{"--vault-password-file", opt.VaultPasswordFile},
		{"--vault-id", opt.VaultID},
		{"--tags", opt.Tags},
		{"--skip-tags", opt.SkipTags},
		{"--module-path", opt.ModulePath},
		{"--become-password-file", []string{opt.BecomePasswordFile}},
		{"--connection-password-file", []string{opt.ConnectionPasswordFile}},
		{"--metrics-file", []string{opt.MetricsFile}},
		{"--report", []string{opt.Report}},
	} {
		for _, v := range o.values {
			if v != "" {
				args = append(args, o.name+"="+v)
			}
		}
	}
	for _, f := range []struct {
		name string
		set  bool
	}{
		{"--ask-vault-password", opt.AskVaultPassword},
		{"--ask-become-pass", opt.AskBecomePass},
		{"--check", opt.Check},
		{"--locked", opt.Locked},
		{"--diff", opt.Diff},
		{"--flush-cache", opt.FlushCache},
		{"--list-hosts", opt.ListHosts},
	} {
		if f.set {
			args = append(args, f.name)
		}
	}
	return append(append(append(args, pullCommon(opt)...), "--"), playbooks...)
}

// pullCommon are the arguments that both commands get.
func pullCommon(opt *pullOptions) []string {
	var args []string
	if opt.Verbose > 0 {
		args = append(args, "-"+strings.Repeat("v", opt.Verbose))
	}
	for _, v := range opt.ExtraVars {
		args = append(args, "--extra-vars="+v)
	}
	return args
}

// pullInventory returns the inventories that exist, relative to a directory: some are in the
// repository.
func pullInventory(p *cli.Session, opt *pullOptions, dir string) []string {
	var args []string
	for _, source := range opt.Inventory {
		path := source
		if !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
		if _, err := os.Stat(path); err == nil || strings.Contains(source, ",") {
			args = append(args, "--inventory="+source)
		}
	}
	return args
}

// pulledPlaybooks are the playbooks to run, nil if one is missing.
func pulledPlaybooks(p *cli.Session, opt *pullOptions, host *Host) []string {
	names := opt.Playbook
	if len(names) == 0 {
		short, _, _ := strings.Cut(host.Full, ".")
		names = []string{host.Full + ".yml", short + ".yml", "local.yml"}
	}
	var found, errs []string
	for _, name := range names {
		path := name
		if !filepath.IsAbs(path) {
			path = filepath.Join(opt.Directory, path)
		}
		err := unix.Access(path, unix.R_OK)
		switch {
		case err == nil && len(opt.Playbook) == 0:
			return []string{path}
		case err == nil:
			found = append(found, path)
		case errors.Is(err, unix.EACCES):
			errs = append(errs, path+": File is not readable")
		default:
			errs = append(errs, path+": File does not exist")
		}
	}
	if len(errs) > 0 {
		p.Display.Note("%s", strings.Join(errs, "\n"))
		return nil
	}
	return found
}
