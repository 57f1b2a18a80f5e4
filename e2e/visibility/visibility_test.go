package visibility_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// planted has the fields of each object that those who may view it must find.
var planted = map[string]string{
	"web":  "name group task diff error answer",
	"app":  "name group result answer",
	"db":   "name offline group variable value fact package update service diff result error",
	"idle": "name group",
	"job":  "name description variable prompt answer schedule pause reason queued hold task",
	"step": "host plan output key stats withheld error",
	"ship": "host stats",
}

// objectNames are those of project. Any other word would also match random text, such as a digest.
const objectNames = "web|app|db|idle|job|step|ship|pass"

var (
	marker     = regexp.MustCompile(`(?i)zq(` + objectNames + `)_[a-z]+`)
	twinMarker = regexp.MustCompile(`(?i)zx(?:` + objectNames + `)_[a-z]+`)
	highlight  = strings.NewReplacer("<mark>", "", "</mark>", "")
)

// caller is a kind of user.
type caller struct {
	name    string
	session *http.Client
	token   string
	objects []string // that it may view
}

func TestUsersSeeExactlyWhatTheyMayView(t *testing.T) {
	s := newSite(t)
	everything := slices.Collect(maps.Keys(planted))
	callers := []caller{
		{name: "administrator", session: s.people["ana"].HTTP, objects: everything}, // it goes first, and fills the caches
		{name: "whole project", session: s.people["olga"].HTTP, objects: everything},
		{name: "job with a limit", session: s.people["dora"].HTTP, objects: []string{"web"}},
		{name: "token for a job with a limit", token: s.newToken("dora"), objects: []string{"web"}},
		{name: "job without a limit", session: s.people["paul"].HTTP, objects: []string{"app"}},
		{name: "pipeline without two steps", session: s.people["pia"].HTTP, objects: []string{"ship"}},
		{name: "operator without a team", session: s.people["otto"].HTTP},
		{name: "no login"},
	}
	reading, writing := s.probes()
	t.Logf("%d requests read and %d write", len(reading), len(writing))
	s.awaitInventories()

	t.Run("reading", func(t *testing.T) {
		for i, c := range callers {
			t.Run(c.name, func(t *testing.T) {
				if i > 0 {
					t.Parallel()
				}
				c.expectAll(t, c.crawl(t, s.address, reading))
			})
		}
	})
	s.expectCounts(t)
	s.expectRerunAsksForPassword(t)
	s.expectNoLinkToHiddenPipeline(t)
	s.expectClient(t, callers[3].token)

	s.pause()
	t.Run("writing", func(t *testing.T) {
		for _, c := range callers[2:] {
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				c.crawl(t, s.address, writing)
			})
		}
	})
}

// awaitInventories waits for the listings, without which the pages of the jobs would have no hosts.
func (s *site) awaitInventories() {
	s.t.Helper()
	for _, c := range []struct{ who, job, host string }{{"ana", "narrow", "zqidle_name"}, {"dora", "limited", "zqweb_name"}, {"paul", "narrow", "zqapp_name"}} {
		testwait.Until(s.t, "the inventory of "+c.job+" for "+c.who, func() bool {
			return strings.Contains(s.people[c.who].Get(s.address+"/api/v2/jobs/infra/"+c.job+"/inventory").Body, c.host)
		})
	}
}

// mayView reports whether the caller may find a marker.
func (c caller) mayView(found string) bool {
	return slices.Contains(c.objects, strings.ToLower(marker.FindStringSubmatch(found)[1]))
}

