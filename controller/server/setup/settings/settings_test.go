package settings

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"volant/controller/project/usererr"
	"volant/controller/project/yamlfile"
	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
)

// write writes a file of settings, and returns its directory.
func write(t *testing.T, text string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, Name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestRead(t *testing.T) {
	dir := write(t, `
listen: 0.0.0.0:443
url: https://volant.example.com
tls: {certificate: cert.pem, key: /etc/key.pem}
proxies: [10.0.0.5, 10.1.2.3/16]
keep: {results: 30d, size: 500MB}
sessions: 12h
oidc: {issuer: "https://sso.example.com", client_id: volant, client_secret_file: secret, scopes: [groups], groups: {ops: operator, "*": viewer}}
`)
	s, err := Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	want := &Settings{
		Listen: "0.0.0.0:443", URL: "https://volant.example.com", TLS: TLS{filepath.Join(dir, "cert.pem"), "/etc/key.pem"}, Sessions: Duration(12 * time.Hour),
		OIDC: &auth.OIDC{
			Issuer: "https://sso.example.com", ClientID: "volant", SecretFile: filepath.Join(dir, "secret"), Scopes: []string{"groups"},
			Groups: map[string]model.Role{"ops": model.Operator, "*": model.Viewer},
		},
		Keep: Keep{Duration(30 * day), 500 << 20, Duration(400 * day)}, RunsAtOnce: 10,
	}
	if diff := cmp.Diff(want, s, cmpopts.IgnoreFields(Settings{}, "Proxies"), cmpopts.IgnoreUnexported(Settings{})); diff != "" {
		t.Error(diff)
	}
	if len(s.Proxies) != 2 || s.Proxies[0].String() != "10.0.0.5/32" || s.Proxies[1].String() != "10.1.0.0/16" {
		t.Errorf("proxies: %v", s.Proxies)
	}
	if got := s.Keep.Records(); !cmp.Equal(got, record.Keep{Results: 30 * day, Size: 500 << 20, Runs: 400 * day}) {
		t.Errorf("keep: %+v", got)
	}
	for _, text := range []string{"", "# nothing yet\n", "---\n"} {
		s, err := Read(write(t, text))
		if diff := cmp.Diff(Defaults(), s, cmpopts.IgnoreUnexported(Settings{})); err != nil || diff != "" {
			t.Errorf("%q: %v, %s", text, err, diff)
		}
	}
	if s, err := Read(t.TempDir()); err != nil || s.Listen == "" {
		t.Errorf("without a file: %+v, %v", s, err)
	}
}

func TestInvalidSettingsAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"url: x\nlistn: y":                          `server.yml:2:1`,
		"listn: y":                                  `Unknown setting listn, did you mean "listen"?`,
		"keep: {result: 1d}":                        `Unknown setting keep.result, did you mean "results"?`,
		"frobnicate: 1":                             `Unknown setting frobnicate.`,
		"keep:\n  size: 10 apples":                  `server.yml:2:9`,
		"keep: {results: -1d}":                      `"-1d" is not a duration`,
		"keep: {results: 999999999d}":               `is not a duration`,
		"keep: {size: [1]}":                         `keep.size must be a single value`,
		"keep: 90d":                                 `keep must be a mapping (key: value)`,
		"listen: [a]":                               `listen must be a string`,
		"plain_http: maybe":                         `plain_http must be true or false`,
		"proxies: [proxy1]":                         `"proxy1" is not an address or a network`,
		"url: a\nurl: b":                            `twice`,
		"oidc: {issuer: sso}":                       `oidc.issuer: "sso" is not a URL`,
		"oidc: {issuer: 'https://a', client_id: b}": `oidc.groups is missing`,
		"oidc: {issuer: 'https://a', client_id: b, groups: {c: root}}": `unknown role "root"`,
		"secrets: {a: {projects: []}}":                                 `"a" requires exactly one of file, command and variable`,
		"secrets: {a: {file: b, variable: C}}":                         `"a" requires exactly one of file, command and variable`,
		"secrets: {a: {file: b, projects: [c]}}":                       `"a" refers to the unknown project "c"`,
		"secrets: {a@b: {file: b}}":                                    `invalid secret name "a@b"`,
		"projects: {'..': {git: 'https://a/b'}}":                       `".." is not a valid project name`,
		"#" + strings.Repeat("x", maxSize):                             `is not a regular file or is too large`,
		"- a":                                                          `The file must be a mapping (key: value)`,
		"listen: 'a":                                                   `The file cannot be read`,
		"tls: {key: a}":                                                `TLS requires both`,
		"url: volant.example.com":                                      `is not a server URL`,
		"url: https://example.com/a/../b":                              `may contain only letters`,
		"url: https://example.com/a%22b":                               `may contain only letters`,
		"url: https://example.com//volant":                             `may contain only letters`,
		"url: https://example.com/jobs/volant":                         `cannot start with /jobs`,
		"a: &a [*a]":                                                   `Unknown setting a`,
		strings.Repeat("[", 20000):                                     `The file cannot be read`,
		"url: \"\xff\"":                                                `The file cannot be read`,
	} {
		_, err := Read(write(t, text))
		if err == nil || !strings.Contains(usererr.Verbose(err), want) && !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}
}

