package events

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestLongestMatchIsTheFirstOfTheLongest(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	randomLines := func() []string {
		lines := make([]string, 1+rnd.IntN(20))
		for i := range lines {
			lines[i] = fmt.Sprint(rnd.IntN(3))
		}
		return lines
	}
	for range 2000 {
		a, b := randomLines(), randomLines()
		alo, blo := rnd.IntN(len(a)), rnd.IntN(len(b))
		ahi, bhi := alo+1+rnd.IntN(len(a)-alo), blo+1+rnd.IntN(len(b)-blo)
		want, places := match{alo, blo, 0}, make([][]int, len(a))
		for i := range a {
			for j := range b {
				if a[i] == b[j] {
					places[i] = append(places[i], j)
				}
				size := 0
				for i+size < ahi && j+size < bhi && a[i+size] == b[j+size] {
					size++
				}
				if i >= alo && j >= blo && size > want.size {
					want = match{i, j, size}
				}
			}
		}
		if got := longest(a, b, places, alo, ahi, blo, bhi); got != want {
			t.Fatalf("%v[%d:%d] and %v[%d:%d]: got %v, want %v", a, alo, ahi, b, blo, bhi, got, want)
		}
	}
}
