package ui_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

// BenchmarkRun makes the page of a run of 500 hosts and 200 tasks that is in memory.
func BenchmarkRun(b *testing.B) {
	s := newSite(b)
	r := sample.Run{Hosts: sample.Names("web", 500), Begun: time.Now()}
	for n := range 200 {
		r.Tasks = append(r.Tasks, sample.Task{Name: fmt.Sprintf("Step %d", n), On: func(host string) sample.Outcome {
			if (len(host)+n)%10 == 0 {
				return sample.Outcome{Is: record.Changed, Message: "done"}
			}
			return sample.Outcome{}
		}})
	}
	id := s.add(r)
	for _, path := range []string{"/runs/" + id, "/", "/runs"} {
		b.Run(path, func(b *testing.B) {
			for b.Loop() {
				w := httptest.NewRecorder()
				s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
				if w.Code != http.StatusOK {
					b.Fatal(w.Code)
				}
			}
		})
	}
}

// BenchmarkAdd puts a run of 500 hosts that found nothing to do into the index.
func BenchmarkAdd(b *testing.B) {
	s := newSite(b)
	r := sample.Run{Hosts: sample.Names("web", 500), Groups: map[string][]string{"web": sample.Names("web", 250)}, Begun: time.Now().Add(-24 * time.Hour)}
	for n := range 20 {
		r.Tasks = append(r.Tasks, sample.Task{Name: fmt.Sprintf("Step %d", n)})
	}
	s.add(r)
	for b.Loop() {
		b.StopTimer()
		r.Begun = r.Begun.Add(time.Second)
		r.ID = ""
		id, err := sample.Write(string(s.history.Records()), r)
		if err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
		if err := s.history.Add(b.Context(), id); err != nil {
			b.Fatal(err)
		}
	}
}
