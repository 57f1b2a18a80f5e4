// Package journeys takes a host of each profile of volant-lab through the life of an agent, once
// for a login with sudo and once for root's outbound agent.
package journeys

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"

	"volant/e2e/harness"
)

var (
	all     = flag.Bool("journeys.all", false, "run on every profile with both kinds of agent")
	withVM  = flag.Bool("journeys.vm", false, "also run on the virtual machine, with the profile redhat and with fapolicyd")
	cisRole = flag.String("journeys.cis", "", "also run on a host that the role ansible-lockdown/DEBIAN12-CIS in this `directory` has hardened")
)

func TestMain(m *testing.M) { harness.Main(m) }

// outcome is works, or a part of the reason that Volant gives before it changes the host.
type outcome string

const (
	works      outcome = ""
	noPython   outcome = "interpreter"
	noPackages outcome = `the "unknown" package manager`
	noSystemd  outcome = "systemd"
	noAutorun  outcome = "after a reboot"
)

// outcomes are those of a login with sudo and of root's outbound agent.
type outcomes struct{ login, outbound outcome }

// journeys run in this order on one host. Each works on the profiles that its row does not name.
var journeys = []struct {
	name    string
	run     func(*host)
	refused map[string]outcomes
}{
	{"install or enroll", install, nil},
	{"run", runNativeModules, nil},
	{"run Python", runPythonModule, map[string]outcomes{"minimal": {noPython, noPython}}},
	{"upgrade packages", upgradePackages, map[string]outcomes{"minimal": {noPackages, noPackages}}},
	{"plan and apply", planAndApply, nil},
	{"undo", undo, nil},
	{"lock out", lockOut, map[string]outcomes{"minimal": {noSystemd, noSystemd}}},
	{"watch", watch, nil},
	{"revoke", revoke, nil},
	{"reboot", reboot, map[string]outcomes{"minimal": {works, noAutorun}}},
	{"upgrade the agent", upgradeAgent, nil},
	{"uninstall", uninstall, nil},
}

// setup is a kind of host with a kind of agent.
type setup struct {
	system   string // a profile, or one of the variants below
	outbound bool
}

// Variants of a profile.
const (
	redhatVM    = "redhat-vm"
	fapolicydVM = "default-fapolicyd" // the virtual machine, with the rule for the login
	hardenedCIS = "hardened-cis"
)

func (s setup) profile() string {
	profile, _, _ := strings.Cut(s.system, "-")

	return profile
}

func (s setup) isVM() bool { return s.system == redhatVM || s.system == fapolicydVM }

func (s setup) agent() string {
	if s.outbound {
		return "outbound"
	}

	return "login"
}

// selectSetups returns what the flags ask for. Without flags it is one kind of agent on each
// profile but the default, which the other packages test, and testing, whose image takes minutes.
func selectSetups() []setup {
	setups := []setup{{"redhat", false}, {"ubuntu", true}, {"hardened", false}, {"minimal", true}}
	var systems []string
	if *all {
		setups, systems = nil, []string{"default", "redhat", "hardened", "ubuntu", "minimal", "testing"}
	}
	if *withVM {
		systems = append(systems, redhatVM)
		setups = append(setups, setup{fapolicydVM, false}) // its rule does not cover an outbound agent
	}
	if *cisRole != "" {
		systems = append(systems, hardenedCIS)
	}
	for _, system := range systems {
		setups = append(setups, setup{system, false}, setup{system, true})
	}

	return setups
}

func TestJourneys(t *testing.T) {
	harness.SystemTier(t)

	setups := selectSetups()
	results := &report{cells: map[cell]string{}}
	t.Cleanup(func() { t.Log("\n" + results.table(setups)) })

	newerBin := buildNewerRelease(t)
	for _, s := range setups {
		t.Run(s.system+" "+s.agent(), func(t *testing.T) {
			t.Parallel()
			h := startHost(t, s)
			h.newerBin = newerBin
			runJourneys(t, h, results)
		})
	}
}

// runJourneys stops at the first failure, because each journey relies on the state of the host.
func runJourneys(t *testing.T, h *host, results *report) {
	t.Helper()
	defer func() { h.T = t }()

	for _, journey := range journeys {
		h.expected = journey.refused[h.profile()].login
		if h.outbound {
			h.expected = journey.refused[h.profile()].outbound
		}

		passed := t.Run(journey.name, func(t *testing.T) {
			h.T = t
			defer func() { results.add(cell{journey.name, h.setup}, h.expected, t.Failed()) }()
			journey.run(h)
		})
		if !passed {
			return
		}
	}
}

type cell struct {
	journey string
	setup   setup
}

// report has the results of the journeys that ran.
type report struct {
	mu    sync.Mutex
	cells map[cell]string
}

func (r *report) add(c cell, expected outcome, failed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	switch {
	case failed:
		r.cells[c] = "FAILED"
	case expected == works:
		r.cells[c] = "works"
	default:
		r.cells[c] = "refused"
	}
}

// table has a row for each journey and a column for each system.
func (r *report) table(setups []setup) string {
	r.mu.Lock()
	defer r.mu.Unlock()

	var systems []string
	for _, s := range setups {
		if !slices.Contains(systems, s.system) {
			systems = append(systems, s.system)
		}
	}
	result := func(c cell) string {
		if text, ran := r.cells[c]; ran {
			return text
		}

		return "not run"
	}

	var text strings.Builder
	columns := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintf(columns, "login / outbound\t%s\n", strings.Join(systems, "\t"))
	for _, journey := range journeys {
		fmt.Fprint(columns, journey.name)
		for _, system := range systems {
			login, outbound := cell{journey.name, setup{system, false}}, cell{journey.name, setup{system, true}}
			fmt.Fprintf(columns, "\t%s / %s", result(login), result(outbound))
		}
		fmt.Fprintln(columns)
	}
	_ = columns.Flush() // a strings.Builder does not fail

	return text.String()
}
