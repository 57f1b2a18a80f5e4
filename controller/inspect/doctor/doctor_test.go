package doctor

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"volant/bootstrap"
	"volant/wire/hosttrial"
)

// healthy returns the observations of a host on which everything works.
func healthy() *Observations {
	return &Observations{
		Settings: Settings{Agent: resident, Fallback: true, Undo: true, BecomeMethod: "sudo", Core: "2.19.3"},
		Survey:   bootstrap.Survey{"os": {"Debian"}, "uid": {"1000"}, "python": {"Python 3.13.5"}, "package_manager": {"dpkg"}, "network_manager": {"networking"}},
		Trial:    &hosttrial.Result{Systemd: true, Unit: "user", Inotify: true, Root: &hosttrial.Root{Fanotify: true, ServiceDir: "/usr/local/sbin"}},
		UDP:      true,
	}
}

func (o *Observations) failWith(kind bootstrap.Kind) {
	o.Trial, o.UDP, o.Failure, o.FailureKind, o.Become = nil, false, "failed", kind, &ShellBecome{}
	o.NoAgentFits = bootstrap.Lasting(&bootstrap.Error{Kind: kind}) != nil
}

func TestDiagnose(t *testing.T) {
	const (
		noResident = "reboot=n/a udp=n/a undo=unavailable lockout=unavailable watch=unavailable"
		notTried   = "reboot=unknown udp=unknown undo=unknown lockout=unknown watch=unknown"
	)
	for _, c := range []struct {
		name   string
		change func(*Observations)
		want   string // the features that do not simply work
	}{
		{"healthy", func(*Observations) {}, ""},
		{"fapolicyd refuses the program", func(o *Observations) { o.failWith(bootstrap.KindExec) }, "agent=slow " + noResident},
		{"no fallback", func(o *Observations) {
			o.failWith(bootstrap.KindArch)
			o.Settings.Fallback = false
		}, "agent=unavailable " + noResident},
		{"broken upload", func(o *Observations) { o.failWith(bootstrap.KindUpload) }, "agent=unknown " + notTried},
		{"no room next to an older agent", func(o *Observations) {
			o.failWith(bootstrap.KindDiskFull)
			o.Placement.OtherBuild = "0.4.0"
		}, "agent=unknown " + notTried},
		{"only root can install", func(o *Observations) {
			o.failWith(bootstrap.KindHome)
			o.Placement.NeedsRoot, o.Become.HasDirectory = true, true
		}, "agent=limited " + notTried},
		{"agent cannot stay", func(o *Observations) { o.Trial.StartError = "expired" }, "agent=slow " + noResident},
		{"agent_port is in use", func(o *Observations) { o.Trial.StartError, o.Settings.Port = "in use", 24000 }, "agent=unavailable " + noResident},
		{"agent hangs", func(o *Observations) { o.Hung = true }, "agent=unavailable " + noResident},
		{"agent not reached", func(o *Observations) { o.BridgeError, o.UDP = "no socket", false }, "agent=unknown " + notTried},
		{"old limits", func(o *Observations) { o.Trial.OtherLimits = "nofile" }, "agent=limited"},
		{"read-only home", func(o *Observations) { o.Stranded = true }, "agent=unknown " + notTried},
		{"changed UID", func(o *Observations) { o.Trial.OtherUser = true }, "agent=unavailable " + noResident},
		{"disabled unit", func(o *Observations) { o.Trial.UnitDisabled = true }, "reboot=limited"},
		{"older agent stays", func(o *Observations) { o.Outdated = true }, "agent=unavailable " + noResident},
		{"remembered fallback", func(o *Observations) { o.Settings.Remembered = "noexec" }, "agent=slow " + noResident},
		{"SELinux enforces", func(o *Observations) { o.Survey["selinux"] = []string{"enforcing"} }, "reboot=unknown lockout=unknown"},
		{"logind kills the agent", func(o *Observations) { o.Trial.Unit, o.Trial.Session = "", true }, "reboot=slow watch=limited"},
		{"no password", func(o *Observations) {
			o.Trial.Root, o.Trial.BecomeError, o.Trial.BecomeWaited = nil, "Missing sudo password", true
		}, "become=unknown undo=unknown lockout=unknown"},
		{"not in sudoers", func(o *Observations) { o.Trial.Root, o.Trial.BecomeError = nil, "no" }, "become=unavailable undo=unknown lockout=unavailable"},
		{"become was not tried", func(o *Observations) { o.Trial.Root = nil }, "become=unknown undo=unknown lockout=unknown"},
		{"Python of RHEL 8", func(o *Observations) { o.Survey["python"] = []string{"Python 3.6.8"} }, "python=limited"},
		{"undo is off", func(o *Observations) { o.Settings.Undo = false }, "undo=unavailable lockout=unavailable"},
		{"full disk", func(o *Observations) { o.Trial.DiskFull = true }, "undo=limited lockout=limited"},
		{"ConnMan", func(o *Observations) { o.Survey["network_manager"] = []string{"connman"} }, "lockout=limited"},
		{"FIPS mode", func(o *Observations) { o.Survey["fips"] = []string{"1"} }, "fips=limited"},
	} {
		o := healthy()
		c.change(o)
		want := map[string]Status{"fips": NotApplicable}
		for pair := range strings.FieldsSeq(c.want) {
			feature, status, _ := strings.Cut(pair, "=")
			want[feature] = Status(status)
		}
		for _, f := range Diagnose(o) {
			expected, named := want[f.Feature]
			if !named {
				expected = Works
			}
			if f.Status != expected {
				t.Errorf("%s: expected %s to be %s, got %s: %s", c.name, f.Feature, expected, f.Status, f.Summary)
			}
		}
	}
}

