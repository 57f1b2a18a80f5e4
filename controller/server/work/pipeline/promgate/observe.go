package promgate

import (
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	prom "github.com/prometheus/common/model"
)

// maxAge is the age at which a sample is too old even if it is newer than the wave.
// It allows for a scrape interval of two minutes.
const maxAge = 150 * time.Second

// series is a result of the gate's query for a host of the wave.
type series struct {
	host  string
	value float64
	old   bool // it is from before the end of the wave, or older than maxAge
	down  bool // the last scrape of its target failed
	// stale says which recording rule makes it old, if one does.
	stale string
}

// observe returns the series of the wave's hosts, and how many series the query has in all.
//
// A range or a recording rule has a value for minutes after a target has gone, so the target's
// series "up" is consulted too or, without one, the metrics that the query reads.
func (e *evaluation) observe(ctx context.Context, finished time.Time) (found []series, total int, err error) {
	values, err := e.instant(ctx, e.gate.Query)
	if err != nil {
		return nil, 0, err
	}
	var labels []string
	for _, s := range values {
		if e.hostOf(s.Metric) != "" {
			labels = append(labels, regexp.QuoteMeta(string(s.Metric[e.label])))
		}
	}
	if len(labels) == 0 {
		return nil, len(values), nil
	}
	slices.Sort(labels)
	name := string(e.label)
	if !prom.LegacyValidation.IsValidLabelName(name) {
		name = strconv.Quote(name)
	}
	matcher := fmt.Sprintf("%s=~%q", name, strings.Join(slices.Compact(labels), "|"))
	up := "up{" + matcher + "}"
	scraped, err := e.recent(ctx, up, finished)
	if err != nil {
		return nil, 0, err
	}
	sampled, err := e.recent(ctx, e.gate.Query, finished)
	if err != nil {
		return nil, 0, err
	}
	ups, err := e.instant(ctx, up)
	if err != nil {
		return nil, 0, err
	}
	targets := map[prom.LabelValue]prom.Vector{}
	for _, t := range ups {
		targets[t.Metric[e.label]] = append(targets[t.Metric[e.label]], t)
	}
	lacksTarget := func(s *prom.Sample) bool {
		return e.hostOf(s.Metric) != "" && !slices.ContainsFunc(targets[s.Metric[e.label]], func(t *prom.Sample) bool { return sameTarget(s.Metric, t.Metric) })
	}
	var silent map[prom.LabelValue]bool
	if slices.ContainsFunc(values, lacksTarget) {
		if silent, err = e.silent(ctx, name, matcher, finished); err != nil {
			return nil, 0, err
		}
	}
	rules, err := e.staleRules(ctx, name, matcher, finished)
	if err != nil {
		return nil, 0, err
	}
	omitted, err := e.omitted(ctx)
	if err != nil {
		return nil, 0, err
	}
	for _, s := range omitted {
		if host := e.hostOf(s.Metric); host != "" {
			found = append(found, series{host: host, value: math.NaN()})
		}
	}
	// The values are read again, so that they are at least as new as their timestamps.
	if values, err = e.instant(ctx, e.gate.Query); err != nil {
		return nil, 0, err
	}
	for _, s := range values {
		host := e.hostOf(s.Metric)
		if host == "" {
			continue
		}
		known, fresh, alive := false, false, false
		for _, t := range targets[s.Metric[e.label]] {
			if sameTarget(s.Metric, t.Metric) {
				recent := scraped[identity(t.Metric)]
				known, fresh, alive = true, fresh || recent, alive || recent && t.Value != 0
			}
		}
		if s.Histogram != nil {
			s.Value = prom.SampleValue(math.NaN())
		}
		old := !sampled[identity(s.Metric)] || known && !fresh || !known && silent[s.Metric[e.label]]
		stale := rules.problem(s.Metric[e.label], known)
		found = append(found, series{host: host, value: float64(s.Value), old: old || stale != "", stale: stale, down: fresh && !alive})
	}
	return found, len(values), nil
}

// recent returns the series of a query whose samples are newer than finished and maxAge.
// It compares ages, so the clock of Prometheus need not agree with this server's.
//
// A short lookback drops old samples from any expression, but Prometheus before 2.43 and older versions of
// Mimir ignore it. timestamp() works everywhere, but only on a plain selector. For other expressions it gives
// the current time or, in VictoriaMetrics, an earlier step or nothing, so it may only exclude a series.
func (e *evaluation) recent(ctx context.Context, query string, finished time.Time) (map[prom.Fingerprint]bool, error) {
	window := min(time.Since(finished), maxAge)
	lookback := max(window.Truncate(time.Second), time.Millisecond) // Prometheus rejects "1.5s"
	// The newlines end a comment in the query.
	values, err := e.instantWithin(ctx, fmt.Sprintf("(%s\n) unless (time() - timestamp(%[1]s\n) > %.3f)", query, window.Seconds()), lookback)
	recent := map[prom.Fingerprint]bool{}
	for _, s := range values {
		recent[identity(s.Metric)] = true
	}
	return recent, err
}

// identity identifies a series without its metric name, which an operator may drop.
func identity(m prom.Metric) prom.Fingerprint {
	m = m.Clone()
	delete(m, prom.MetricNameLabel)
	return m.Fingerprint()
}

// sameTarget reports whether a series can be from a target: no label that both have differs.
func sameTarget(m, target prom.Metric) bool {
	for name, value := range target {
		if own, ok := m[name]; ok && own != value && name != prom.MetricNameLabel {
			return false
		}
	}
	return true
}
