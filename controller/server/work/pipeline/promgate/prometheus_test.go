package promgate

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"math"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/crypto/bcrypt"

	"volant/controller/server/model"
	"volant/internal/testkit/promtest"
	"volant/internal/testkit/testneed"
)

// samples has a series, a value, and the ages of its samples in seconds on each line.
const samples = `
errors{instance="web1:9100"} 0.01 200 1
errors{instance="web10:9100"} 0.5 200 1
errors{instance="web20:9100"} 0 200 1
errors{instance="[2001:db8::1]:9100"} 0 1
errors{instance="two:9100"} 0 1
errors{instance="two:9113"} 0.25 1
errors{instance="nan:9100"} NaN 1
errors{instance="half:9100"} NaN 1
errors{instance="half:9113"} 0 1
errors{instance="inf:9100"} +Inf 1
errors{instance="before:9100"} 0 110
errors{instance="badbefore:9100"} 1 110
errors{instance="worse:9100"} 0 80 65 50 35
errors{instance="worse:9100"} 1 5
errors{instance="slow:9100"} 0 180 120 60
errors{instance="silent:9100"} 0 200
errors{instance="down:9100"} 0 60 50
errors{instance="unscraped:9100"} 0 110
errors{instance="pushed"} 0 200 110
errors{instance="idle:9100"} 0 1
errors{instance="idle:9113"} 0 1
requests{instance="idle:9100"} 0 1
requests{instance="idle:9113"} 5 1
errors{instance="pushing"} 0 1
host:errors{instance="web1:9100"} 0 1
host:errors{instance="pushed"} 0 1
host:errors{instance="pushing"} 0 1
host:chained{instance="pushing"} 0 1
host:stopped{instance="web1:9100"} 0 200 110
host:unlisted{instance="pushing"} 0 1
up{instance="web1:9100",job="node"} 1 1
up{instance="web1:9999",job="other"} 0 1
up{instance="down:9100",job="node"} 0 1
up{instance="unscraped:9100",job="node"} 1 110
`

// ago is how long before the samples' time the wave finished.
const ago = 90 * time.Second

type verdict struct{ query, hosts, want string }

// verdicts are expected of every server.
var verdicts = []verdict{
	{"errors", "web1 2001:db8:0::1", "passed: Every host"},
	{"errors * 1 # a comment", "web1", "passed"},
	{"max by (instance) (max_over_time(errors[1m]))", "web1", "passed"},
	{"errors", "web1 web10", "failed: web10 has the value 0.5, above the maximum of 0.01."},
	{"errors", "two", "failed: two has the value 0.25"},
	{"errors", "absent nan web10 two", "failed: web10 has the value 0.5, above the maximum of 0.01. In all, 2 hosts"},
	{"errors", "inf", "failed: inf has the value +Inf"},
	{"-errors", "inf", "passed"},
	{"1 - up", "down", "failed"},
	{"errors", "web1 web2", "inconclusive: web2 has no series with a matching label instance."},
	{"errors", "before", "inconclusive: before has no recent sample"},
	{"(errors)", "badbefore", "inconclusive: badbefore has no recent sample"},
	{"errors * 1", "unscraped", "inconclusive: unscraped has no recent sample"},
	{"rate(errors[5m])", "down", "inconclusive: down has stopped reporting"},
	{"errors * 1 and on (instance) (time() - timestamp(errors) < 100)", "before", "inconclusive: before has no series"},
	{"sum(errors)", "web1", "inconclusive: web1 has no series"},
	{"nothing", "web1", "inconclusive: The query returned no series."},
	{"errors[5m]", "web1", "not an instant vector"},
	{"errors * 1", "web1 web10", "failed: web10 has the value 0.5"},
	{"errors * 1", "web1 web2", "inconclusive: web2 has no series"},
	{"errors", "worse", "failed: worse has the value 1"},
	{"errors * 1", "worse", "failed: worse has the value 1"},
	{"errors * 1", "slow", "passed"},
	{"errors * 1", "before", "inconclusive: before has no recent sample"},
	{"errors * 1", "badbefore", "inconclusive: badbefore has no recent sample"},
	{`sum by (instance) (rate(errors{job!="a}"}[5m]))`, "pushed", "inconclusive: pushed has no recent sample"},
	{`label_replace(errors, "instance", "renamed", "instance", "web20.*")`, "renamed", "passed"},
	{"errors / requests", "idle", "inconclusive: idle has the value NaN"},
	{"errors / (requests > 0)", "idle", "passed"},
	{"errors / (requests + 1)", "idle", "passed"},
	{"rate(errors[5m])", "slow", "passed"},
	{"host:errors", "web1", "passed"},
	{"host:errors", "pushed", "inconclusive: pushed has no series up, and no known input of the recording rule host:errors"},
	{"max_over_time(host:stopped[5m])", "web1", "inconclusive: web1 has no recent sample of the recording rule host:stopped"},
	{"host:unlisted", "pushing", "inconclusive: pushing has no series up"},
	{"host:unlisted and on (instance) (time() - timestamp(errors) < 100)", "pushing", "passed"},
}

// judgeNow is Evaluate without the wait for the range of the query.
func judgeNow(t *testing.T, config Config, g model.Gate, hosts string, finished time.Time) model.GateResult {
	t.Helper()
	return withEvaluation(t.Context(), config, "infra", g, strings.Fields(hosts), func(e *evaluation) model.GateResult {
		return e.judge(t.Context(), strings.Fields(hosts), finished.Add(-time.Minute), finished)
	})
}

