package guides

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v4"

	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// site is a reader's terminal with a server. The API stands in for the browser.
type site struct {
	*shell
	dataDir string
	address string
	server  *harness.Server
	browser *harness.ServerClient // of ana, the administrator
	request string                // the ID of the last request or pipeline that a command linked to
}

var (
	logLine     = regexp.MustCompile(`(?m)^time=.*\n`)
	requestLink = regexp.MustCompile(`/(?:requests|pipelines)/(\d+)`)
	requestArg  = regexp.MustCompile(`^(volant (?:pipeline|requests) \w+) \d+`)
	serverRunID = regexp.MustCompile(`\d{8}-\d{6}-\w{8}`)
	waitingLine = regexp.MustCompile(`(?m)^Waiting: .*\n`)
	// requestCommand matches the commands for which the server fetches the project by itself.
	requestCommand = regexp.MustCompile(`^volant (playbook|plan) --on `)
)

// newSite follows server.md, which leaves a running server and a terminal that is connected to it.
func newSite(t *testing.T, sh *shell) *site {
	t.Helper()
	testneed.Programs(t, "curl", "git", "jq", "openssl")
	s := &site{shell: sh, dataDir: filepath.Join(sh.lab.Home, ".local/state/volant"), address: freeport.Address(t).String()}
	s.alias("127.0.0.1:8440", s.address)
	s.nameServer("ctl1:8440", s.address)
	s.varying = slices.Insert(s.varying, 0, serverRunID)
	s.vary(`/(first|invite)/\S+|\d+ [A-Z][a-z]+ (\d{4} )?\d\d:\d\d|\b[0-9a-f]{7,64}\b`) // links, their expiry, commits and digests
	s.vary(`(/requests/|/pipelines/|[Rr]equest |rollout |pipeline )\d+|^\d+ +shop/`)
	s.merge("server.yml", "listen: "+s.address)

	p := s.open("server.md")
	p.ranElsewhere("volant serve", func(command string) string {
		s.start(command)
		s.browser = harness.ServerLogin(t, &http.Client{}, s.server.URL+s.server.FirstLink(), "ana")
		return s.serverOutput()
	})
	s.alias("https://volant.example.com", s.server.URL)
	s.write("~/.config/volant-token", s.token(s.browser))
	p.through("volant login", 0, "Password:", harness.ServerPassword+"\n")
	p.rest()
	return s
}

// nameServer makes shown stand for the name of the server that listens on an address.
func (s *site) nameServer(shown, address string) {
	s.t.Helper()
	machine, err := os.Hostname()
	s.check(err)
	s.alias(shown, strings.Replace(address, "127.0.0.1", machine, 1))
}

func (s *site) start(command string) {
	s.t.Helper()
	s.server = harness.StartServer(s.t, s.command(context.Background(), "exec "+command))
}

func (s *site) stop() {
	s.server.Stop(syscall.SIGTERM)
}

func (s *site) serverOutput() string {
	return logLine.ReplaceAllString(s.server.Log(), "")
}

func (s *site) call(user *harness.ServerClient, path, body string, result any) {
	s.t.Helper()
	if err := user.Call(s.server.URL+"/api/v2/"+path, body, result); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) token(user *harness.ServerClient) string {
	s.t.Helper()
	var token struct{ Secret string }
	s.call(user, "account/tokens", `{"name": "terminal", "scope": "admin"}`, &token)
	return token.Secret + "\n"
}

// invite creates a user, whose token is in ~/.config/NAME-token.
func (s *site) invite(name, role string) {
	s.t.Helper()
	var invitation struct{ URL string }
	s.call(s.browser, "invitations", fmt.Sprintf(`{"user": %q, "role": %q}`, name, role), &invitation)
	user := harness.ServerLogin(s.t, &http.Client{}, s.server.URL+harness.ServerInvitation(invitation.URL), name)
	s.write("~/.config/"+name+"-token", s.token(user))
}

// as runs steps with the token of an invited user.
func (s *site) as(name string, steps func()) {
	s.t.Helper()
	s.must("volant login $URL < ~/.config/" + name + "-token")
	steps()
	s.must("volant login $URL < ~/.config/volant-token")
}

// await waits until the API's answer for a path matches a pattern.
func (s *site) await(path, pattern string) {
	s.t.Helper()
	var answer harness.ServerResponse
	expected := regexp.MustCompile(pattern)
	if !testwait.Poll(s.patience, func() bool {
		answer = s.browser.Get(s.server.URL + "/api/v2/" + path)
		return answer.Err() == nil && expected.MatchString(answer.Body)
	}) {
		s.t.Fatalf("expected %s to match %#q, got %s", path, pattern, answer.Body)
	}
}

