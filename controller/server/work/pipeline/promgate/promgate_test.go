package promgate

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
)

const password = "correct-horse"

func configure(t *testing.T, dir, keys string) Config {
	t.Helper()
	s, err := settings.Parse(dir, []byte("prometheus: {"+keys+"}"))
	if err != nil {
		t.Fatal(err)
	}
	return Config{Settings: s, Secret: func(context.Context, string) (string, error) { return password, nil }}
}

func gate(query string) model.Gate {
	return model.Gate{Query: query, HostLabel: "instance", Max: new(0.01)}
}

func expect(t *testing.T, name string, r model.GateResult, want string) {
	t.Helper()
	if got := string(r.Verdict) + ": " + r.Message; !strings.Contains(got, want) || strings.Contains(got, password) {
		t.Errorf("%s: expected %q, got %q", name, want, got)
	}
}

func TestLabelsMatchHosts(t *testing.T) {
	m := newMatcher([]string{"web1", "Db", "::1", "a", "b", "c", "d", "e"},
		map[string]string{"web1": "10.0.0.1", "a": "10.0.0.2", "b": "10.0.0.2", "c": "other", "other": "10.0.0.3", "d": "web1", "e": "2001:db8::5"})
	for label, want := range map[string]string{
		"web1": "web1", "web1:9100": "web1", "WEB1:9100": "web1", "https://web1:8443/health": "web1", "db:9100": "Db",
		"::1": "::1", "[::1]": "::1", "[0::1]:9100": "::1", "10.0.0.1:9100": "web1", "[2001:DB8::5]:9100": "e",
		"": "", "web10": "", "web10:9100": "", "web1.example.com:9100": "", "web1:x": "", "::1:9100": "", "10.0.0.10:9100": "",
		"10.0.0.2:9100": "", "other:9100": "", "10.0.0.3": "",
	} {
		if got := m.host(label); got != want {
			t.Errorf("%q: expected the host %q, got %q", label, want, got)
		}
	}
}

func TestResultIsBounded(t *testing.T) {
	var hosts []string
	var found []series
	for i := range 1000 {
		hosts = append(hosts, fmt.Sprint("h", i))
		if i >= 500 {
			found = append(found, series{host: hosts[i], value: float64(i / 999)})
		}
	}
	r := (&evaluation{gate: gate("errors")}).decide(hosts, found, len(found))
	if r.Verdict != model.GateFailed || len(r.Values) != maxHosts || len(r.Missing) != maxHosts || r.Values[0].Host != "h999" {
		t.Errorf("expected a failure with short lists that start with h999, got %+v", r)
	}
}

// TestUnusualResponsesAreHandled covers what only proxies and other implementations of the API answer.
func TestUnusualResponsesAreHandled(t *testing.T) {
	vector := func(w http.ResponseWriter, r *http.Request, old bool, warning string) {
		if r.FormValue("deny_partial_response") != "1" {
			t.Error("expected every query to refuse partial responses")
		}
		query, value := r.FormValue("query"), 0
		if strings.HasPrefix(query, "up") {
			value = 1
		}
		result := fmt.Sprintf(`{"metric":{"instance":"web1"},"value":[%d,"%d"]}`, time.Now().Unix(), value)
		if old && strings.Contains(query, "timestamp(") {
			result = ""
		}
		_, _ = fmt.Fprintf(w, `{"status":"success","warnings":[%s],"data":{"resultType":"vector","result":[%s]}}`, warning, result)
	}
	for name, c := range map[string]struct {
		want   string
		answer func(w http.ResponseWriter, r *http.Request, n int64)
	}{
		"transient error": {"passed", func(w http.ResponseWriter, r *http.Request, n int64) {
			if n == 1 || r.Header.Get("Authorization") != "Bearer "+password || r.Header.Get("X-Scope-OrgID") != "web" {
				w.WriteHeader(http.StatusBadGateway)
				return
			}
			vector(w, r, false, `"PromQL info: metric might not be a counter"`)
		}},
		"first scrape": {"passed", func(w http.ResponseWriter, r *http.Request, n int64) { vector(w, r, n < 5, "") }},
		"partial": {"inconclusive: Querying Prometheus failed: the result may be incomplete: a store is down", func(w http.ResponseWriter, r *http.Request, _ int64) {
			vector(w, r, false, `"a store\nis down"`)
		}},
		"redirect": {"inconclusive: Querying Prometheus failed: the server answered with a redirect", func(w http.ResponseWriter, r *http.Request, n int64) {
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
			if n > 1 {
				t.Error("expected no request after a redirect")
			}
		}},
		"repeated token": {"rejected Bearer ********", func(w http.ResponseWriter, r *http.Request, _ int64) {
			w.WriteHeader(http.StatusBadRequest)
			_, _ = fmt.Fprintf(w, `{"status":"error","errorType":"bad_data","error":"rejected %s"}`, r.Header.Get("Authorization"))
		}},
		"login page": {"not from the Prometheus API", func(w http.ResponseWriter, _ *http.Request, _ int64) { _, _ = io.WriteString(w, "<html>") }},
		"no data": {"inconclusive", func(w http.ResponseWriter, _ *http.Request, _ int64) {
			_, _ = io.WriteString(w, `{"status":"success"}`)
		}},
		"huge": {"exceeds 32 MB", func(w http.ResponseWriter, _ *http.Request, _ int64) { _, _ = w.Write(make([]byte, maxResponse+1)) }},
		"timeout": {"inconclusive: Querying Prometheus failed: no response within 50ms", func(_ http.ResponseWriter, r *http.Request, _ int64) {
			_ = r.ParseForm() // the server notices a closed connection only after the body
			<-r.Context().Done()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var requests atomic.Int64
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { c.answer(w, r, requests.Add(1)) }))
			defer s.Close()
			config := configure(t, "", "url: '"+s.URL+"', token_secret: token, headers: {X-Scope-OrgID: web}")
			p := config.Settings.Prometheus["default"]
			if name == "timeout" {
				p.Value.Timeout = settings.Duration(50 * time.Millisecond)
				config.Settings.Prometheus["default"] = p
			}
			expect(t, name, Evaluate(t.Context(), config, "infra", gate("errors"), []string{"web1"}, time.Now(), time.Now()), c.want)
		})
	}
}

func TestOperandsOfAQuery(t *testing.T) {
	names, reach := operands(`sum by (instance) (rate(errors{path="/a}b"}[1h])) / on (instance) max_over_time(job:requests:rate5m[5m:1m]) * 1e3 # comment`)
	if got := fmt.Sprint(names, reach); got != "[errors job:requests:rate5m] 1h15m0s" {
		t.Errorf("expected both metrics and the sum of the ranges, got %s", got)
	}
}
