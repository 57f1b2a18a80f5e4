// Package facts gathers the same facts about a Linux host as ansible-core's setup module, without Python.
// Collectors run in parallel, each with a bound, so that a hung mount or a slow command delays nothing else.
// A request that it does not support is handed back before it starts, with the reason.
package facts

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/controller/project/compat"
	"volant/internal/capped"
	"volant/internal/fileio"
	"volant/internal/procs"
	"volant/internal/py"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// HandBack says that the case is left to the Python module, and why.
type HandBack struct{ Reason string }

// Error returns the reason.
func (h *HandBack) Error() string { return h.Reason }

// Request says what to gather, as setup's arguments do.
type Request struct {
	Subset   []string      // gather_subset; empty: all
	Filter   []string      // shell patterns of fact names; empty: everything
	Timeout  time.Duration // gather_timeout: bound of one mount's answer; 0: 10 s
	FactPath string        // directory of *.fact files
}

// Host is the place that facts are gathered of.
type Host struct {
	Core     compat.Behavior  // the ansible-core whose setup module is reproduced
	Environ  []string         // environment of the sub-task, KEY=VALUE
	Python   string           // interpreter that Python modules would run with
	Now      func() time.Time // nil: time.Now
	Cache    string           // private directory for the cached output of slow commands; empty: they are cached in memory only
	NoCache  bool             // no cached output is used
	Yum      bool             // the installed ansible-core has the yum module
	OldDisks bool             // the installed ansible-core lacks compat.LogicalSectors
	// NoPython says that the host has no usable Python. Facts that would be handed back are left out, with a warning.
	NoPython bool
	// Run runs a script of FactPath; nil: hosts that have one are left to Python.
	Run func(ctx context.Context, path string) (rc int, stdout, stderr []byte, err error)
}

// Output is the facts, each under its ansible_ name, and the warnings met.
type Output struct {
	Facts    *value.Dict
	Warnings []string
}

// collector is one of ansible-core's fact collectors.
type collector struct {
	name    string
	ids     []string // further names that select it
	needs   []string // collectors whose facts it reads
	minimal bool     // part of the subset `min`
	slow    bool     // started before the others
	collect func(*run) (*value.Dict, error)
}

var table = []collector{
	{name: "apparmor", minimal: true, collect: apparmor},
	{name: "caps", ids: []string{"system_capabilities", "system_capabilities_enforced"}, minimal: true, collect: capabilities},
	{name: "chroot", ids: []string{"is_chroot"}, collect: chroot},
	{name: "cmdline", minimal: true, collect: cmdline},
	{name: "date_time", minimal: true, collect: dateTime},
	{name: "distribution", ids: []string{"distribution_version", "distribution_release", "distribution_major_version", "os_family"}, minimal: true, collect: distributionFacts},
	{name: "dns", minimal: true, collect: dns},
	{name: "env", minimal: true, collect: environment},
	{name: "facter", collect: absentTool("facter", "cfacter")},
	{name: "fibre_channel_wwn", collect: fibreChannel},
	{name: "fips", minimal: true, collect: fips},
	{name: "hardware", ids: []string{"processor", "processor_cores", "processor_count", "mounts", "devices"}, needs: []string{"platform"}, slow: true, collect: hardware},
	{name: "iscsi", collect: iscsi},
	{name: "loadavg", collect: loadAverage},
	{name: "local", minimal: true, slow: true, collect: local},
	{name: "lsb", minimal: true, collect: lsb},
	{name: "network", ids: []string{"interfaces", "default_ipv4", "default_ipv6", "all_ipv4_addresses", "all_ipv6_addresses"}, needs: []string{"distribution", "platform"}, slow: true, collect: network},
	{name: "nvme", collect: nvme},
	{name: "ohai", collect: absentTool("ohai")},
	{name: "pkg_mgr", needs: []string{"distribution"}, minimal: true, collect: packageManager},
	{name: "platform", ids: []string{"system", "kernel", "kernel_version", "machine", "python_version", "architecture", "machine_id"}, minimal: true, collect: platform},
	{name: "python", minimal: true, collect: pythonFacts},
	{name: "selinux", minimal: true, collect: selinux},
	{name: "service_mgr", needs: []string{"platform", "distribution"}, minimal: true, collect: serviceManager},
	{name: "ssh_pub_keys", ids: []string{"ssh_host_pub_keys", "ssh_host_key_dsa_public", "ssh_host_key_rsa_public", "ssh_host_key_ecdsa_public", "ssh_host_key_ed25519_public"}, minimal: true, collect: sshKeys},
	{name: "systemd", collect: systemd},
	{name: "user", ids: []string{"user_id", "user_uid", "user_gid", "user_gecos", "user_dir", "user_shell", "real_user_id", "effective_user_id", "effective_group_ids"}, minimal: true, collect: userFacts},
	{name: "virtual", ids: []string{"virtualization_type", "virtualization_role", "virtualization_tech_guest", "virtualization_tech_host"}, collect: virtual},
}