// TestDocumented: docs/reference/server-yml.md explains every setting.
func TestDocumented(t *testing.T) {
	doc, err := os.ReadFile("../../../../docs/reference/server-yml.md")
	if err != nil {
		t.Fatal(err)
	}
	keys := yamlfile.Keys(reflect.TypeFor[Settings]())
	for _, key := range keys {
		if !strings.Contains(string(doc), "\n| `"+key+"` |") {
			t.Errorf("docs/reference/server-yml.md does not explain %s", key)
		}
	}
	if len(keys) < 8 || time.Duration(Defaults().Keep.Runs) != 400*day {
		t.Errorf("keys: %v", keys)
	}
}

// TestInvalidTargetsAreRefused refuses invalid notification targets.
func TestInvalidTargetsAreRefused(t *testing.T) {
	const smtp = "smtp: {server: 'a:25', from: v@example.com}\n"
	for text, want := range map[string]string{
		smtp + "notify: {ops: {mail: o@example.com, webhook: {url: 'https://a/b', headers: {Authorization: c}}, on: [ok, failed]}}": "",
		"notify: {ops: {mail: o@example.com}}":                                "smtp.server is required",
		smtp + "notify: {ops: {}}":                                            "requires mail, webhook or both",
		smtp + "notify: {ops: {mail: \"Ops <o@example.com>\"}}":               "email address",
		smtp + "notify: {ops: {mail: o@example.com, on: [fail]}}":             "unknown outcome",
		"notify: {ops: {webhook: {url: 'file:///etc/passwd'}}}":               "must start with https",
		"notify: {ops: {webhook: {url: 'https://a', secret: b}}}":             "exactly one of webhook.url and webhook.secret",
		"notify: {ops: {webhook: {url: 'https://a', headers: {\"a b\": c}}}}": "invalid webhook header name",
		"smtp: {server: mail.example.com, from: v@example.com}":               "not a host and port",
		"smtp: {server: 'a:25', from: v}":                                     "smtp.from",
		"smtp: {server: 'a:25', from: v@example.com, tls: yes please}":        "smtp.tls",
		"smtp: {server: 'a:25', from: v@example.com, user: a}":                "must be set together",
	} {
		_, err := Read(write(t, text))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestProjectsOfATargetAreChecked(t *testing.T) {
	for projects, want := range map[string]string{"[]": `"a" has an empty list of projects`, "[x]": `notify: "a" refers to the unknown project "x"`} {
		_, err := Read(write(t, "notify: {a: {webhook: {secret: url}, projects: "+projects+"}}"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: expected %q, got %v", projects, want, err)
		}
	}
}
