package python

import (
	"testing"

	"volant/internal/py/value"
)

func TestParseReportsDeprecatedValuesWithTheirPath(t *testing.T) {
	const tag = `{"msg": "gone", "version": "2.0", "deprecator": {"resolved_name": "a.b.c", "__ansible_type": "PluginInfo"}, "__ansible_type": "Deprecated"}`
	res := Parse(Output{Stdout: []byte(`{"r": [1, {"value": ["x"], "tags": [` + tag + `], "__ansible_type": "_AnsibleTaggedList"}]}`)}, "python3")
	const want = `{'r': [1, ['x']], 'deprecations': [{'msg': 'gone', 'deprecator': {'resolved_name': 'a.b.c'}, 'collection_name': 'a.b', 'version': '2.0', 'value_path': ['r', 1]}], '_ansible_parsed': True}`
	if got := value.Repr(res); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