// run is one gathering.
type run struct {
	ctx     context.Context
	host    *Host
	req     *Request
	locale  string // of commands, ansible-core's best parsable locale
	mu      sync.Mutex
	warned  []string
	missing []string  // see incomplete
	system  onceFacts // distribution and platform, which others read
}

// onceFacts memoises a collector's facts for those that need them.
type onceFacts struct {
	distribution, platform func() (*value.Dict, error)
	python                 func() (*value.Dict, error)
	lsb                    func() string
}

// Collect gathers the facts that req selects. A *HandBack error leaves the case
// to Python. Nothing is changed, unless a local fact's script does.
func Collect(ctx context.Context, host *Host, req *Request) (*Output, error) {
	selected, err := choose(req.Subset, host.Core)
	if err != nil {
		return nil, err
	}
	if req.Timeout <= 0 {
		req.Timeout = 10 * time.Second
	}
	r := &run{ctx: ctx, host: host, req: req, locale: "C.UTF-8"}
	r.system.distribution = sync.OnceValues(func() (*value.Dict, error) { return distribution(r) })
	r.system.platform = sync.OnceValues(func() (*value.Dict, error) { return platformOf(r) })
	r.system.python = sync.OnceValues(r.python)
	r.system.lsb = sync.OnceValue(r.lsbRelease)

	defer procs.All()()
	found, errs := r.collectAll(selected)
	facts := value.NewDict(128)
	for i := range selected {
		if errs[i] != nil {
			if err := r.incomplete(selected[i].name, errs[i]); err != nil {
				return nil, err
			}
			continue
		}
		for k, v := range found[i].All() {
			name, _ := k.(string)
			facts.Set("ansible_"+strings.ReplaceAll(name, "-", "_"), v)
		}
	}
	subset := value.ListOf("all")
	if len(req.Subset) > 0 {
		subset = value.Strings(req.Subset...)
	}
	// These two keep their bare names: their collector has no namespace.
	facts.Set("gather_subset", subset)
	facts.Set("module_setup", true)
	r.warnOfMissing()
	return &Output{Facts: filter(facts, req.Filter), Warnings: r.warned}, nil
}

// collectAll runs collectors in parallel, the slow ones first.
func (r *run) collectAll(selected []collector) ([]*value.Dict, []error) {
	found, errs := make([]*value.Dict, len(selected)), make([]error, len(selected))
	todo := make(chan int, len(selected))
	for _, slow := range []bool{true, false} {
		for i, c := range selected {
			if c.slow == slow {
				todo <- i
			}
		}
	}
	close(todo)
	// Collectors may wait for commands: more at once than CPUs pays, but a
	// small host is not flooded with processes.
	var wg sync.WaitGroup
	for range min(len(selected), 4*runtime.GOMAXPROCS(0)) {
		wg.Go(func() { // ends with the collectors, which ctx bounds
			for i := range todo {
				found[i], errs[i] = r.collect(selected[i])
			}
		})
	}
	wg.Wait()
	return found, errs
}

func (r *run) collect(c collector) (found *value.Dict, err error) {
	defer func() { // what one host's files look like must not end its agent
		if p := recover(); p != nil {
			err = fmt.Errorf("internal error: %v", p)
		}
	}()
	return c.collect(r)
}

// choose selects collectors as gather_subset does, what they need included.
func choose(subset []string, core compat.Behavior) ([]collector, error) {
	valid, minimal, ids := map[string]bool{}, map[string]bool{}, map[string][]string{}
	owner := map[string]*collector{}
	for i := range table {
		c := &table[i]
		owner[c.name] = c
		valid[c.name] = true
		ids[c.name] = c.ids
		if c.name == "distribution" && core.Has(compat.DistributionCPEName) {
			ids[c.name] = append(slices.Clip(c.ids), "distribution_cpe_name")
		}
		for _, id := range ids[c.name] {
			valid[id] = true
			if owner[id] == nil {
				owner[id] = c
			}
		}
		if c.minimal {
			minimal[c.name] = true
		}
	}
	if len(subset) == 0 {
		subset = []string{"all"}
	}
	add, drop, explicit := map[string]bool{}, map[string]bool{}, map[string]bool{}
	// The minimal set belongs to every selection that does not exclude it.
	for name := range minimal {
		add[name] = true
	}
	for _, s := range subset {
		bare, exclude := strings.CutPrefix(s, "!")
		switch {
		case s == "min":
		case s == "all":
			for name := range valid {
				add[name] = true
			}
		case exclude && bare == "min":
			for name := range minimal {
				drop[name] = true
			}
		case exclude && bare == "all":
			for name := range valid {
				if !minimal[name] {
					drop[name] = true
				}
			}
		case exclude:
			drop[bare] = true
			for _, id := range ids[bare] {
				drop[id] = true
			}
		case !valid[s]:
			return nil, &HandBack{Reason: "unknown subset " + s}
		default:
			add[s] = true
			explicit[s] = true
		}
	}
	if len(add) == 0 {
		for name := range valid {
			add[name] = true
		}
	}
	chosen := map[string]bool{}
	for name := range add {
		if drop[name] && !explicit[name] {
			continue
		}
		c := owner[name]
		chosen[c.name] = true
		for _, need := range c.needs {
			chosen[need] = true
		}
	}
	var out []collector
	for _, c := range table {
		if chosen[c.name] {
			out = append(out, c)
		}
	}
	return out, nil
}

