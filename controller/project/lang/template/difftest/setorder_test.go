package difftest

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

var setCases = flag.Int("difftest.sets", 60, "pairs of lists on which to compare the order of the set filters")

// randomNumbers is the text of a list whose items often repeat, or collide in a hash table.
func randomNumbers(r *rand.Rand, spread, step int) string {
	special := []string{"true", "false", "1.0", "-0.0", "-1", "-2", "1e300", "2305843009213693951", "-2305843009213693952", "18446744073709551616", "-36893488147419103237"}
	items := make([]string, r.IntN(2<<r.IntN(7)))
	for i := range items {
		n := (r.IntN(spread) - spread/4) * step
		switch r.IntN(12) {
		case 0:
			items[i] = special[r.IntN(len(special))]
		case 1:
			items[i] = fmt.Sprintf("%.1f", float64(n)/10)
		default:
			items[i] = fmt.Sprint(n)
		}
	}
	return "[" + strings.Join(items, ",") + "]"
}

func TestSetFiltersOrderNumbersAsAnsibleCore(t *testing.T) {
	ref, ours := sides(t, "testdata/vars.json")
	pairs := [][2]string{
		{"[22,443,80,8080]", "[80]"},
		{"range(0,900,100)", "(800,8,16)"},
		{"{22:0,443:0,80:0,8080:0,53:0}", "{25:0,53:0}"},
	}
	r := rand.New(rand.NewPCG(62, 0))
	for range *setCases {
		spread, step := 8<<r.IntN(8), []int{1, 7, 64, 1 << 40}[r.IntN(4)]
		pairs = append(pairs, [2]string{randomNumbers(r, spread, step), randomNumbers(r, spread, step)})
	}
	texts := []string{
		"{{ [22,443,80,8080] | difference(['', none, 80]) }}",
		"{{ [22,443,8080] | intersect(['a', 'b', 22, 443, 8080]) }}",
		"{{ [22,443,80,8080] | difference([[], 80]) }}",
		"{{ [22,443,8080] | intersect([[], {}, 22, 443, 8080]) }}",
	}
	for _, p := range pairs {
		texts = append(texts, fmt.Sprintf("{%% set a, b = %s, %s %%}{{ [a | union(b), a | intersect(b), a | difference(b), a | symmetric_difference(b)] }}", p[0], p[1]))
	}
	for _, text := range texts {
		want, err := ref.Render(text)
		if err != nil || want.Error != "" {
			t.Fatalf("%s: expected a value from ansible-core, got %+v, %v", text, want, err)
		}
		got, err := ours.Render(t.Context(), text)
		if err != nil || got.Want != want.Want {
			t.Errorf("%s: expected %s, got %+v, %v", text, want.Want, got, err)
		}
	}
}
