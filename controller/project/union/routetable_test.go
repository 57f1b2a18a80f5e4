package union

import "testing"

func TestRouteTableFindsExactNames(t *testing.T) {
	routes := map[string]*route{"null": nil}
	for _, name := range []string{"a", "a b", "a!", "ab", "", "b\n", "b\t", `"`, "é", "z"} {
		if r := newRouteTable(routes).get(name); r != nil {
			t.Errorf("%q is not in the table: %+v", name, r)
		}
		routes[name] = &route{Redirect: "to\n" + name}
		table := newRouteTable(routes)
		for name, want := range routes {
			if got := table.get(name); (got == nil) != (want == nil) || got != nil && *got != *want {
				t.Errorf("%q: got %+v, want %+v", name, got, want)
			}
		}
	}
}
