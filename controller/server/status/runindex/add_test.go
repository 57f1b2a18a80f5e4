package runindex_test

import (
	"testing"
	"time"

	"volant/internal/testkit/sample"
)

func BenchmarkConvergedRun(b *testing.B) {
	f := newFixture(b)
	r := site(sample.Names("web", 10_000), nil)
	r.Job = "p/site"
	f.run(r)
	for b.Loop() {
		b.StopTimer()
		f.next = f.next.Add(time.Second)
		r.Begun = f.next
		id, err := sample.Write(string(f.Records()), r)
		b.StartTimer()
		if err == nil {
			err = f.Add(b.Context(), id)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}
