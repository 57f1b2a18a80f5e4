// Package services holds the native modules for init systems: service, service_facts, systemd
// and sysvinit.
package services

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/argspec"
	"volant/internal/py"
	"volant/internal/py/value"
)

type serviceArgs struct {
	Name      string  `arg:"name,required"`
	State     *string `arg:"state,choices=started|stopped|reloaded|restarted"`
	Sleep     *int64  `arg:"sleep"`
	Pattern   *string `arg:"pattern"`
	Enabled   *bool   `arg:"enabled"`
	Runlevel  string  `arg:"runlevel,default=default"`
	Arguments string  `arg:"arguments,alias=args"`
}

// ServiceRules are what tags do not say: a default that is empty.
func ServiceRules() []native.Rule {
	return []native.Rule{
		native.OneOf("state", "enabled"),
		native.Option("arguments", func(o *argspec.Option) { o.Default, o.HasDef = "", true }),
	}
}

// manager is a kind of init system as the service module knows them.
type manager int

// The kinds; what the module calls upstart's is left to it.
const (
	underScripts manager = iota
	underSystemd
	underOpenRC
)

// serviceTask is one service task at work.
type serviceTask struct {
	*native.Call
	ctx     context.Context
	args    *serviceArgs
	words   []string // further words of the command line
	kind    manager
	control []string // what starts and stops; the verb's place depends on kind
	enabler string
	locale  []string // the environment in which words are read
	running *bool
	crashed bool
	changed bool
	result  native.Result
	changes []resource.Change // of the commands that run next
}

// Service is the service module, which the action runs where the host's init
// system is another than systemd, or on demand.
func Service(ctx context.Context, c *native.Call, a *serviceArgs) (native.Result, error) {
	switch {
	case !plainWord(a.Name):
		return nil, native.HandBack("the service name needs quoting")
	case !plainWord(a.Runlevel):
		return nil, native.HandBack("the runlevel needs quoting")
	case a.Sleep != nil && (*a.Sleep < 0 || *a.Sleep > 1<<31):
		return nil, native.HandBack("invalid sleep value")
	}
	s := &serviceTask{Call: c, ctx: ctx, args: a, result: value.DictOf("name", a.Name)}
	var err error
	if s.words, err = splitLine(c.Env, a.Arguments, false); err != nil { // daemons' words are not expanded
		return nil, err
	}
	if err := s.tools(); err != nil {
		return nil, err
	}
	l := c.Parsable(ctx)
	s.locale = []string{"LANG=" + l, "LC_ALL=" + l, "LC_MESSAGES=" + l}
	if a.Enabled != nil {
		s.changes = system.ServiceLinks(a.Name, "")
		done, err := s.enable(*a.Enabled)
		if err != nil || done != nil {
			return done, err
		}
		s.result.Set("enabled", *a.Enabled)
	}
	if a.State == nil {
		s.result.Set("changed", s.changed)
		return s.result, nil
	}
	return s.bring(*a.State)
}

// tools finds what the host's init system is handled with.
func (s *serviceTask) tools() error {
	script := "/etc/init.d/" + s.args.Name
	if !native.IsFile(script) {
		script = ""
	}
	systemctl, openrc := initTool(s.Env, "systemctl"), initTool(s.Env, "rc-service")
	switch {
	case systemctl != "" && SystemdManaged(s.Call):
		s.kind, s.control, s.enabler = underSystemd, []string{systemctl}, systemctl
		return nil
	case initTool(s.Env, "initctl") != "":
		return native.HandBack("upstart's initctl is installed")
	case openrc != "":
		s.kind, s.control, s.enabler = underOpenRC, []string{openrc, s.args.Name}, initTool(s.Env, "rc-update")
		return nil
	}
	for _, tool := range []string{"update-rc.d", "insserv", "chkconfig"} {
		if s.enabler == "" && script != "" {
			s.enabler = initTool(s.Env, tool)
		}
	}
	if s.enabler == "" {
		return native.Fail("Could not find the requested service " + s.args.Name + ": host")
	}
	if s.control = []string{script}; syscall.Access(script, 1) != nil {
		s.control = nil
	}
	if tool := initTool(s.Env, "service"); tool != "" {
		s.control = []string{tool, s.args.Name}
	}
	if s.control == nil {
		return native.HandBack("the script cannot be run")
	}
	return nil
}

// ask runs a tool and waits for it.
func (s *serviceTask) ask(argv ...string) (*native.Ran, error) {
	r, err := s.Run(s.ctx, &native.Command{Argv: argv, Env: s.locale, Reads: s.kind == underSystemd && systemctlReads[argv[1]], Changes: s.changes})
	if err != nil {
		return nil, native.CommandFailed(err, argv)
	}
	return r, nil
}

// verb has the init system do something with the service, as a daemon: in a
// session, directory and environment of its own.
func (s *serviceTask) verb(verb string) (r *native.Ran, err error) {
	argv := append(s.control[:len(s.control):len(s.control)], verb)
	if s.kind != underSystemd {
		return s.daemon(append(argv, s.words...))
	}
	argv = append(append(argv, s.args.Name), s.words...)
	err = WhenAllowed(s.ctx, s.Env, s.args.Name, func(words ...string) (*native.Ran, error) {
		return s.ask(append(s.control[:1:1], words...)...)
	}, func() (failed bool, err error) {
		r, err = s.daemon(argv)
		return err == nil && r.RC != 0, err
	})
	return r, err
}

func (s *serviceTask) daemon(argv []string) (*native.Ran, error) {
	r, err := s.Run(s.ctx, &native.Command{Argv: argv, Env: s.locale, Bare: true, Apart: true, Dir: "/", Changes: s.changes})
	if err != nil {
		return nil, native.CommandFailed(err, argv)
	}
	return r, nil
}

