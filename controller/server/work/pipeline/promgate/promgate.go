// Package promgate evaluates the gates of rollouts with Prometheus.
//
// [Evaluate] returns no error: any problem is an inconclusive verdict, so an outage of Prometheus
// never passes a gate. Responses are limited in size, and redirects are refused because they would
// pass on the credentials.
//
// Package settings says which Prometheus servers a project may use. Package rollouts calls Evaluate
// in the background, since it blocks, and pipeline decides what follows from the verdict.
package promgate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	prom "github.com/prometheus/common/model"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/internal/wait"
)

const (
	maxHosts = 20 // in each list of a result
	// firstScrape is how long after a wave its first samples are awaited. Prometheus scrapes every minute by default.
	firstScrape = 75 * time.Second
)

// Config is what a gate needs from the server.
type Config struct {
	Settings *settings.Settings
	// Secret returns a secret that the settings name: secrets.Store.Own.
	Secret func(ctx context.Context, name string) (string, error)
	// Addresses is optional. It has the addresses of the inventory's hosts, which a label may have
	// instead of the name.
	Addresses map[string]string
}

type evaluation struct {
	*client
	gate    model.Gate
	label   prom.LabelName
	matcher matcher
	rules   ruleSet
	// unlistedRule is a recording rule of the query whose expression is unknown, or "".
	unlistedRule string
}

// Evaluate evaluates a gate of a project for the hosts of a wave. Any problem is an inconclusive
// verdict. While the query's range includes the wave, it returns model.GateWaiting at once.
// It blocks while it retries, and until 75 seconds after the wave if only older samples exist.
// An infinite value is stored as ±math.MaxFloat64.
func Evaluate(ctx context.Context, config Config, project string, g model.Gate, hosts []string, waveStarted, waveFinished time.Time) model.GateResult {
	return withEvaluation(ctx, config, project, g, hosts, func(e *evaluation) model.GateResult {
		if r := e.awaitRange(ctx, waveFinished); r != nil {
			return *r
		}
		return e.judge(ctx, hosts, waveStarted, waveFinished)
	})
}

// withEvaluation returns the result of use, unless the gate cannot be evaluated.
func withEvaluation(ctx context.Context, config Config, project string, g model.Gate, hosts []string, use func(*evaluation) model.GateResult) model.GateResult {
	if len(hosts) == 0 || (g.Min == nil && g.Max == nil) {
		return inconclusive(g, "The gate has no hosts or no bounds.")
	}
	e := &evaluation{gate: g, label: prom.LabelName(cmp.Or(g.HostLabel, prom.InstanceLabel)), matcher: newMatcher(hosts, config.Addresses)}
	p, err := config.Settings.Current().PrometheusFor(project, g.Prometheus)
	if err == nil {
		e.client, err = newClient(ctx, p, config.Secret)
	}
	if err != nil {
		return inconclusive(g, "Prometheus is not configured correctly: %s.", err)
	}
	defer e.transport.CloseIdleConnections()

	// A mistake in the query must not show only after the wait for its range.
	if _, err := e.instant(ctx, g.Query); err != nil {
		return queryFailed(g, err)
	}
	e.rules = e.recordingRules(ctx)
	return use(e)
}

// judge returns the verdict on the present values of the query.
func (e *evaluation) judge(ctx context.Context, hosts []string, waveStarted, waveFinished time.Time) model.GateResult {
	for {
		found, total, err := e.observe(ctx, waveFinished)
		if err != nil {
			return queryFailed(e.gate, err)
		}
		r, since := e.decide(hosts, found, total), time.Since(waveFinished)
		early := r.Verdict == model.GateInconclusive && since.Abs() < firstScrape && slices.ContainsFunc(found, func(s series) bool { return s.old })
		if !early || !wait.Sleep(ctx, min(max(since/4, retryDelay), 5*time.Second)) {
			r.Chart = e.chart(ctx, waveStarted, r.Time)
			return r
		}
	}
}