// sampleLines returns the samples in text format, with timestamps in a unit.
func sampleLines(t *testing.T, now time.Time, unit time.Duration) string {
	t.Helper()
	var text strings.Builder
	for line := range strings.Lines(strings.TrimSpace(samples)) {
		fields := strings.Fields(line)
		for _, age := range fields[2:] {
			d, err := time.ParseDuration(age + "s")
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintln(&text, fields[0], fields[1], now.Add(-d).UnixNano()/int64(unit))
		}
	}
	return text.String()
}

// securePrometheus starts a Prometheus that requires TLS, a client certificate and a password.
func securePrometheus(t *testing.T, now time.Time) *promtest.Server {
	t.Helper()
	public, key, err1 := ed25519.GenerateKey(rand.Reader)
	template := &x509.Certificate{NotAfter: now.Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	certificate, err2 := x509.CreateCertificate(rand.Reader, template, template, public, key)
	private, err3 := x509.MarshalPKCS8PrivateKey(key)
	hash, err4 := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	s := promtest.New(t, "rule_files: [rules.yml]", fmt.Sprintf("basic_auth_users: {volant: %q}\n"+
		"tls_server_config: {cert_file: cert.pem, key_file: key.pem, client_ca_file: cert.pem, client_auth_type: RequireAndVerifyClientCert}\n", hash))
	s.Write("cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})))
	s.Write("key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	s.Write("password", password+"\r\n")
	s.Write("rules.yml", "groups: [{name: a, interval: 1000d, rules: [{record: 'host:errors', expr: errors}, {record: 'host:chained', expr: 'host:errors'}, {record: 'host:rate', expr: 'rate(errors[5m])'}]}]")
	s.Write("wrong", "another password")
	s.Import(sampleLines(t, now, time.Second))
	s.Start()
	return s
}

func TestWithPrometheus(t *testing.T) {
	testneed.SystemTier(t)
	now := time.Now()
	s := securePrometheus(t, now)
	const tls, login = ", ca_file: cert.pem, certificate: cert.pem, key: key.pem", ", user: volant, password_file: password"
	evaluate := func(keys string, g model.Gate, hosts string, ago time.Duration) model.GateResult {
		t.Helper()
		config := configure(t, s.Dir, "url: 'https://"+s.Address+"'"+keys)
		r := judgeNow(t, config, g, hosts, now.Add(-ago))
		if _, err := json.Marshal(r); err != nil {
			t.Errorf("expected a result that JSON can encode: %v", err)
		}
		return r
	}
	for _, c := range append([]verdict{
		{"errors", "nan", "inconclusive: nan has the value NaN"},
		{"errors", "half", "inconclusive: half has the value NaN"},
		{"0", "web1", "inconclusive: Querying Prometheus failed: the result is not an instant vector"},
		{"host:errors", "pushing", "passed"},
		{"host:chained", "pushing", "passed"},
		{"errors{", "web1", "parse error"},
	}, verdicts...) {
		expect(t, c.query+" for "+c.hosts, evaluate(tls+login, gate(c.query), c.hosts, ago), c.want)
	}
	expect(t, "after a long bake time", evaluate(tls+login, gate("errors"), "silent", time.Hour), "inconclusive: silent has no recent sample")
	expect(t, "with a minimum", evaluate(tls+login, model.Gate{Query: "up", HostLabel: "job", Min: new(1.0)}, "node", ago), "failed: node has the value 0, below the minimum of 1.")

	r := evaluate(tls+login, gate("errors"), "web1 web10 inf absent", ago)
	if diff := cmp.Diff([]model.HostValue{{Host: "inf", Value: math.MaxFloat64}, {Host: "web10", Value: 0.5}, {Host: "web1", Value: 0.01}}, r.Values); diff != "" {
		t.Errorf("expected the worst values first: %s", diff)
	}
	if n := len(r.Chart); n < 10 || n > maxPoints || *r.Chart[n-1].Wave != 0.5 || *r.Chart[n-1].Others != 0 || !r.Chart[0].Time.Before(now.Add(-ago-time.Minute)) {
		t.Errorf("expected a chart from before the wave that ends with 0.5 and 0, got %v", r.Chart)
	}

	config := configure(t, s.Dir, "url: 'https://"+s.Address+"'"+tls+login)
	for _, c := range []verdict{
		{"rate(errors[5m])", "slow", "waiting: The query reads back 5m, so"},
		{"max_over_time(errors[5m])", "web10", "waiting"},
		{"host:rate", "slow", "waiting: The query reads back 7m30s with the recording rule host:rate, so"},
		{"max_over_time(errors[1m])", "web1", "passed"},
		{"max_over_time(errors[1m])", "web10", "failed"},
		{"host:unlisted and on (instance) (time() - timestamp(errors) < 100)", "pushing", "does not list the recording rule host:unlisted"},
		{"errors @ 1700000000", "web1", "inconclusive: The gate cannot wait"},
		{"rate(errors[5m]", "web1", "parse error"},
	} {
		expect(t, c.query, Evaluate(t.Context(), config, "infra", gate(c.query), []string{c.hosts}, now.Add(-2*ago), now.Add(-ago)), c.want)
	}

	for keys, want := range map[string]string{
		tls + ", user: volant, password_secret: prometheus": "passed",
		tls + ", user: volant, password_file: wrong":        "inconclusive: Querying Prometheus failed: client error: 401",
		tls + ", user: volant, password_file: absent":       "inconclusive: Prometheus is not configured correctly: reading the credentials",
		", ca_file: cert.pem" + login:                       "inconclusive: Querying Prometheus failed",
		", certificate: cert.pem, key: key.pem" + login:     "unknown authority",
	} {
		expect(t, keys, evaluate(keys, gate("errors"), "web1", ago), want)
	}
	s.Stop()
	expect(t, "without Prometheus", evaluate(tls+login, gate("errors"), "web1", ago), "connection refused")
}
