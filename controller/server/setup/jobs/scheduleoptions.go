package jobs

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"volant/controller/project/yamlfile"
)

// Timing returns the part of Key that determines when a schedule fires.
func (s *Schedule) Timing() string {
	return fmt.Sprintf("%s%s%s %s %v", time.Duration(s.Every), s.Cron, s.At, s.Zone, s.Check)
}

// Key tells the schedules of a job apart in the database. It must not change between releases.
func (s *Schedule) Key() string {
	if s.Limit.Value == "" && len(s.Vars) == 0 {
		return s.Timing()
	}
	text, _ := json.Marshal([]any{s.Limit.Value, s.Vars}) // checkSchedules reports the error
	return fmt.Sprintf("%s %.8x", s.Timing(), sha256.Sum256(text))
}

// ID identifies a schedule within its job: its name, or else a digest of its key.
func (s *Schedule) ID() string {
	if s.Name != "" {
		return s.Name
	}
	return fmt.Sprintf("%.6x", sha256.Sum256([]byte(s.Key())))
}

// Distinct reports whether the runs of a schedule are its own, which no other run of the job replaces.
func (s *Schedule) Distinct() bool { return s.Limit.Value != "" || len(s.Vars) > 0 || s.At != "" }

// Schedule returns the schedule with an ID, or nil.
func (j *Job) Schedule(id string) *Schedule {
	if i := slices.IndexFunc(j.Schedules, func(s Schedule) bool { return s.ID() == id }); i >= 0 {
		return &j.Schedules[i]
	}
	return nil
}

// With returns the job with the variables of a schedule. Those that name prompts become their
// defaults. A nil schedule changes nothing.
func (j *Job) With(s *Schedule) *Job {
	if s == nil {
		return j
	}
	out := *j
	out.Vars, out.Prompts = map[string]any{}, maps.Clone(j.Prompts)
	maps.Copy(out.Vars, j.Vars)
	for name, v := range s.Vars {
		if p, ok := j.Prompts[name]; ok {
			p.Default = v
			out.Prompts[name] = p
		} else {
			out.Vars[name] = v
		}
	}
	return &out
}

// once returns the time that At names, or the zero time if it is invalid.
func (s *Schedule) once() time.Time {
	zone, zoneErr := zoneOf(s.Zone)
	for _, layout := range []string{"2006-01-02 15:04", time.DateTime} {
		if wall, err := time.Parse(layout, strings.Replace(s.At, "T", " ", 1)); err == nil && zoneErr == nil {
			return fromWallClock(wall, zone)
		}
	}
	return time.Time{}
}

// onceError says what is wrong with a schedule that has At, or returns "".
func (s *Schedule) onceError() string {
	switch _, err := zoneOf(s.Zone); {
	case s.Every != 0 || s.Cron != "" || s.Days != "" || s.CatchUp != 0:
		return "at cannot be combined with every, cron, days or catch_up"
	case s.Zone == "":
		return "zone is required, such as Europe/Berlin or UTC"
	case err != nil:
		return err.Error()
	case s.once().IsZero():
		return fmt.Sprintf("at: %q is not a date and time such as 2027-01-15 02:00", s.At)
	case s.once().Year() > 2999: // with its zone and spread, it must remain a time of RFC 3339
		return "at cannot be after the year 2999"
	}
	return ""
}

func (j *Job) checkSchedules(f *yamlfile.File) {
	for i := range j.Schedules {
		s := &j.Schedules[i]
		why := s.Mistake()
		if why == "" {
			why = j.optionsError(s, j.Schedules[:i])
		}
		if why != "" {
			f.Wrong(s.Line, s.Column, "Job %s has an invalid schedule: %s.", j.Name, why)
		}
	}
}

// optionsError says what is wrong with the name, the limit or the variables of a schedule, or returns "".
func (j *Job) optionsError(s *Schedule, earlier []Schedule) string {
	patterns := strings.FieldsFunc(s.Limit.Value, func(r rune) bool { return strings.ContainsRune(",:!&", r) || unicode.IsSpace(r) })
	switch _, err := json.Marshal(s.Vars); {
	case err != nil:
		return "a variable cannot be passed to a run: " + err.Error()
	case s.Name != "" && !nameForm(s.Name):
		return fmt.Sprintf("the name %q must have at most 100 letters, digits, spaces and . _ -", s.Name)
	case s.Name != "" && slices.ContainsFunc(earlier, func(o Schedule) bool { return o.Name == s.Name }):
		return "another schedule has the same name: " + s.Name
	case slices.ContainsFunc(earlier, func(o Schedule) bool { return o.Name != s.Name && o.Key() == s.Key() }):
		return "another schedule has the same times, limit and variables"
	case s.Limit.Line > 0 && len(patterns) == 0:
		return "limit is empty; omit it to run on all hosts of the job"
	case slices.ContainsFunc(patterns, func(p string) bool { return p[0] == '@' }):
		return "limit cannot refer to a file; list hosts or groups"
	case s.Limit.Value != "" && s.CatchUp != 0:
		return "limit cannot be combined with catch_up"
	}
	prompts := j.With(s).Prompts
	for _, name := range slices.Sorted(maps.Keys(s.Vars)) {
		p, isPrompt := prompts[name]
		if _, secret := j.Secrets[name]; secret || p.DeclaredSecret() {
			return "vars cannot set " + name + ", which is a secret"
		}
		if _, err := p.Value(p.DefaultText()); isPrompt && err != nil { // null is an empty answer
			return "the prompt " + name + " has an invalid value: " + err.Error()
		}
	}
	return ""
}