func inconclusive(g model.Gate, format string, args ...any) model.GateResult {
	return model.GateResult{Gate: g, Time: time.Now(), Verdict: model.GateInconclusive, Message: fmt.Sprintf(format, args...)}
}

func queryFailed(g model.Gate, err error) model.GateResult {
	return inconclusive(g, "Querying Prometheus failed: %s.", strings.TrimSuffix(err.Error(), "."))
}

func (e *evaluation) hostOf(m prom.Metric) string { return e.matcher.host(string(m[e.label])) }

// decide decides on the series of a wave. total is the number of series of all hosts.
func (e *evaluation) decide(hosts []string, found []series, total int) model.GateResult {
	worst, problems := map[string]float64{}, map[string]string{}
	for _, s := range found {
		switch {
		case s.old:
			problems[s.host] = cmp.Or(s.stale, "has no recent sample from after the wave")
		case math.IsNaN(s.value):
			problems[s.host] = "has the value NaN"
		case s.down && !e.outside(s.value):
			problems[s.host] = "has stopped reporting (up is 0)"
		default:
			if v, ok := worst[s.host]; !ok || e.worstFirst(s.value, v) < 0 {
				worst[s.host] = s.value
			}
		}
	}
	for _, host := range hosts {
		if _, ok := worst[host]; !ok && problems[host] == "" {
			problems[host] = fmt.Sprintf("has no series with a matching label %s", e.label)
		}
	}
	missing, ranked := slices.Sorted(maps.Keys(problems)), slices.Sorted(maps.Keys(worst))
	slices.SortStableFunc(ranked, func(a, b string) int { return e.worstFirst(worst[a], worst[b]) })
	r := model.GateResult{Gate: e.gate, Time: time.Now(), Verdict: model.GateInconclusive, Missing: missing[:min(len(missing), maxHosts)]}
	failed := 0
	for i, host := range ranked {
		if e.outside(worst[host]) {
			failed++
		}
		if i < maxHosts {
			r.Values = append(r.Values, model.HostValue{Host: host, Value: min(max(worst[host], -math.MaxFloat64), math.MaxFloat64)})
		}
	}
	switch {
	case failed > 0:
		v, side, bound := worst[ranked[0]], "below the minimum", e.gate.Min
		if e.gate.Max != nil && v > *e.gate.Max {
			side, bound = "above the maximum", e.gate.Max
		}
		r.Verdict, r.Message = model.GateFailed, fmt.Sprintf("%s has the value %.6g, %s of %g.%s", ranked[0], v, side, *bound, inAll(failed, "are out of bounds"))
	case total == 0:
		r.Message = "The query returned no series."
	case len(missing) > 0:
		r.Message = fmt.Sprintf("%s %s.%s", missing[0], problems[missing[0]], inAll(len(missing), "have no usable value"))
	default:
		r.Verdict, r.Message = model.GatePassed, "Every host is within bounds."
		if e.unlistedRule != "" {
			r.Message += " Prometheus does not list the recording rule " + e.unlistedRule + ", so the gate has not waited for its range."
		}
	}
	return r
}

func inAll(hosts int, predicate string) string {
	if hosts == 1 {
		return ""
	}
	return fmt.Sprintf(" In all, %d hosts %s.", hosts, predicate)
}

func (e *evaluation) outside(v float64) bool { return e.excess(v) > 0 }

// worstFirst orders values by how far they are beyond, or how close they are to, a bound.
func (e *evaluation) worstFirst(a, b float64) int { return cmp.Compare(e.excess(b), e.excess(a)) }

func (e *evaluation) excess(v float64) float64 {
	excess := math.Inf(-1)
	if e.gate.Max != nil {
		excess = v - *e.gate.Max
	}
	if e.gate.Min != nil {
		excess = max(excess, *e.gate.Min-v)
	}
	return excess
}
