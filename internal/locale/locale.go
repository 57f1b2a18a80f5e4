// Package locale tells how the locale of this process writes dates and times. The commands of
// ansible-core apply that locale, so a template that formats a date depends on it.
package locale

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
)

// Time is the category LC_TIME of a locale. Callers must not change it.
type Time struct {
	ShortDays, Days     []string // from Sunday
	ShortMonths, Months []string // from January
	Halves              []string // of the day: AM and PM, which may be empty
	// Formats has the formats that %c, %x, %X and %r stand for.
	Formats map[byte]string
}

// keywords name the lines that parse reads.
var keywords = []string{"abday", "day", "abmon", "mon", "am_pm", "d_t_fmt", "d_fmt", "t_fmt", "t_fmt_ampm"}

// posix has the values of the keywords in the C locale.
const posix = `Sun;Mon;Tue;Wed;Thu;Fri;Sat
Sunday;Monday;Tuesday;Wednesday;Thursday;Friday;Saturday
Jan;Feb;Mar;Apr;May;Jun;Jul;Aug;Sep;Oct;Nov;Dec
January;February;March;April;May;June;July;August;September;October;November;December
AM;PM
%a %b %e %H:%M:%S %Y
%m/%d/%y
%H:%M:%S
%I:%M:%S %p
`

// readWithin bounds the run of the program locale.
const readWithin = 10 * time.Second

var (
	mu     sync.Mutex
	loaded = map[string]*Time{} // by the name of the locale
)

// CurrentTime returns LC_TIME as the environment selects it. It asks the program locale once. A
// system without that program or without the locale has the C locale, as its C library does.
func CurrentTime() *Time {
	name := cmp.Or(os.Getenv("LC_ALL"), os.Getenv("LC_TIME"), os.Getenv("LANG"), "C")
	mu.Lock()
	defer mu.Unlock()
	if loaded[name] == nil {
		loaded[name] = cmp.Or(read(name), parse(posix))
	}
	return loaded[name]
}

// read returns nil for the C locale.
func read(name string) *Time {
	if language, _, _ := strings.Cut(name, "."); language == "C" || language == "POSIX" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), readWithin)
	defer cancel()
	out, err := exec.CommandContext(ctx, "locale", keywords...).Output()
	if err != nil {
		return nil
	}
	return parse(string(out))
}

// parse returns nil unless the text has a complete value for each keyword.
func parse(text string) *Time {
	lines := strings.Split(text, "\n")
	if len(lines) < len(keywords) {
		return nil
	}
	list := func(line int) []string { return strings.Split(lines[line], ";") }
	t := &Time{
		ShortDays: list(0), Days: list(1), ShortMonths: list(2), Months: list(3), Halves: list(4),
		Formats: map[byte]string{'c': lines[5], 'x': lines[6], 'X': lines[7], 'r': cmp.Or(lines[8], "%I:%M:%S %p")},
	}
	counts := []int{len(t.ShortDays), len(t.Days), len(t.ShortMonths), len(t.Months), len(t.Halves)}
	if !slices.Equal(counts, []int{7, 7, 12, 12, 2}) {
		return nil
	}
	return t
}
