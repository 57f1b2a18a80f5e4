package jobs

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/controller/server/yamlfile"
)

// Schedule says when a job runs by itself.
type Schedule struct {
	Line   int `yaml:"-"`
	Column int `yaml:"-"`

	Name  string              `yaml:"name" doc:"Identifies the schedule on pages and in the API, and keeps its pause when it is edited"`
	At    string              `yaml:"at" doc:"Run once, at this date and time in zone: 2027-01-15 02:00"`
	Limit yamlfile.At[string] `yaml:"limit" doc:"Run only on these hosts or groups, within the job's limit"`
	Vars  map[string]any      `yaml:"vars" doc:"Values for prompts and variables. They override those of the job"`

	Every   yamlfile.Duration `yaml:"every" doc:"From time to time: 10m"`
	Cron    string            `yaml:"cron" doc:"Minute, hour, day, month, day of the week: \"30 3 * * *\""`
	Days    Days              `yaml:"days" doc:"If cron has both a day of month and a day of week: any (one must match, as in crontab) or both; default: both, with a warning"`
	Zone    string            `yaml:"zone" doc:"The time zone of cron or at, such as Europe/Berlin"`
	Check   bool              `yaml:"check" doc:"Only say what would change: this watches for drift"`
	Spread  yamlfile.Duration `yaml:"spread" doc:"Begin up to so much later, always by the same time, so that not all jobs begin at once"`
	Missed  Missed            `yaml:"missed" doc:"When the server was down: skip or once; default: skip"`
	Within  yamlfile.Duration `yaml:"within" doc:"With missed: once, only up to so much later: 6h"`
	Overlap Overlap           `yaml:"overlap" doc:"When the last run still goes on: skip, queue or cancel it; default: skip"`
	CatchUp yamlfile.Duration `yaml:"catch_up" doc:"Run later on hosts that come back within this time: 7d"`
}

// Stands implements yamlfile.Placed.
func (s *Schedule) Stands(line, column int) { s.Line, s.Column = line, column }

// Missed is what becomes of a time at which the server did not run.
type Missed string

// UnmarshalText implements encoding.TextUnmarshaler.
func (m *Missed) UnmarshalText(text []byte) error { return choose(m, text, "skip", "once") }

// Overlap is what becomes of a time at which the last run still goes on.
type Overlap string

// UnmarshalText implements encoding.TextUnmarshaler.
func (o *Overlap) UnmarshalText(text []byte) error { return choose(o, text, "skip", "queue", "cancel") }

func choose[T ~string](into *T, text []byte, from ...T) error {
	if *into = T(text); !slices.Contains(from, *into) {
		var words []string
		for _, f := range from {
			words = append(words, string(f))
		}
		return fmt.Errorf("%q is none of %s", text, strings.Join(words, ", "))
	}
	return nil
}

// shortest is how often something may be repeated.
const shortest = yamlfile.Duration(time.Minute)

// Mistake says what is wrong with a schedule; "" is nothing.
func (s *Schedule) Mistake() string {
	switch {
	case s.Within != 0 && s.Missed != "once":
		return "has within, which belongs to missed: once"
	case s.At != "":
		return s.onceError()
	case (s.Every == 0) == (s.Cron == ""):
		return "takes either every or cron, or at for a single run"
	case s.Every != 0 && s.Every < shortest:
		return "repeats more often than once a minute"
	case s.Every != 0 && s.Zone != "":
		return "has a zone, which belongs to cron"
	case s.Every != 0 && s.Days != "":
		return "has days, which belongs to cron"
	case s.Cron != "" && s.Zone == "":
		return "names no zone, such as Europe/Berlin or UTC"
	case s.Cron == "":
		return ""
	}
	zone, err := zoneOf(s.Zone)
	if err != nil {
		return err.Error()
	}
	if strings.Contains(s.Cron, "TZ=") {
		return "has its zone in cron: write it under zone"
	}
	times, err := s.parseCron()
	if err != nil {
		return fmt.Sprintf("cannot be read: %s", err)
	}
	if times.Next(time.Now().In(zone)).IsZero() {
		return fmt.Sprintf("never comes: %s", s.Cron)
	}
	return ""
}

// zones caches time zones by name: loading one reads a file.
var zones sync.Map

// zoneOf is a time zone by its name. "Local" would be another one on each server.
func zoneOf(name string) (*time.Location, error) {
	if zone, ok := zones.Load(name); ok {
		return zone.(*time.Location), nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil || name == "Local" || name == "" {
		return nil, fmt.Errorf("names a time zone that there is not: %q; others are Europe/Berlin and UTC", name)
	}
	zones.Store(name, zone)
	return zone, nil
}
