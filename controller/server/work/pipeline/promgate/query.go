package promgate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	prom "github.com/prometheus/common/model"

	"volant/internal/lazyregexp"
)

// maxNames bounds the metrics of a query whose age is checked.
const maxNames = 20

var (
	// notOperands matches strings, comments, label matchers and lists of labels.
	notOperands = lazyregexp.New(`(?i)` + quoted + `|#.*|\{(?:` + quoted + `|[^}])*\}|\b(?:by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)`)
	// word matches a name, a number or a duration, and the parenthesis that makes it a function.
	word = lazyregexp.New(`\w[\w:]*(?:\s*\()?`)
	// A query that divides can give NaN, and one that filters drops series on purpose.
	divides = lazyregexp.New(`/|histogram_quantile`)
	filters = lazyregexp.New(`(?i)[<>=]|\b(?:and|unless|if|ifnot|topk\w*|bottomk\w*)\b`)
)

const quoted = `"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|` + "`[^`]*`"

// operands returns the words of a query that may name metrics, and how far back it may read.
func operands(query string) (names []string, reach time.Duration) {
	reach = 10 * time.Minute // the lookback of a selector, and the time to evaluate
	for _, w := range word.FindAllString(notOperands.ReplaceAllString(query, " "), -1) {
		span, _, _ := strings.Cut(w, ":") // of a subquery
		d, err := prom.ParseDuration(span)
		switch {
		case err == nil:
			reach += time.Duration(d)
		case prom.LegacyValidation.IsValidMetricName(w) && !slices.Contains(names, w) && len(names) < maxNames:
			names = append(names, w)
		}
	}
	return names, reach
}

// silent returns the values of the host label for which the query's metrics have samples, but no recent one.
// It asks with ranges, which every server honors. matcher selects the hosts of the wave.
func (e *evaluation) silent(ctx context.Context, label, matcher string, finished time.Time) (map[prom.LabelValue]bool, error) {
	names, reach := operands(e.gate.Query)
	if len(names) == 0 {
		return nil, nil
	}
	window := min(time.Since(finished), maxAge)
	values, err := e.instant(ctx, sampled(label, matcher, names, reach)+" unless "+sampled(label, matcher, names, window))
	silent := map[prom.LabelValue]bool{}
	for _, s := range values {
		silent[s.Metric[e.label]] = true
	}
	return silent, err
}

// sampled returns a query for the values of a label for which one of some metrics has a sample
// within a time.
func sampled(label, matcher string, names []string, within time.Duration) string {
	var terms []string
	for _, name := range names {
		terms = append(terms, fmt.Sprintf("count by (%s) (count_over_time({__name__=%q,%s}[%dms]))", label, name, matcher, max(within.Milliseconds(), 1)))
	}
	return "(" + strings.Join(terms, " or ") + ")"
}

// omitted returns the series that VictoriaMetrics leaves out of the result because a division gives NaN.
func (e *evaluation) omitted(ctx context.Context) (prom.Vector, error) {
	if text := notOperands.ReplaceAllString(e.gate.Query, " "); !divides.MatchString(text) || filters.MatchString(text) {
		return nil, nil
	}
	if !e.isVictoriaMetrics(ctx) { // other servers return NaN themselves
		return nil, nil
	}
	return e.instant(ctx, fmt.Sprintf("((%s\n) default 1) unless (%[1]s\n)", e.gate.Query))
}

// isVictoriaMetrics tries an operator that other servers lack.
func (c *client) isVictoriaMetrics(ctx context.Context) bool {
	_, err := c.instant(ctx, "vector(1) default 1")
	return err == nil
}
