package plugins

import "testing"

// BenchmarkFilter is a call of a filter in Python: with the operator's text, and
// with a host's, which is watched.
func BenchmarkFilter(b *testing.B) {
	g := guardedProject(b)
	for name, expr := range map[string]string{"own": "own | both", "host": "host | both"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, _, err := g.eval(b.Context(), expr, "text"); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
