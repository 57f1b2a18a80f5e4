package jobs

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/controller/project/yamlfile"
)

// Schedule says when a job runs automatically.
type Schedule struct {
	Line   int `yaml:"-"`
	Column int `yaml:"-"`

	Name  string              `yaml:"name" doc:"Identifies the schedule on pages and in the API, and keeps its pause when it is edited"`
	At    string              `yaml:"at" doc:"Run once, at this date and time in zone: 2027-01-15 02:00"`
	Limit yamlfile.At[string] `yaml:"limit" doc:"Run only on these hosts or groups, within the job's limit"`
	Vars  map[string]any      `yaml:"vars" doc:"Values for prompts and variables. They override those of the job"`

	Every   yamlfile.Duration `yaml:"every" doc:"Run at this interval, such as 10m"`
	Cron    string            `yaml:"cron" doc:"A cron expression (minute, hour, day of month, month, day of week), such as \"30 3 * * *\""`
	Days    Days              `yaml:"days" doc:"If cron has both a day of month and a day of week: any (one must match, as in crontab) or both; default: any"`
	Zone    string            `yaml:"zone" doc:"The time zone of cron or at, such as Europe/Berlin"`
	Check   bool              `yaml:"check" doc:"Run in check mode, to detect drift"`
	Spread  yamlfile.Duration `yaml:"spread" doc:"Delay the start by a fixed offset of up to this duration, so that jobs do not all start at once"`
	Missed  Missed            `yaml:"missed" doc:"What to do about times missed while the server was down: skip, or run once; default: skip"`
	Within  yamlfile.Duration `yaml:"within" doc:"With missed: once, the maximum delay of the late run, such as 6h"`
	Overlap Overlap           `yaml:"overlap" doc:"What to do if the previous run is still in progress: skip, queue or cancel; default: skip"`
	CatchUp yamlfile.Duration `yaml:"catch_up" doc:"Run on hosts that missed a run if they reconnect within this duration, such as 7d"`
}

// SetPosition implements yamlfile.Placed.
func (s *Schedule) SetPosition(line, column int) { s.Line, s.Column = line, column }

// Missed is the policy for a scheduled time at which no server was running.
type Missed string

// UnmarshalText implements encoding.TextUnmarshaler.
func (m *Missed) UnmarshalText(text []byte) error { return choose(m, text, "skip", "once") }

// Overlap is the policy for a scheduled time at which the previous run is still in progress.
type Overlap string

// UnmarshalText implements encoding.TextUnmarshaler.
func (o *Overlap) UnmarshalText(text []byte) error { return choose(o, text, "skip", "queue", "cancel") }

func choose[T ~string](into *T, text []byte, from ...T) error {
	if *into = T(text); !slices.Contains(from, *into) {
		var words []string
		for _, f := range from {
			words = append(words, string(f))
		}
		return fmt.Errorf("%q is not one of %s", text, strings.Join(words, ", "))
	}
	return nil
}

// minInterval is the minimum interval of a schedule.
const minInterval = yamlfile.Duration(time.Minute)

// Mistake says what is wrong with a schedule, or returns "".
func (s *Schedule) Mistake() string {
	switch {
	case s.Within != 0 && s.Missed != "once":
		return "within requires missed: once"
	case s.At != "":
		return s.onceError()
	case (s.Every == 0) == (s.Cron == ""):
		return "set exactly one of every, cron and at"
	case s.Every != 0 && s.Every < minInterval:
		return "the interval must be at least one minute"
	case s.Every != 0 && s.Zone != "":
		return "zone requires cron or at"
	case s.Every != 0 && s.Days != "":
		return "days requires cron"
	case s.Cron != "" && s.Zone == "":
		return "zone is required, such as Europe/Berlin or UTC"
	case s.Cron == "":
		return ""
	}
	zone, err := zoneOf(s.Zone)
	if err != nil {
		return err.Error()
	}
	if strings.Contains(s.Cron, "TZ=") {
		return "set the time zone with zone, not in the cron expression"
	}
	times, err := s.parseCron()
	if err != nil {
		return fmt.Sprintf("cannot parse the cron expression: %s", err)
	}
	if times.Next(time.Now().In(zone)).IsZero() {
		return fmt.Sprintf("the cron expression never matches: %s", s.Cron)
	}
	return ""
}

// zones caches time zones by name: loading one reads a file.
var zones sync.Map

// zoneOf returns a time zone by name. "Local" would differ between servers.
func zoneOf(name string) (*time.Location, error) {
	if zone, ok := zones.Load(name); ok {
		return zone.(*time.Location), nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil || name == "Local" || name == "" {
		return nil, fmt.Errorf("unknown time zone %q; use a name such as Europe/Berlin or UTC", name)
	}
	zones.Store(name, zone)
	return zone, nil
}
