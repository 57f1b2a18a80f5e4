package clientcmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/web/client"
	"volant/wire"
)

func TestListSaysThatHostsWereLeftOut(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(model.ReleaseHeader, wire.Number)
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"items": [{"id": 2, "status": "succeeded", "substatus": "hosts_left_out", "held_hosts": ["db1"]}, {"id": 1, "status": "succeeded"}]}`)
	}))
	defer s.Close()
	c := &client.Client{Server: record.Server{TokenFile: filepath.Join(t.TempDir(), "token")}}
	if err := os.WriteFile(c.TokenFile, []byte("token"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := c.Parse(s.URL); err != nil {
		t.Fatal(err)
	}
	for asJSON, want := range map[bool]int{false: 1, true: 0} {
		var out strings.Builder
		r := &remote{Session: &cli.Session{Process: &cli.Process{Stdout: &out}}, Client: c, json: asJSON}
		err := r.listPipelines(t.Context(), &itemOptions{})
		if text := out.String(); err != nil || strings.Count(strings.ToLower(text), "succeeded") != 2-want || strings.Count(text, "Hosts left out") != want {
			t.Errorf("expected two successes, %d of them shown as Hosts left out, got %v and:\n%s", want, err, text)
		}
	}
}
