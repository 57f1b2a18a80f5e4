package facts

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"volant/internal/py/value"
)

func TestWeekdayFollowsTheLocale(t *testing.T) {
	if _, err := os.Stat("/usr/share/i18n/locales/de_DE"); err != nil {
		t.Skipf("the sources of locales are not installed: %v", err)
	}
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "localedef", "-i", "de_DE", "-f", "ISO-8859-1", dir+"/de_DE").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, c := range []struct {
		variables []string
		want      string
	}{
		{nil, "Friday"},
		{[]string{"LANG=de_DE"}, "Freitag"},
		{[]string{"LANG=C", "LC_TIME=de_DE"}, "Freitag"},
		{[]string{"LANG=de_DE", "LC_TIME=C"}, "Friday"},
		{[]string{"LC_TIME=de_DE", "LC_ALL=C.UTF-8"}, "Friday"},
		{[]string{"LANG=xx_XX"}, "Friday"},
	} {
		host := &Host{
			Environ: append([]string{"PATH=/usr/bin:/bin", "TZ=UTC", "LOCPATH=" + dir}, c.variables...),
			Now:     func() time.Time { return time.Date(2027, 1, 8, 12, 0, 0, 0, time.UTC) },
		}
		out, err := Collect(t.Context(), host, &Request{Subset: []string{"!all", "!min", "date_time"}})
		if err != nil {
			t.Fatalf("%v: %v", c.variables, err)
		}
		date, _ := out.Facts.Lookup("ansible_date_time").(*value.Dict)
		if got, _ := date.Str("weekday"); got != c.want {
			t.Errorf("%v: expected %s, got %s", c.variables, c.want, got)
		}
	}
}