// merge adds a fragment to volant.yml or server.yml. A job, project or other entry replaces the one of its name.
func (s *site) merge(name, fragment string) {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	if name == "server.yml" {
		path = filepath.Join(s.dataDir, name)
	}
	file, added := map[string]any{}, map[string]any{}
	if old, err := os.ReadFile(path); err == nil {
		s.check(yaml.Unmarshal(old, &file))
	}
	s.check(yaml.Unmarshal([]byte(s.translate(fragment, 0)), &added))
	for key, value := range added {
		entries, known := file[key].(map[string]any)
		more, isMap := value.(map[string]any)
		if known && isMap {
			maps.Copy(entries, more)
		} else {
			file[key] = value
		}
	}
	text, err := json.Marshal(file)
	s.check(err)
	s.check(os.MkdirAll(filepath.Dir(path), 0o700))
	s.check(os.WriteFile(path+".new", text, 0o600))
	s.check(os.Rename(path+".new", path))
	if name == "server.yml" && s.server != nil && !s.server.Ended() {
		s.reload()
	}
}

func (s *site) reload() {
	s.t.Helper()
	const reloaded = "Reloaded the settings"
	before := strings.Count(s.server.Log(), reloaded)
	s.check(s.server.Process.Signal(syscall.SIGHUP))
	testwait.Until(s.t, "the server has reloaded server.yml", func() bool { return strings.Count(s.server.Log(), reloaded) > before })
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// createRepository pushes the current directory to a new repository, which stands for the one that pages name.
func (s *site) createRepository() {
	s.t.Helper()
	s.alias("git@git.example.com:ops/shop.git", filepath.Join(s.t.TempDir(), "shop.git"))
	s.write("~/.gitconfig", "[user]\nname = Ana\nemail = ana@example.com\n[init]\ndefaultBranch = main\n")
	s.must("git init --bare git@git.example.com:ops/shop.git && git init && git add . && git commit -m 'Add the shop' && " +
		"git remote add origin git@git.example.com:ops/shop.git && git push -u origin main")
}

// serverPage is a page whose volant.yml and server.yml are fragments, and whose pushes reach the server.
type serverPage struct {
	*page
	site *site
}

func (s *site) open(name string) *serverPage {
	s.t.Helper()
	return &serverPage{s.shell.open(name), s}
}

func (p *serverPage) until(prefix string) {
	p.t.Helper()
	for len(p.steps) > 0 {
		if command := p.steps[0].command; command != "" && strings.HasPrefix(command, prefix) {
			return
		}
		p.next(0)
	}
	p.t.Fatalf("%s: expected another command that starts with %q", p.name, prefix)
}

func (p *serverPage) through(prefix string, code int, dialog ...string) {
	p.t.Helper()
	p.until(prefix)
	p.next(code, dialog...)
}

// after is through for a command that a reader enters once the API's answer for a path matches a pattern.
func (p *serverPage) after(path, pattern, prefix string) {
	p.t.Helper()
	p.until(prefix)
	p.site.await(path, pattern)
	p.next(0)
}

func (p *serverPage) rest() {
	p.t.Helper()
	for len(p.steps) > 0 {
		p.next(0)
	}
}

func (p *serverPage) next(want int, dialog ...string) {
	p.t.Helper()
	st := p.take()
	switch st.file {
	case "":
	case "volant.yml", "server.yml":
		p.site.merge(st.file, p.text[st.start:st.end])
		return
	default:
		p.write(st.file, p.text[st.start:st.end])
		return
	}
	out, code := p.run(requestArg.ReplaceAllString(st.command, "$1 "+p.site.request), dialog...)
	p.finish(st, out, code, want)
	requestFollows := len(p.steps) > 0 && requestCommand.MatchString(p.steps[0].command)
	if strings.Contains(st.command, "git push") && !requestFollows { // in place of the next poll
		p.site.call(p.site.browser, "projects/shop/sync", "{}", nil)
	}
}

// finish compares the result of a command. Whether a request waits for anything but an approval depends on the machine's load.
func (p *serverPage) finish(st step, out string, code, want int) {
	p.t.Helper()
	out = waitingLine.ReplaceAllStringFunc(out, func(line string) string {
		if strings.Contains(line, "Approval") {
			return line
		}
		return ""
	})
	if link := requestLink.FindStringSubmatch(out); link != nil {
		p.site.request = link[1]
	}
	p.compare(st, out)
	if code != want {
		p.t.Errorf("%s: expected %q to exit with %d, got %d", p.name, st.command, want, code)
	}
}

// awaitingApproval starts a command, calls approve once its request waits for that, and expects the command to succeed.
func (p *serverPage) awaitingApproval(prefix string, approve func()) {
	p.t.Helper()
	p.until(prefix)
	st := p.take()
	ctx, cancel := context.WithTimeout(p.t.Context(), testwait.Timeout)
	defer cancel()
	log := filepath.Join(p.t.TempDir(), "output")
	output := func() string {
		text, _ := os.ReadFile(log) // the shell may not have created it yet
		return string(text)
	}
	cmd := p.command(ctx, "exec "+st.command+" > "+log+" 2>&1")
	p.site.check(cmd.Start())
	waiting := regexp.MustCompile(`Waiting: Approval.*/requests/(\d+)\n`)
	if !testwait.Poll(testwait.Timeout, func() bool { return waiting.MatchString(output()) }) {
		p.t.Fatalf("%s: expected %q to wait for approval, got:\n%s", p.name, st.command, output())
	}
	p.site.request = waiting.FindStringSubmatch(output())[1]
	approve()
	_ = cmd.Wait() // its exit code is checked
	p.finish(st, output(), cmd.ProcessState.ExitCode(), 0)
}