// filter keeps the facts whose names match a pattern, with or without the
// ansible_ prefix.
func filter(facts *value.Dict, patterns []string) *value.Dict {
	if len(patterns) == 0 {
		return facts
	}
	out := value.NewDict(8)
	for _, p := range patterns {
		for k, v := range facts.All() {
			name, _ := k.(string)
			prefixed := strings.HasPrefix(p, "ansible_") || strings.HasPrefix(p, "facter") || strings.HasPrefix(p, "ohai")
			if p == "" || py.Fnmatch(p, name) || !prefixed && py.Fnmatch("ansible_"+p, name) {
				out.Set(name, v)
			}
		}
	}
	return out
}

func (r *run) warn(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.warned = append(r.warned, fmt.Sprintf(format, args...))
}

func (r *run) getenv(name string) string {
	for i := len(r.host.Environ) - 1; i >= 0; i-- {
		if v, ok := strings.CutPrefix(r.host.Environ[i], name+"="); ok {
			return v
		}
	}
	return ""
}

// maxFile bounds what is read of one file and of one command.
const maxFile = 4 << 20

// read returns a file's content without white space around it, or def when it
// cannot be read or is empty.
func read(path, def string) string {
	return cmp.Or(strings.TrimSpace(readAll(path)), def)
}

// readAll returns a file's content, or nothing when it cannot be read.
func readAll(path string) string {
	var b strings.Builder
	if fileio.CopyFile(&b, path, maxFile) != nil {
		return ""
	}
	return b.String()
}

func lines(path string) []string {
	s := read(path, "")
	if s == "" {
		return nil
	}
	return strings.Split(s, "\n")
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// tool finds a program as ansible-core's get_bin_path does: PATH, then the
// system's own directories. Empty when there is none.
func (r *run) tool(name string) string {
	dirs := filepath.SplitList(r.getenv("PATH"))
	dirs = append(dirs, "/sbin", "/usr/sbin", "/usr/local/sbin")
	for i, d := range dirs {
		if slices.Contains(dirs[:i], d) {
			continue
		}
		p := filepath.Join(d, name)
		if info, err := os.Stat(p); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0 {
			return p
		}
	}
	return ""
}

// command runs a program in ansible-core's locale; ok is false when it failed.
func (r *run) command(path string, args ...string) (out string, ok bool) {
	return r.commandWith([]string{"LANG=" + r.locale, "LC_ALL=" + r.locale, "LC_NUMERIC=" + r.locale, "LC_MESSAGES=" + r.locale}, path, args...)
}

// commandWith runs a program with variables in addition to those of the sub-task.
func (r *run) commandWith(variables []string, path string, args ...string) (out string, ok bool) {
	ctx, cancel := context.WithTimeout(r.ctx, 30*time.Second)
	defer cancel()
	kind := stopwatch.Program
	if path == r.host.Python {
		kind = stopwatch.HostPython
	}
	defer stopwatch.Begin(ctx, kind, filepath.Base(path)).End()
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env = append(append([]string{}, r.host.Environ...), variables...)
	cmd.WaitDelay = time.Second
	stdout := &capped.Head{Max: maxFile}
	cmd.Stdout = stdout
	err := cmd.Run()
	return strings.ToValidUTF8(stdout.Buf.String(), "\uFFFD"), err == nil
}

// absentTool is a collector that has nothing to say while none of the tools is
// installed, and is left to Python when one is.
func absentTool(names ...string) func(*run) (*value.Dict, error) {
	return func(r *run) (*value.Dict, error) {
		for _, n := range names {
			if r.tool(n) != "" || n != "ohai" && exists("/opt/puppetlabs/bin/"+n) {
				return nil, &HandBack{Reason: n + " is installed"}
			}
		}
		return value.NewDict(0), nil
	}
}
