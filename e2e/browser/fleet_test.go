package browser

import (
	"encoding/json"
	"flag"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/chromedp/chromedp"

	"volant/controller/server"
	"volant/controller/server/setup/settings"
	"volant/e2e/harness"
	"volant/e2e/harness/inprocess"
	"volant/internal/freeport"
)

var keptFleet = flag.String("fleet", "", "build the fleet in this directory and keep it, or use the one that is there")

// Fleet describes the history that real runs left on a server.
//
// The git project infra has the jobs site and deploy. site applies the role security to all hosts,
// nginx to the group web (web1, web2, web3), and git to the group db (db1). At the end web1 has
// drifted, web2 is in sync, web3 is unreachable and db1 fails.
type Fleet struct {
	// Runs of infra/site, oldest first.
	First       string // changes web1, web2 and db1
	Converged   string // changes nothing
	CleanCheck  string // check mode; nothing would change
	Failed      string // changes worker_connections in nginx.conf on web1 and web2, and fails on db1
	Unreachable string // limit web, after web3 was added
	DriftCheck  string // the latest scheduled check (limit web), after nginx.conf was edited on web1

	Pending int64 // ben's request for infra/deploy, which ana may approve

	// ConfigTask writes nginx.conf, and FailedTask fails on db1 with FailedMessage. The names depend on the roles.
	ConfigTask, FailedTask, FailedMessage string
	PublicRoles                           bool // false if testdata/roles stood in for them
}

// The fleet is built at most once per test binary. Its tests do not run in parallel.
var (
	fleetDir    string
	fleetFailed bool
)

func TestMain(m *testing.M) {
	m.Run()
	if *keptFleet == "" && fleetDir != "" {
		_ = os.RemoveAll(fleetDir) // a temporary directory
	}
}

// NewFleetSite starts a server on its own copy of the fleet's data, and a browser that is logged
// in as the administrator ana. The hosts are gone by then. It belongs to the system tier.
func NewFleetSite(t *testing.T) (*Site, *Fleet) {
	t.Helper()
	harness.SystemTier(t)
	program := browserProgram(t)
	fleet := loadFleet(t)
	dir := filepath.Join(t.TempDir(), "server")
	harness.Must(t, nil, "cp", "-a", filepath.Join(fleetDir, "server"), dir)
	s := &Site{t: t, address: serveFleet(t, dir).URL, Records: filepath.Join(dir, "records")}
	s.browse(program)
	s.look(1400, "light")
	s.Open("/login")
	s.do(chromedp.SendKeys("input[name=name]", "ana"), chromedp.SetValue("input[name=password]", harness.ServerPassword),
		chromedp.Submit("input[name=password]"))
	s.says("Fleet")
	return s, fleet
}

func loadFleet(t *testing.T) *Fleet {
	t.Helper()
	if fleetFailed {
		t.Fatal("expected the fleet of an earlier test, but building it failed")
	}
	var err error
	if fleetDir == "" {
		if fleetDir = *keptFleet; fleetDir == "" {
			fleetDir, err = os.MkdirTemp("", "volant-fleet-") //nolint:usetesting // shared by all tests, and removed after the last
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(fleetDir, "fleet.json")
	if !harness.Exists(file) {
		// The subtest takes the hosts and the server down when it ends.
		fleetFailed = !t.Run("build the fleet", func(t *testing.T) {
			text, err := json.Marshal(buildFleet(t, fleetDir))
			if err != nil {
				t.Fatal(err)
			}
			writeFiles(t, fleetDir, map[string]string{"fleet.json": string(text)})
		})
	}
	fleet := &Fleet{}
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, fleet)
	}
	if err != nil {
		t.Fatal(err)
	}
	return fleet
}

// serveFleet starts a server with the server.yml of a data directory, on free ports and with its own webhook receiver.
func serveFleet(t *testing.T, dir string) inprocess.Server {
	t.Helper()
	text, err := settings.ReadFile(dir)
	if err != nil {
		t.Fatal(err)
	}
	chat := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(chat.Close)
	text = regexp.MustCompile(`url: "[^"]*"`).ReplaceAll(text, []byte(`url: "`+chat.URL+`"`))
	relay := freeport.Address(t).String()
	set, err := settings.Parse(dir, append(text, "listen: 127.0.0.1:0\nrelay: {listen: '"+relay+"', address: '"+relay+"'}\n"...))
	if err != nil {
		t.Fatal(err)
	}
	served := inprocess.Start(t, server.Options{Dir: dir, Log: slog.New(slog.DiscardHandler), Settings: set, Environ: harness.ServerEnviron(t.TempDir())})
	t.Cleanup(served.Stop)
	return served
}