// bring starts, stops, restarts or reloads the service.
func (s *serviceTask) bring(want string) (native.Result, error) {
	s.changes = native.NoLastingChange
	if err := s.look(); err != nil {
		return nil, err
	}
	if s.running == nil {
		return nil, native.Fail("failed determining service state, possible typo of service name?")
	}
	running := *s.running
	change := want == "restarted" || want == "reloaded" || running != (want == "started")
	if change && s.Check {
		return value.DictOf("changed", true, "msg", "service state changed"), nil
	}
	if change {
		if err := s.act(sysvVerbs[want], running); err != nil {
			return nil, err
		}
	}
	state := "started"
	if want == "stopped" {
		state = want
	}
	s.result.Set("state", state)
	s.result.Set("changed", s.changed || change)
	return s.result, nil
}

// act does what was decided, and fails where the init system says so.
func (s *serviceTask) act(verb string, running bool) error {
	if verb == "reload" && !running {
		verb = "start"
	}
	s.changes = serviceChanges(verb, s.args.Name, running, s.args.Pattern != nil || len(s.words) > 0)
	if s.kind == underOpenRC && verb == "start" && s.crashed {
		if _, err := s.daemon([]string{s.control[0], s.args.Name, "zap"}); err != nil {
			return err
		}
	}
	var r *native.Ran
	var err error
	if verb == "restart" && s.kind != underOpenRC {
		r, err = s.restart()
	} else {
		r, err = s.verb(verb)
	}
	if err != nil || r.RC == 0 {
		return err
	}
	switch {
	case strings.Contains(string(r.Stderr), "Job is already running"):
		return nil
	case len(r.Stderr) > 0:
		return native.Fail(string(r.Stderr))
	}
	return native.Fail(string(r.Stdout))
}

// restart stops and starts, since not every script can restart.
func (s *serviceTask) restart() (*native.Ran, error) {
	down, err := s.verb("stop")
	if err != nil {
		return nil, err
	}
	if s.args.Sleep != nil {
		if err := native.Pause(s.ctx, *s.args.Sleep); err != nil {
			return nil, err
		}
	}
	up, err := s.verb("start")
	if err != nil || down.RC != 0 && up.RC == 0 {
		return up, err
	}
	return &native.Ran{RC: down.RC + up.RC, Stdout: slices.Concat(down.Stdout, up.Stdout), Stderr: slices.Concat(down.Stderr, up.Stderr)}, nil
}

// look finds out whether the service runs; running stays nil where nothing tells.
func (s *serviceTask) look() error {
	if p := native.Deref(s.args.Pattern); p != "" {
		lines, ok, err := processes(s.ctx, s.Call, p, s.locale)
		if ok {
			up := slices.ContainsFunc(lines, func(l string) bool { return !strings.Contains(l, "pattern=") })
			s.running = &up
		}
		return err
	}
	if s.kind == underSystemd {
		return s.lookSystemd()
	}
	r, err := s.verb("status")
	if err != nil {
		return err
	}
	if s.kind == underOpenRC {
		r, err := s.ask(s.control[0], s.args.Name, "status")
		if err != nil {
			return err
		}
		up := strings.Contains(string(r.Stdout), "started")
		s.running, s.crashed = &up, strings.Contains(string(r.Stderr), "crashed")
		return nil
	}
	if up, known := serviceStatus(s.args.Name, r); known {
		s.running = &up
	}
	return nil
}

// serviceStatus reads the code of a script's status, and then what it printed.
func serviceStatus(name string, r *native.Ran) (running, known bool) {
	if slices.Contains(lsbDown, r.RC) {
		return false, true
	}
	out := string(r.Stdout)
	if said, short := wordsOf(out, name); short {
		not := strings.Contains(said, "not ")
		switch {
		case strings.Contains(said, "stop"):
			return false, true
		case strings.Contains(said, "run"):
			return !not, true
		case strings.Contains(said, "start") && !not:
			return true, true
		case containsAny(said, "could not access pid file", "is dead and pid file exists", "dead but subsys locked", "dead but pid file exists"):
			return false, true
		}
	}
	up := r.RC == 0 || name == "iptables" && strings.Contains(out, "ACCEPT")
	return up, up
}

// lookSystemd asks systemd.
func (s *serviceTask) lookSystemd() error {
	r, err := s.ask(s.control[0], "show", s.args.Name)
	if err != nil {
		return err
	}
	name, out := value.Repr(s.args.Name), string(r.Stdout)
	switch {
	case r.RC != 0:
		return native.Fail(fmt.Sprintf("failure %d running systemctl show for %s: %s", r.RC, name, r.Stderr))
	case strings.Contains(out, "LoadState=not-found"):
		return native.Fail(fmt.Sprintf("systemd could not find the requested service \"%s\": %s", name, r.Stderr))
	}
	active, there := activeState(out)
	if !there {
		return native.Fail("No ActiveState value in systemctl show output for " + name)
	}
	up := active == "active"
	s.running = &up
	return nil
}

// activeState reads ActiveState of `systemctl show`, where the value of any
// property that begins with { goes on to a line that ends with }.
func activeState(out string) (string, bool) {
	state, there, within := "", false, false
	for _, line := range py.SplitLines(out, false) {
		key, val, ok := strings.Cut(line, "=")
		switch {
		case !ok:
		case within:
			within = !strings.HasSuffix(strings.TrimRightFunc(line, py.IsSpace), "}")
		case strings.HasPrefix(strings.TrimLeftFunc(val, py.IsSpace), "{"):
			within = !strings.HasSuffix(strings.TrimRightFunc(val, py.IsSpace), "}")
		case key == "ActiveState":
			state, there = val, true
		}
	}
	return state, there
}
