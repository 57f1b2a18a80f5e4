package modules

import (
	"context"
	"os"
	"strings"

	"volant/hostagent/hostenv"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

type serviceFactsArgs struct{}

// serviceFacts lists services as systemd, the init scripts and OpenRC have
// them; other init systems are left to the Python module.
func serviceFacts(ctx context.Context, c *call, _ *serviceFactsArgs) (Result, error) {
	for _, tool := range []string{"lssrc", "rcctl"} {
		if _, ok := c.binPath(tool); ok {
			return nil, handBack("there is %s", tool)
		}
	}
	s := &services{call: c, ctx: ctx, all: value.NewDict(256)}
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
	*call
	ctx context.Context
	all *value.Dict
}

func (s *services) ask(argv ...string) (*ran, error) {
	r, err := s.run(s.ctx, &command{argv: argv, env: []string{"LANG=C", "LC_ALL=C"}, reads: true})
	if err != nil && s.ctx.Err() == nil {
		return nil, handBack("running %s: %v", argv[0], err)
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
	bin, ok := s.binPath("service")
	if !ok {
		return nil
	}
	r, err := s.ask(bin, "--status-all")
	if err != nil {
		return err
	}
	if r.rc == 4 && !exists("/etc/init.d") {
		return nil
	}
	if r.rc != 0 {
		s.Warn("Unable to query 'service' tool (%d): %s", r.rc, r.stderr)
	}
	for _, m := range sysvLine.FindAllStringSubmatch(string(r.stdout), -1) {
		state := "stopped"
		if m[1] == "+" {
			state = "running"
		}
		s.set(m[2], state, "", "sysv")
	}
	return nil
}

// systemdManaged reports whether systemd runs this machine.
func (c *call) systemdManaged() bool {
	if _, ok := c.binPath("systemctl"); !ok {
		return false
	}
	for _, d := range []string{"/run/systemd/system/", "/dev/.run/systemd/", "/dev/.systemd/"} {
		if exists(d) {
			return true
		}
	}
	b, err := os.ReadFile("/proc/1/comm")
	return err == nil && strings.TrimSpace(string(b)) == "systemd"
}

func (s *services) systemd() error {
	if !s.systemdManaged() {
		return nil
	}
	bin, _ := s.binPath("systemctl")
	r, err := s.ask(bin, "list-units", "--no-pager", "--type", "service", "--all", "--plain")
	if err != nil {
		return err
	}
	listed := r.rc == 0
	if !listed {
		s.Warn("Could not list units from systemd: %s", r.stderr)
	} else if err := s.units(string(r.stdout)); err != nil {
		return err
	}
	if r, err = s.listUnitFiles(bin); err != nil {
		return err
	}
	if r.rc != 0 {
		s.Warn("Could not get unit files data from systemd: %s", r.stderr)
		return nil
	}
	return s.unitFiles(bin, string(r.stdout), listed && hostenv.SystemBinary(bin))
}

// badState reports whether a unit's state stays as its status.
func badState(s string) bool { return s == "not-found" || s == "masked" || s == "failed" }

func (s *services) units(out string) error {
	for line := range strings.Lines(out) {
		if !strings.Contains(line, ".service") {
			continue
		}
		f := strings.Fields(line)
		if len(f) < 4 {
			return handBack("an odd line of systemctl")
		}
		status, bad := f[2], 0
		for _, w := range f[:len(f)-1] {
			if badState(w) {
				status = w
				bad++
			}
		}
		if bad > 1 { // which of them the module finds first is not fixed
			return handBack("a unit in several bad states")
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
	for line := range strings.Lines(out) {
		if !strings.Contains(line, ".service") {
			continue
		}
		f := strings.Fields(line)
		if len(f) < 2 {
			return handBack("an odd line of systemctl")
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
	r, err := s.ask(append(append([]string{bin, "show"}, names...), "--property=ActiveState")...)
	if err != nil {
		return nil, err
	}
	states := strings.Fields(strings.ReplaceAll(string(r.stdout), "ActiveState=", ""))
	switch {
	case r.rc == 0 && len(states) == len(names):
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
