package jobruns_test

import (
	"bufio"
	"net/http"
	"strings"
	"testing"

	"volant/internal/testkit/testwait"
)

func TestAPIFollowsAndCancelsRun(t *testing.T) {
	f := newFixture(t)
	ana, api := f.people["ana"], f.address+"/api/v2"
	call := func(path, body string, result any) {
		t.Helper()
		if err := ana.Call(api+path, body, result); err != nil {
			t.Fatal(err)
		}
	}
	var answers struct{ Asked, Matching int }
	call("/jobs/infra/slow/ask", `{"question": "file /"}`, &answers)
	if answers.Asked != 1 || answers.Matching != 1 {
		t.Errorf("want one host with the file, got %+v", answers)
	}
	var request struct {
		Status, Cause string
		Run           string `json:"run_id"`
	}
	call("/jobs/infra/slow/launch", "{}", nil)
	testwait.Until(t, "a run", func() bool { call("/requests/1", "", &request); return request.Run != "" })
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, api+"/runs/"+request.Run+"/events", nil)
	if err != nil {
		t.Fatal(err)
	}
	stream, err := ana.HTTP.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close() //nolint:errcheck // only read
	lines := bufio.NewScanner(stream.Body)
	await := func(text string) {
		t.Helper()
		for !strings.Contains(lines.Text(), text) {
			if !lines.Scan() {
				t.Fatalf("want an event with %s, got the end of the stream: %v", text, lines.Err())
			}
		}
	}
	await(`"status":"running","task":"Take a while"`)
	call("/runs/"+request.Run+"/cancel", "{}", nil)
	await("event: finished")
	var run struct{ Status string }
	call("/runs/"+request.Run, "", &run)
	if run.Status != "canceled" {
		t.Errorf("want the status canceled, got %s", run.Status)
	}
	testwait.Until(t, "a finished request", func() bool { call("/requests/1", "", &request); return request.Status == "finished" })
	if request.Cause != "canceled" {
		t.Errorf("want the cause canceled, got %q", request.Cause)
	}
}
