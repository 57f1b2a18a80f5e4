package wire

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"volant/internal/py/value"
)

// similarValue returns values that often have the same keys and scalars.
func similarValue(r *rand.Rand, depth int) any {
	scalars := []any{nil, true, int64(1), 1.0, "text", "other", []byte("bytes"), value.Tuple{int64(1)}}
	switch n := r.IntN(4); {
	case depth > 0 && (depth > 2 || n > 1):
		return scalars[r.IntN(len(scalars))]
	case depth > 0 && n == 1:
		return value.ListOf([]any{similarValue(r, depth+1), "item"}[:r.IntN(3)]...)
	}
	d := value.NewDict(0)
	for _, key := range []any{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", int64(7)}[:[]int{0, 2, 10, 10, 11}[r.IntN(5)]] {
		if r.IntN(20) == 0 {
			key = "rare"
		}
		d.Set(key, similarValue(r, depth+1))
	}
	return d
}

// spoil changes every list, mapping and byte string of a value.
func spoil(v any) {
	switch v := v.(type) {
	case []byte:
		clear(v)
	case *value.List:
		for i, item := range v.Items {
			spoil(item)
			v.Items[i] = "spoiled"
		}
	case *value.Dict:
		for _, item := range v.All() {
			spoil(item)
		}
		v.Set("added", true)
		v.Delete("a")
		v.Set("b", "spoiled")
	}
}

func TestShapesDecodeAsWithout(t *testing.T) {
	r, shapes := rand.New(rand.NewPCG(1, 0)), new(Shapes)
	for i := range 3000 {
		body, err := (&Outcome{Result: Dict{similarValue(r, 0).(*value.Dict)}}).AppendBody(nil)
		if err != nil {
			t.Fatal(err)
		}
		if i%3 == 0 {
			body[r.IntN(len(body))] = "abj\x61\xa1\xf5"[r.IntN(6)]
		}
		var plain, shaped Outcome
		plainErr, shapedErr := plain.ParseBody(body), shaped.ParseWith(body, shapes)
		if (plainErr == nil) != (shapedErr == nil) {
			t.Fatalf("%x: want the error %v, got %v", body, plainErr, shapedErr)
		}
		if plainErr != nil {
			continue
		}
		want, _ := plain.AppendBody(nil) // it was decoded
		got, _ := shaped.AppendBody(nil)
		if !bytes.Equal(got, want) || plain.Result.Has("j") != shaped.Result.Has("j") {
			t.Fatalf("want %s, got %s", value.Repr(plain.Result.Dict), value.Repr(shaped.Result.Dict))
		}
		if shaped.Result.Dict != nil {
			spoil(shaped.Result.Clone())
			spoil(shaped.Result.Dict)
		}
	}
}
