package helm

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/server/setup/settings"
)

// The schema refuses unknown keys, so a new key of server.yml could not be set without this test.
func TestSchemaHasEverySetting(t *testing.T) {
	var schema struct {
		Properties struct {
			Settings struct{ Properties map[string]any }
		}
	}
	check(t, json.Unmarshal([]byte(read(t, chart+"/values.schema.json")), &schema))
	got := slices.Sorted(maps.Keys(schema.Properties.Settings.Properties))

	setByChart := []string{"listen", "tls", "plain_http", "database", "database_secret", "encryption_key_file"}
	var want []string
	for field := range reflect.TypeFor[settings.Settings]().Fields() {
		if key := field.Tag.Get("yaml"); key != "" && !slices.Contains(setByChart, key) {
			want = append(want, key)
		}
	}
	slices.Sort(want)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the keys under settings in values.schema.json (-want +got):\n%s", diff)
	}
}
