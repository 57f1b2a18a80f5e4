package services

import (
	"context"
	"os"
	"slices"
	"strings"

	"volant/hostagent/hostenv"
	"volant/hostagent/modules/native"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

type serviceFactsArgs struct{}

// ServiceFacts lists services as systemd, the init scripts and OpenRC have
// them; other init systems are left to the Python module.
func ServiceFacts(ctx context.Context, c *native.Call, _ *serviceFactsArgs) (native.Result, error) {
	for _, tool := range []string{"lssrc", "rcctl"} {
		if _, ok := c.BinPath(tool); ok {
			return nil, native.HandBack("there is %s", tool)
		}
	}
	s := &services{Call: c, ctx: ctx, all: value.NewDict(256)}
	if err := s.scripts(); err != nil {
		return nil, err
	}
	if err := s.systemd(); err != nil {
		return nil, err
	}
	if s.all.Len() == 0 {
		return value.DictOf("skipped", true, "msg",
			"Failed to find any services. This can be due to privileges or some other configuration issue."), nil
	}
	return value.DictOf("ansible_facts", value.DictOf("services", s.all)), nil
}

type services struct {
	*native.Call
	ctx context.Context
	all *value.Dict
}

func (s *services) ask(argv ...string) (*native.Ran, error) {
	r, err := s.Run(s.ctx, &native.Command{Argv: argv, Env: []string{"LANG=C", "LC_ALL=C"}, Reads: true})
	if err != nil && s.ctx.Err() == nil {
		return nil, native.HandBack("running %s: %v", argv[0], err)
	}
	return r, err
}

func (s *services) set(name, state, status, source string) {
	d := value.DictOf("name", name, "state", state)
	if status != "" {
		d.Set("status", status)
	}
	d.Set("source", source)
	s.all.Set(name, d)
}

var sysvLine = lazyregexp.New(`(?m)^\s*\[ (\+|-) \]\s+(.+)$`)

func (s *services) sysv() error {
	bin, ok := s.BinPath("service")
	if !ok {
		return nil
	}
	r, err := s.ask(bin, "--status-all")
	if err != nil {
		return err
	}
	if r.RC == 4 && !native.Exists("/etc/init.d") {
		return nil
	}
	if r.RC != 0 {
		s.Warn("Unable to query 'service' tool (%d): %s", r.RC, r.Stderr)
	}
	for _, m := range sysvLine.FindAllStringSubmatch(string(r.Stdout), -1) {
		state := "stopped"
		if m[1] == "+" {
			state = "running"
		}
		s.set(m[2], state, "", "sysv")
	}
	return nil
}

// SystemdManaged reports whether systemd runs this machine.
func SystemdManaged(c *native.Call) bool {
	if _, ok := c.BinPath("systemctl"); !ok {
		return false
	}
	if slices.ContainsFunc([]string{"/run/systemd/system/", "/dev/.run/systemd/", "/dev/.systemd/"}, native.Exists) {
		return true
	}
	b, err := os.ReadFile("/proc/1/comm")
	return err == nil && strings.TrimSpace(string(b)) == "systemd"
}

func (s *services) systemd() error {
	if !SystemdManaged(s.Call) {
		return nil
	}
	bin, _ := s.BinPath("systemctl")
	r, err := s.ask(bin, "list-units", "--no-pager", "--type", "service", "--all", "--plain")
	if err != nil {
		return err
	}
	listed := r.RC == 0
	if !listed {
		s.Warn("Could not list units from systemd: %s", r.Stderr)
	} else if err := s.units(string(r.Stdout)); err != nil {
		return err
	}
	if r, err = s.listUnitFiles(bin); err != nil {
		return err
	}
	if r.RC != 0 {
		s.Warn("Could not get unit files data from systemd: %s", r.Stderr)
		return nil
	}
	return s.unitFiles(bin, string(r.Stdout), listed && hostenv.SystemBinary(bin))
}

// badState reports whether a unit's state is reported as its status, in place of the state of its unit file.
func badState(s string) bool { return s == "not-found" || s == "masked" || s == "failed" }

func (s *services) units(out string) error {
	for line := range strings.Lines(out) {
		if !strings.Contains(line, ".service") {
			continue
		}
		f := strings.Fields(line)
		if len(f) < 4 {
			return native.HandBack("unexpected output from systemctl")
		}
		status, bad := f[2], 0
		for _, w := range f[:len(f)-1] {
			if badState(w) {
				status = w
				bad++
			}
		}
		if bad > 1 { // which of them the module finds first is not fixed
			return native.HandBack("a unit has several failure states")
		}
		state := "stopped"
		if f[3] == "running" {
			state = "running"
		}
		s.set(f[0], state, status, "systemd")
	}
	return nil
}

// unitFiles adds the units that are not loaded to the output of list-units. The Python
// module runs `systemctl show` for each of them, which makes systemd load it. The answer is
// known beforehand for all but aliases: templates have no state, and a unit that was not
// loaded is inactive. listed tells whether list-units showed which units are loaded.
func (s *services) unitFiles(bin, out string, listed bool) error {
	var ask []string
	listed = listed && slices.Contains(strings.Fields(out), "alias") // older versions of systemd give an alias the status of its unit
	for line := range strings.Lines(out) {
		if !strings.Contains(line, ".service") {
			continue
		}
		f := strings.Fields(line)
		if len(f) < 2 {
			return native.HandBack("unexpected output from systemctl")
		}
		d, ok := s.all.Lookup(f[0]).(*value.Dict)
		switch {
		case ok:
			if status, _ := d.Str("status"); !badState(status) {
				d.Set("status", f[1])
			}
		case strings.HasSuffix(f[0], "@.service"):
			s.set(f[0], "unknown", f[1], "systemd")
		default:
			s.set(f[0], "inactive", f[1], "systemd")
			if !listed || f[1] == "alias" {
				ask = append(ask, f[0])
			}
		}
	}
	if len(ask) == 0 {
		return nil
	}
	states, err := s.activeStates(bin, ask)
	for i, state := range states {
		s.all.Lookup(ask[i]).(*value.Dict).Set("state", state)
	}
	return err
}

// activeStates asks for the states of several units at once, and one by one
// where systemctl refuses a name among them.
func (s *services) activeStates(bin string, names []string) ([]string, error) {
	if len(names) > 1 && plainSystemctl(s.Env, bin) { // show has systemd compute all properties
		r, err := s.ask(append([]string{bin, "is-active"}, names...)...)
		if err != nil {
			return nil, err
		}
		if states := strings.Fields(string(r.Stdout)); len(states) == len(names) && len(r.Stderr) == 0 && !slices.Contains(states, "unknown") {
			return states, nil
		}
	}
	r, err := s.ask(append(append([]string{bin, "show"}, names...), "--property=ActiveState")...)
	if err != nil {
		return nil, err
	}
	states := strings.Fields(strings.ReplaceAll(string(r.Stdout), "ActiveState=", ""))
	switch {
	case r.RC == 0 && len(states) == len(names):
		return states, nil
	case len(names) == 1:
		return []string{"unknown"}, nil
	}
	states = nil
	for _, name := range names {
		one, err := s.activeStates(bin, []string{name})
		if err != nil {
			return nil, err
		}
		states = append(states, one...)
	}
	return states, nil
}
