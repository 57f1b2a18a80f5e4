package updates

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"volant/internal/shorten"
)

// The bounds of a Report. An answer with a longer list is unknown, and a longer text is cut.
const (
	MaxSize     = 2 << 20 // bytes of JSON
	MaxUpdates  = 5000
	MaxServices = 1000
	MaxReasons  = 20
	MaxText     = 300 // bytes
)

// Decode reads the JSON of a report from a host, which is not trusted. The result is within the
// bounds, its texts are printable, its times are plausible or zero, its lists are sorted and
// without duplicates, and each unknown answer has a reason and an empty list.
func Decode(text string) Report {
	if len(text) > MaxSize {
		return Unknown("the host's answer is too large")
	}
	var r Report
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return Unknown("the host's answer is invalid")
	}
	if !slices.Contains([]string{"apt", "dnf", "dnf5"}, r.Manager) {
		r.Manager = ""
	}
	r.Packages.validate()
	r.Reboot.validate()
	r.Services.validate()
	return r
}

func (s *Status) validate(entries, limit int) {
	switch {
	case entries > limit:
		*s = Status{Reason: fmt.Sprintf("the host's answer has more than %d entries", limit)}
	case s.Known:
		s.Reason = ""
	default:
		s.Reason = cmp.Or(clean(s.Reason), "the host did not answer")
	}
}

func (p *Packages) validate() {
	p.ListsTime = plausible(p.ListsTime)
	incomplete := slices.ContainsFunc(p.Updates, func(u Update) bool { return u.Name == "" || u.Available == "" })
	if p.Known && (incomplete || p.ListsTime.IsZero()) {
		p.Status = Status{Reason: "the host's answer is invalid"}
	}
	p.Status.validate(len(p.Updates), MaxUpdates)
	if !p.Known {
		p.Security, p.Incomplete, p.Updates = p.Status, "", nil
		return
	}
	p.Security.validate(0, 0)
	p.Incomplete = clean(p.Incomplete)
	for i := range p.Updates {
		u := &p.Updates[i]
		u.Name, u.Arch, u.Replaces = clean(u.Name), clean(u.Arch), clean(u.Replaces)
		u.Installed, u.Available = clean(u.Installed), clean(u.Available)
		u.Since = plausible(u.Since)
		if !slices.Contains([]Block{"", Held, Pinned, Phased}, u.Blocked) {
			u.Blocked = KeptBack
		}
	}
	order := func(a, b Update) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Arch, b.Arch)) }
	slices.SortStableFunc(p.Updates, order)
	p.Updates = slices.CompactFunc(p.Updates, func(a, b Update) bool { return order(a, b) == 0 })
}

func (r *Reboot) validate() {
	r.Status.validate(len(r.Reasons), MaxReasons)
	if !r.Known {
		*r = Reboot{Status: r.Status}
	}
	r.Since = plausible(r.Since)
	for i, reason := range r.Reasons {
		r.Reasons[i] = clean(reason)
	}
}

func (s *Services) validate() {
	s.Status.validate(len(s.Outdated), MaxServices)
	if !s.Known {
		s.Outdated = nil
	}
	for i := range s.Outdated {
		service := &s.Outdated[i]
		service.Name, service.File = clean(service.Name), clean(service.File)
	}
	slices.SortStableFunc(s.Outdated, func(a, b Service) int { return cmp.Compare(a.Name, b.Name) })
	s.Outdated = slices.CompactFunc(s.Outdated, func(a, b Service) bool { return a.Name == b.Name })
}

// clean returns text on one line, with printable characters and at most MaxText bytes.
func clean(text string) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
	if len(text) > MaxText {
		text = shorten.Text(text, MaxText-3, "...")
	}
	return text
}

// plausible returns t in UTC and whole seconds, or the zero time if it is not in this century.
func plausible(t time.Time) time.Time {
	if t.Year() < 2000 || t.Year() > 2099 {
		return time.Time{}
	}
	return t.UTC().Truncate(time.Second)
}
