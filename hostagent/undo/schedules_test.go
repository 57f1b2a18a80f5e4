package undo

import "testing"

func TestNewJobStaysIfARemovedOneIsNotRestored(t *testing.T) {
	const backup, other = "0 4 * * * root backup\n", "0 5 * * * root other\n"
	for name, c := range map[string]struct{ written, edited, want string }{
		"restored":     {"# none\n", "", ""},
		"lost":         {"# none\n", other, "backup.service backup.timer etc/cron.d/new etc/crontab"},
		"only added":   {backup + other, backup + "# edited\n", "etc/crontab"},
		"written back": {"# none\n", other + backup, "etc/crontab"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.put("etc/cron.d/.placeholder", "")
			h.put("etc/crontab", backup)
			h.write("etc/crontab", c.written)
			h.write("backup.timer", "[Timer]\nOnCalendar=04:00\n")
			h.write("backup.service", "[Service]\n")
			h.write("etc/cron.d/new", "0 6 * * * root new\n")
			if c.edited != "" {
				h.put("etc/crontab", c.edited)
			}

			p := h.plan()
			keepNewJobs(t.Context(), p)
			if got := keptBy(h, p); got != c.want {
				t.Errorf("expected %q to stay, got %q", c.want, got)
			}
		})
	}
}
