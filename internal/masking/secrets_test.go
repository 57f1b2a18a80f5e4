package masking

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"volant/internal/py/value"
)

func TestMaskReplacesEveryOccurrence(t *testing.T) {
	for _, c := range []struct {
		secrets    []string
		text, want string
	}{
		{[]string{"a"}, "banana", "b#n#n#"},
		{[]string{" \tpadded\n", " "}, "a padded b", "a # b"},
		{[]string{"abcdef", "defghi"}, "xabcdefghix", "x#x"},
		{[]string{"ab", "cd"}, "abcd ab cd", "# # #"},
		{[]string{"abcdefghijkl", "cde"}, "abcdefghijkl abcdefghijk", "# ab#fghijk"},
		{[]string{"q\"ü\n2"}, `"q\"\u00fc\n2" "q\"ü\n2"`, `"#" "#"`},
		{[]string{`it's "q"`}, `{'p': 'it\'s "q"'}`, `{'p': '#'}`},
		{[]string{"it's\n\x01"}, `["it's\n\x01", '"it\'s\n\x01"']`, `["#", '"#"']`},
		{[]string{"first line\nsecond line"}, "first line", "first line"},
	} {
		m := New()
		m.Register(c.secrets...)
		if got := m.With("#").Mask(c.text); got != c.want {
			t.Errorf("%q with the secrets %q is %q, want %q", c.text, c.secrets, got, c.want)
		}
	}
}

func TestMatcherAgreesWithPlainSearch(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	word := func(n int) string {
		b := make([]byte, n)
		for i := range b {
			b[i] = "ab"[random.IntN(2)]
		}
		return string(b)
	}
	for range 200 {
		text, list := word(80), []string{word(4), word(7), word(8), word(8), word(9)}
		list = append(list, text[20:40], text[20:30])
		var want []string
		for _, secret := range list {
			if strings.Contains(text, secret) {
				want = append(want, secret)
			}
		}
		slices.Sort(want)
		if got := Of(list...).In(text); !slices.Equal(got, slices.Compact(want)) {
			t.Fatalf("found %q of %q in %q, want %q", got, list, text, want)
		}
	}
}

func TestDiscoveredSecretsAreMaskedOnlyIfAutomatic(t *testing.T) {
	const text = "from the vault, extra variable, abc"
	for automatic, want := range map[bool][2]string{
		false: {text, "********, ********, abc"},
		true:  {"$REDACTED$, extra variable, $REDACTED$", "********, ********, ********"},
	} {
		m := New()
		m.SetAutomatic(automatic)
		m.DiscoverValue(value.DictOf("variable", value.ListOf("from the vault", "abc", true)))
		m.Add("extra variable")
		if got := [2]string{m.Mask(text), m.Hide(text)}; got != want {
			t.Errorf("automatic=%v: output and record are %q, want %q", automatic, got, want)
		}
	}
}

func TestMaskValueCoversKeysNumbersAndLines(t *testing.T) {
	m := New()
	m.Register("one", "two", "23", "x\ny", "msg")
	v := value.DictOf("msg", value.DictOf("one", int64(1234), "two", 1.5), "attempts", int64(23), "stdout", "a x\ny b", "stdout_lines", value.Strings("a x", "y b"))
	before := value.Repr(v)
	want := `{'msg': {'$REDACTED$': '1$REDACTED$4', '$REDACTED$ (2)': 1.5}, 'attempts': 23, 'stdout': 'a $REDACTED$ b', 'stdout_lines': ['a $REDACTED$ b']}`
	if got := value.Repr(m.MaskValue(v)); got != want || value.Repr(v) != before {
		t.Errorf("got %s and the original %s, want %s and an unchanged original", got, value.Repr(v), want)
	}
}

func TestShortSecretsOfAHostStayWithItsResults(t *testing.T) {
	m := New()
	if err := m.RegisterFrom("evil", "0", "failed", "long enough"); err != nil {
		t.Fatal(err)
	}
	const text = "failed=0 unfailed long enough"
	for name, c := range map[string][2]string{
		"own result":     {m.For("evil").With("#").MaskField(text), "#=# un# #"},
		"other's result": {m.For("good").With("#").MaskField(text), "failed=0 unfailed #"},
		"other's record": {m.For("good").Hide(text), "failed=0 unfailed ********"},
		"terminal":       {m.With("#").Mask(text), "#=0 unfailed #"},
		"recap":          {m.MaskSummary(text), text},
	} {
		if c[0] != c[1] {
			t.Errorf("%s: got %q, want %q", name, c[0], c[1])
		}
	}
}

func TestHostsCannotRegisterWithoutLimit(t *testing.T) {
	numbered := func(n int, format string) (list []string) {
		for i := range n {
			list = append(list, fmt.Sprintf(format, i))
		}
		return list
	}
	for name, list := range map[string][]string{
		"count":      numbered(maxHostSecrets+1, "%d"),
		"size":       {strings.Repeat("x", maxHostSecret+1)},
		"total size": numbered(17, "%d"+strings.Repeat("\nx", maxHostSecret/2-2)),
	} {
		m := New()
		if err := m.RegisterFrom("evil", list...); !errors.Is(err, ErrLimit) || len(m.Since(0)) != len(list)-1 {
			t.Errorf("%s: got %v and %d secrets, want ErrLimit and %d", name, err, len(m.Since(0)), len(list)-1)
		}
		if err := m.RegisterFrom("good", "still accepted"); err != nil {
			t.Errorf("%s: another host got %v, want no error", name, err)
		}
	}
}

func TestNoSecretsCostNoAllocation(t *testing.T) {
	var v any = value.DictOf("msg", "text")
	for _, m := range []*Masker{nil, New()} {
		if n := testing.AllocsPerRun(10, func() { m.For("h").MaskValue(v); m.Hide(m.Mask("text")); m.In(v) }); n != 0 {
			t.Errorf("got %v allocations, want 0", n)
		}
	}
}

func BenchmarkMask(b *testing.B) {
	text := strings.Repeat(`"msg": "secret-value is in an ordinary line of output, as is secret-value-00042", `, 1000)
	for _, n := range []int{100, 10_000} {
		m := New()
		for i := range n {
			m.Register(fmt.Sprintf("secret-value-%05d", i))
		}
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			for b.Loop() {
				m.Mask(text)
			}
		})
	}
}
