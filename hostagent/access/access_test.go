package access

import (
	"strings"
	"testing"
	"time"
)

// TestEndedSaysWhyALoginIsNeeded checks which controllers have to log in again, and the reason.
func TestEndedSaysWhyALoginIsNeeded(t *testing.T) {
	now := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	const mine = "SHA256:mine"
	then := &Host{Keys: map[string]string{mine: "line", "SHA256:other": "line"}, All: "all", Rules: "rules", Changed: now.Add(-time.Hour * 24 * 90)}
	byKey, unknown := then.Login(mine), then.Login("")
	if byKey.Key != mine || unknown.Key != "" || then.Login("SHA256:elsewhere").Key != "" {
		t.Fatalf("%+v, %+v", byKey, unknown)
	}
	released := Login{Key: mine, Proof: "line", Rules: "digest of other inputs"}
	change := func(do func(h *Host)) *Host {
		h := *then
		h.Keys = map[string]string{mine: "line", "SHA256:other": "line"}
		h.All = "others"
		do(&h)
		return &h
	}
	const gone, again, old = "no longer authorized", "changed", "a day ago"
	for name, c := range map[string]struct {
		host  *Host
		login *Login
		ago   time.Duration // since the login
		up    time.Duration // since the connection was let in; 0: it is new
		want  string        // in the reason; "" for none
	}{
		"nothing changed":                         {then, &byKey, 20 * 24 * time.Hour, 0, ""},
		"somebody else's key was added":           {change(func(h *Host) { h.Keys["SHA256:new"] = "line" }), &byKey, time.Hour, 0, ""},
		"somebody else's key was removed":         {change(func(h *Host) { delete(h.Keys, "SHA256:other") }), &byKey, time.Hour, 0, ""},
		"its key was removed":                     {change(func(h *Host) { delete(h.Keys, mine) }), &byKey, time.Minute, 0, gone},
		"its key was removed while it works":      {change(func(h *Host) { delete(h.Keys, mine) }), &byKey, time.Hour, time.Minute, gone},
		"its key has other options":               {change(func(h *Host) { h.Keys[mine] = "from" }), &byKey, time.Minute, 0, again},
		"its key has other options, it works":     {change(func(h *Host) { h.Keys[mine] = "from" }), &byKey, time.Hour, time.Minute, ""},
		"the rules are others":                    {change(func(h *Host) { h.Rules = "new" }), &byKey, time.Minute, 0, again},
		"the rules are others, it works":          {change(func(h *Host) { h.Rules = "new" }), &byKey, time.Hour, time.Minute, ""},
		"the rules are others, it works for ever": {change(func(h *Host) { h.Rules = "new" }), &byKey, 48 * time.Hour, 25 * time.Hour, again},
		"not all can be seen":                     {change(func(h *Host) { h.Hidden = "it is dark" }), &byKey, 59 * time.Minute, 0, ""},
		"not all can be seen, an hour later":      {change(func(h *Host) { h.Hidden = "it is dark" }), &byKey, 61 * time.Minute, 0, "dark"},
		"not all can be seen, it works":           {change(func(h *Host) { h.Hidden = "it is dark" }), &byKey, 23 * time.Hour, 23 * time.Hour, ""},
		"not all can be seen, a day later":        {change(func(h *Host) { h.Hidden = "it is dark" }), &byKey, 25 * time.Hour, 0, "dark"},

		"not known how":                          {then, &unknown, 59 * time.Minute, 0, ""},
		"not known how, an hour later":           {then, &unknown, 61 * time.Minute, 0, "an hour ago"},
		"not known how, a day later":             {then, &unknown, 25 * time.Hour, 0, old},
		"not known how, a day later, it works":   {then, &unknown, 25 * time.Hour, time.Hour, old},
		"not known how, another key was added":   {change(func(*Host) {}), &unknown, time.Minute, 0, again},
		"not known how, one was added meanwhile": {change(func(*Host) {}), &unknown, time.Hour, time.Minute, ""},

		"0.4.0 recorded it":                      {then, &released, 20 * 24 * time.Hour, 0, ""},
		"0.4.0 recorded it, then a change":       {change(func(h *Host) { h.Changed = now }), &released, time.Hour, 0, again},
		"0.4.0 recorded it, its key was removed": {change(func(h *Host) { delete(h.Keys, mine) }), &released, time.Hour, time.Minute, gone},

		"an older agent enrolled it":                  {then, nil, time.Hour, 0, ""},
		"an older agent enrolled it, a day later":     {then, nil, 25 * time.Hour, 0, old},
		"an older agent enrolled it, then a change":   {change(func(h *Host) { h.Changed = now.Add(-time.Minute) }), nil, time.Hour, 0, again},
		"an older agent enrolled it, a change before": {change(func(h *Host) { h.Changed = now.Add(-2 * time.Hour) }), nil, time.Hour, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var up time.Time
			if c.up > 0 {
				up = now.Add(-c.up)
			}
			got := c.host.Ended(c.login, now.Add(-c.ago), up, now)
			if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