// crawl sends requests, reports the markers that the caller must not find, and returns the others.
// A response may repeat a guessed name, but only as it does for a name that does not exist.
func (c caller) crawl(t *testing.T, address string, probes []probe) map[string]bool {
	seen, leaked := map[string]bool{}, map[string]int{}
	for _, p := range probes {
		status, text := c.send(t, address, p)
		if status >= http.StatusInternalServerError {
			t.Errorf("%s %s: expected no server error, got %d: %.500s", p.method, p.path, status, text)
		}
		guessed := marker.FindAllString(p.path+" "+p.body, -1)
		var leaks []string
		for _, found := range marker.FindAllString(text, -1) {
			if !c.mayView(found) {
				leaks = append(leaks, found)
			} else if !slices.Contains(guessed, found) {
				seen[found] = true
			}
		}

		if hidden := slices.DeleteFunc(guessed, c.mayView); len(hidden) > 0 {
			twinStatus, twinText := c.send(t, address, p.twin(hidden))
			if twinStatus != status {
				t.Errorf("%s %s: expected the status %d, as for a name that does not exist, got %d", p.method, p.path, twinStatus, status)
			}
			for _, echo := range twinMarker.FindAllString(twinText, -1) {
				if i := slices.Index(leaks, "zq"+echo[2:]); i >= 0 {
					leaks = slices.Delete(leaks, i, i+1)
				}
			}
		}
		for _, leak := range slices.Compact(slices.Sorted(slices.Values(leaks))) {
			const reported = 4 // routes for each marker
			if leaked[leak]++; leaked[leak] <= reported {
				t.Errorf("%s %s: expected no %s, got %q", p.method, p.path, leak, regexp.MustCompile(`.{0,80}`+leak+`.{0,40}`).FindString(text))
			}
		}
	}
	return seen
}

// expectAll fails for a marker that was hidden needlessly.
func (c caller) expectAll(t *testing.T, seen map[string]bool) {
	for _, object := range c.objects {
		for field := range strings.FieldsSeq(planted[object]) {
			if want := "zq" + object + "_" + field; !seen[want] {
				t.Errorf("expected %s on some route, got it on none", want)
			}
		}
	}
}

// send returns the headers and the text of a response, after redirects. Of a stream it returns the
// first part.
func (c caller) send(t *testing.T, address string, p probe) (status int, text string) {
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, p.method, address+p.path, strings.NewReader(p.body))
	must(t, err)
	r.Header.Set("Content-Type", p.kind)
	r.Header.Set("Accept-Encoding", "identity")
	client := c.session
	if client == nil {
		client = http.DefaultClient
	}
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	response, err := client.Do(r)
	must(t, err)
	defer response.Body.Close() //nolint:errcheck // only read

	var body []byte
	switch kind := response.Header.Get("Content-Type"); {
	case strings.HasPrefix(kind, "text/event-stream"):
		body = make([]byte, 4096)
		n, _ := response.Body.Read(body) // it may have ended
		body = body[:n]
	case kind == "application/zstd":
		body = unpackRecord(t, response.Body)
	default:
		body, err = io.ReadAll(response.Body)
		must(t, err)
	}
	return response.StatusCode, fmt.Sprint(response.Header) + highlight.Replace(string(body))
}

// unpackRecord returns the lines of a record, with the JSON of its plan in place of the encoded
// one.
func unpackRecord(t *testing.T, from io.Reader) (text []byte) {
	decoder, err := zstd.NewReader(from, zstd.WithDecoderConcurrency(1))
	must(t, err)
	defer decoder.Close()
	lines, err := io.ReadAll(decoder)
	must(t, err)

	var file []byte
	for line := range bytes.Lines(lines) {
		parsed, err := record.Parse(line)
		must(t, err)
		if part, ok := parsed.(*record.Plan); ok {
			file = append(file, part.Data...)
		} else {
			text = append(text, line...)
		}
	}
	if file == nil {
		return text
	}
	_, packed, _ := bytes.Cut(file, []byte("\n"))
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	must(t, err)
	payload, err := io.ReadAll(unpacked)
	must(t, err)
	return append(text, payload...)
}

// expectCounts checks the numbers, which have no markers.
func (s *site) expectCounts(t *testing.T) {
	for who, want := range map[string]int{"olga": 7, "dora": 1, "paul": 1, "pia": 1, "otto": 0} {
		var fleet struct{ Hosts struct{ Total int } }
		s.call(who, "/api/v2/fleet", "", &fleet)
		if fleet.Hosts.Total != want {
			t.Errorf("expected %s to count %d hosts, got %d", who, want, fleet.Hosts.Total)
		}
	}
	for who, job := range map[string]string{"dora": "limited", "paul": "narrow"} {
		var answers struct{ Asked int }
		s.call(who, "/api/v2/jobs/infra/"+job+"/ask", `{"question": "package x"}`, &answers)
		if answers.Asked != 1 {
			t.Errorf("expected %s to ask the one host of %s, got %d", who, job, answers.Asked)
		}
	}
}

