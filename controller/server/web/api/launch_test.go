package api_test

import (
	"net/http"
	"strings"
	"testing"
)

// TestLaunchRefusesUnknownOptions expects an option that the API does not know to be an error.
func TestLaunchRefusesUnknownOptions(t *testing.T) {
	s := newService(t)
	for _, c := range []struct{ path, body string }{
		{"/jobs/infra/site/launch", `{"forks": 2}`},
		{"/jobs/infra/site/launch?check=true", `{}`},
		{"/projects/infra/adhoc", `{"pattern": "web", "user": "joe"}`},
		{"/runs/20260102-030405-abcd/rerun", `{"limit": "web"}`},
	} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.URL+"/api/v2"+c.path, strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/json")
		resp, err := s.Client().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		if err := resp.Body.Close(); err != nil || resp.StatusCode != http.StatusUnprocessableEntity {
			t.Errorf("%s %s: want status 422, got %d and %v", c.path, c.body, resp.StatusCode, err)
		}
	}
}
