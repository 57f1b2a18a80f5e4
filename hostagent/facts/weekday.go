package facts

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"volant/hostagent/hostenv"
)

// weekday returns the name of a day in the locale of the sub-task, as strftime does.
func (r *run) weekday(day time.Weekday) (string, error) {
	name := cmp.Or(r.getenv("LC_ALL"), r.getenv("LC_TIME"), r.getenv("LANG"))
	language := name
	if end := strings.IndexAny(name, "_.@"); end >= 0 {
		language = name[:end]
	}
	switch language {
	case "", "C", "POSIX", "en":
		return day.String(), nil
	}
	bin := r.tool("locale")
	if bin == "" { // musl has neither this program nor translated dates
		return day.String(), nil
	}

	known := hostenv.SystemBinary(bin) && r.getenv("LOCPATH") == ""
	files := []string{bin, "/usr/lib/locale", "/usr/lib/locale/locale-archive"}
	text, err := r.cached("days in "+name, known, files, func() (string, error) {
		text, ok := r.commandWith([]string{"LC_ALL=" + name}, bin, "day")
		if !ok {
			return "", fmt.Errorf("%s day failed", bin)
		}
		return text, nil
	})
	if err != nil {
		return "", err
	}
	days := strings.Split(strings.TrimSpace(text), ";")
	if len(days) != 7 || strings.ContainsRune(text, utf8.RuneError) {
		return "", fmt.Errorf("the locale %s has no names of days in UTF-8", name)
	}
	return days[day], nil
}