// expectNoLinkToHiddenPipeline looks at ship, which is a step of release.
func (s *site) expectNoLinkToHiddenPipeline(t *testing.T) {
	run := s.list("/api/v2/runs?job=infra/ship", "id")[0]
	for _, page := range []string{"/runs", "/runs/" + run, "/jobs/infra/ship"} {
		if body := s.people["sam"].Get(s.address + page).Body; !strings.Contains(body, run) || strings.Contains(body, `href="/pipelines/`) {
			t.Errorf("%s: expected the run without a link to its pipeline:\n%s", page, body)
		}
	}
	if body := s.people["pia"].Get(s.address + "/runs/" + run).Body; !strings.Contains(body, `href="/pipelines/`) {
		t.Errorf("expected a link for a user who may view the pipeline:\n%s", body)
	}
}

// expectRerunAsksForPassword submits the form of a rerun as a browser does, with a password, and
// an empty field for the prompt with a default.
func (s *site) expectRerunAsksForPassword(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(s.dir, "volant.db*"))
	must(t, err)
	for _, file := range files {
		// Another process reads it, because closing the file would release the locks of SQLite.
		if err := exec.CommandContext(t.Context(), "grep", "-q", "zqpass_typed", file).Run(); err == nil {
			t.Errorf("%s has the answer to db_password in clear text", file)
		}
	}
	run := s.list("/api/v2/runs?job=infra/limited", "id")[0]
	if err := s.people["dora"].Call(s.address+"/api/v2/runs/"+run+"/rerun", "{}", nil); err == nil || !strings.Contains(err.Error(), "db_password is not stored") {
		t.Errorf("expected a rerun to ask for the password, got %v", err)
	}
	page := s.people["dora"].Get(s.address + "/runs/" + run + "/again/all").Body
	form := url.Values{"what": {"run"}, "again": {run}, "on": {"all"}}
	for _, m := range regexp.MustCompile(`<input[^>]* name="(prompt\.\w+)"(?: value="([^"]*)")?`).FindAllStringSubmatch(page, -1) {
		form.Add(m[1], m[2])
	}
	form.Set("prompt.db_password", "zqpass_typed_again")
	response := s.people["dora"].PostForm(s.address+"/jobs/infra/limited", form)
	must(t, response.Err())

	// The job's playbook has this error only with both passwords.
	s.people["ana"].PostForm(s.address+"/pause", url.Values{})
	id, err := strconv.ParseInt(path.Base(response.URL.Path), 10, 64)
	must(t, err)
	s.await("/runs/"+s.runOf(id)+"/text", "zqweb_error")
}

// expectClient runs commands that read the record which a user with a single job downloads.
func (s *site) expectClient(t *testing.T, token string) {
	home := t.TempDir()
	must(t, os.WriteFile(filepath.Join(home, "token"), []byte(token), 0o600))
	for _, args := range [][]string{{"plan", "infra/limited"}, {"playbook", "--check", "--diff", "infra/limited"}} {
		cmd := exec.CommandContext(t.Context(), filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), append(args, "--on", s.address)...)
		cmd.Dir, cmd.Env = home, append(harness.ServerEnviron(home), "VOLANT_REPORT_TOKEN_FILE="+filepath.Join(home, "token"))
		out, err := cmd.CombinedOutput()
		found := marker.FindAllString(string(out), -1)
		isHidden := func(found string) bool { return !strings.HasPrefix(found, "zqweb_") }
		if err != nil || !slices.Contains(found, "zqweb_diff") || slices.ContainsFunc(found, isHidden) {
			t.Errorf("volant %v: expected the diff of the job's host and nothing hidden, got %v:\n%s", args, err, out)
		}
	}
}
