package promgate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	prom "github.com/prometheus/common/model"

	"volant/controller/server/model"
	"volant/internal/lazyregexp"
)

// maxReach is the longest time for which a gate waits, as for a bake time.
const maxReach = 7 * 24 * time.Hour

// pastOffset is the offset from which a query compares with the past on purpose. To wait for
// "offset 1d" would take a day, and then compare the new revision with itself.
const pastOffset = time.Hour

// reachToken matches a range or subquery, an offset, the modifier @, a name, or any other
// character. The groups are the text in the brackets, the offset, and the time after @.
var reachToken = lazyregexp.New(`\[([^\]]*)\]|(?i:\boffset\b)\s*(-?\s*[\w.]*)|@\s*(\w*)(?:\s*\(\s*\))?|[\w:.]+|\S`)

// reaches computes the reach of queries: how far back from their evaluation they read samples.
type reaches struct {
	rules   ruleSet
	ofRules map[string]time.Duration
	longest string // the recording rule of the query that reads furthest back, or ""
	unknown string // a recording rule that the server does not list, or ""
}

// of returns how long before its evaluation a query reads samples. Nested ranges add up, and of
// ranges side by side the longest counts. Prometheus has accepted the query.
func (r *reaches) of(query string) (time.Duration, error) {
	var last time.Duration       // of the operand that has just ended
	var isRule bool              // that operand is a recording rule
	levels := []time.Duration{0} // the longest in each open parenthesis

	for _, m := range reachToken.Regexp().FindAllStringSubmatch(notOperands.ReplaceAllString(query, " "), -1) {
		var span time.Duration
		var err error
		switch token, top := m[0], len(levels)-1; {
		case token == "(":
			levels, last = append(levels, 0), 0
		case token == ")" && top > 0:
			levels, last = levels[:top], levels[top]
		case token[0] == '[':
			text, _, isSubquery := strings.Cut(m[1], ":")
			if isSubquery || isRule { // its first value is made of a sample that may be a scrape older
				last = max(last, firstScrape)
			}
			span, err = parseSpan(text)
		case token[0] == '@':
			if m[3] != "start" && m[3] != "end" {
				err = errors.New("the modifier @ reads a fixed time")
			}
		case strings.HasPrefix(m[2], "-"): // a negative offset reads nothing older
		case m[2] != "" || strings.EqualFold(strings.TrimSpace(token), "offset"):
			if span, err = parseSpan(m[2]); span >= pastOffset {
				span = 0
			} else if last == 0 {
				last = firstScrape
			}
		default:
			isRule = r.rules.isRule(token)
			last, err = r.ofRule(token)
		}
		if err != nil {
			return 0, err
		}
		last += span
		if last > maxReach {
			return 0, fmt.Errorf("it reads back more than %s", prom.Duration(maxReach))
		}
		levels[len(levels)-1] = max(levels[len(levels)-1], last)
	}
	return levels[0], nil
}

// ofRule returns how far back the latest sample of a metric reads: 0 unless a recording rule with
// a range computes it.
func (r *reaches) ofRule(name string) (reach time.Duration, _ error) {
	if known, found := r.ofRules[name]; found || !r.rules.isRule(name) {
		return known, nil
	}
	if r.rules[name] == nil {
		r.unknown = name
	}

	r.ofRules[name] = 0 // a rule may read itself
	for _, rule := range r.rules[name] {
		inner, err := r.of(rule.query)
		if err != nil {
			return 0, fmt.Errorf("%w, in the recording rule %s", err, name)
		}
		if inner > 0 { // a sample that is older than maxAge does not count anyway
			reach = max(reach, inner+min(rule.interval, maxAge))
		}
	}
	r.ofRules[name] = reach
	if reach > 0 && reach >= r.ofRules[r.longest] {
		r.longest = name
	}
	return reach, nil
}

// parseSpan reads a duration such as 1h30m, 1.5h or 300, which is in seconds.
func parseSpan(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if d, err := prom.ParseDuration(text); err == nil {
		return min(time.Duration(d), 2*maxReach), nil
	}
	for _, unit := range []string{"", "s"} {
		if d, err := time.ParseDuration(text + unit); err == nil {
			return min(max(d, 0), 2*maxReach), nil
		}
	}
	return 0, fmt.Errorf("%.40q is not a plain duration", text)
}

// awaitRange returns the result of a gate whose query would still read samples from before the end
// of the wave, or nil. Those samples are mostly of the earlier revision, so they neither pass nor
// fail the gate: a release that ends a flood of errors must not be undone for them.
func (e *evaluation) awaitRange(ctx context.Context, finished time.Time) *model.GateResult {
	r := &reaches{rules: e.rules, ofRules: map[string]time.Duration{}}
	reach, err := r.of(e.gate.Query)
	if err != nil {
		return new(inconclusive(e.gate, "The gate cannot wait until its query reads only samples from after the wave: %s.", err))
	}
	e.unlistedRule = r.unknown
	if reach > 0 && e.isVictoriaMetrics(ctx) { // its rate() also reads the sample before the range
		reach += firstScrape
	}

	until := finished.Add(reach)
	if reach == 0 || !time.Now().Before(until) {
		return nil
	}
	through := ""
	if r.longest != "" {
		through = " with the recording rule " + r.longest
	}
	return &model.GateResult{
		Gate: e.gate, Time: time.Now(), Verdict: model.GateWaiting, Until: until,
		Message: fmt.Sprintf("The query reads back %s%s, so it includes samples from before the end of the wave until %s UTC.",
			prom.Duration(reach), through, until.UTC().Format(time.DateTime)),
	}
}