func TestNothingWorksWithoutEvidence(t *testing.T) {
	for _, f := range Diagnose(&Observations{Settings: healthy().Settings}) {
		if f.Status == Works {
			t.Errorf("expected %s not to work without observations, got: %s", f.Feature, f.Summary)
		}
	}
}

func TestTextIsBoundedForLargeFleets(t *testing.T) {
	var report Report
	for i := range 10000 {
		name, o := fmt.Sprintf("h%05d", 9999-i), healthy()
		switch i % 4 {
		case 0:
			report.Fail(name, errors.New("refused"), "connecting to "+name)
			continue
		case 1:
			o.Survey["os"] = []string{"System " + name}
		default:
			o.UDP, o.UDPError = false, "dialing "+name
		}
		report.Add(name, o)
	}

	var text strings.Builder
	WriteText(&text, report.Groups())
	for _, want := range []string{
		"5000 hosts: h00000, h00001, h00004, h00005, h00008 and 4995 more\n", "h00000: dialing h00000\n",
		"Not shown: 2481 smaller groups", "unreachable: the connection failed", "10000 hosts: 7500 ready, 2500 unreachable.",
	} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("expected the text to contain %q:\n%s", want, text.String())
		}
	}
	if lines := strings.Count(text.String(), "\n"); lines > 300 {
		t.Errorf("expected at most 300 lines, got %d", lines)
	}
}

func TestTextOfHostsStaysOnItsLine(t *testing.T) {
	const forged = "\x1b[2J\r\nforged"
	o := healthy()
	o.Survey["os"], o.Trial.Unit, o.Trial.Root, o.Trial.BecomeError = []string{forged}, forged, nil, forged
	var report Report
	report.Add("h1", o)

	var text strings.Builder
	WriteText(&text, report.Groups())
	if strings.ContainsAny(text.String(), "\x1b\r") || strings.Contains(text.String(), "\nforged") {
		t.Errorf("expected no control character and no line from the host, got %q", text.String())
	}
}

func TestWatchRemedyAfterLingeringWasEnabled(t *testing.T) {
	o := healthy()
	o.Trial.Unit, o.Trial.NoUnit, o.Trial.Session = "", hosttrial.NoUnitPending, true
	if got := (diagnosis{Observations: o}).watch().Remedy; !strings.Contains(got, "agent upgrade") {
		t.Errorf("expected an upgrade as the remedy, got %q", got)
	}
}
