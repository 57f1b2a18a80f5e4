package jobs

import (
	"encoding"
	"encoding/json"
	"maps"
	"reflect"
	"strings"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
)

// Schema is a JSON schema of volant.yml, for editors that complete and check it.
func Schema() ([]byte, error) {
	job := schemaOf(reflect.TypeFor[Job]())
	adhoc := schemaOf(reflect.TypeFor[Adhoc]())
	adhoc["type"], adhoc["description"] = []string{"object", "null"}, "Settings for ad hoc commands"
	return json.MarshalIndent(map[string]any{
		"$schema": "http://json-schema.org/draft-07/schema#", "title": "volant.yml: job definitions for the Volant server", "type": "object", "additionalProperties": false,
		"anyOf": []any{map[string]any{"required": []string{"jobs"}}, map[string]any{"required": []string{"adhoc"}}},
		"properties": map[string]any{
			"defaults":     map[string]any{"$ref": "#/definitions/job", "description": "Default values for all jobs"},
			"jobs":         map[string]any{"type": "object", "description": "Jobs by name", "additionalProperties": map[string]any{"$ref": "#/definitions/job"}},
			"adhoc":        adhoc,
			"requirements": map[string]any{"type": []string{"string", "array"}, "items": map[string]any{"type": "string"}, "description": "Requirements files for roles, collections and Python packages"},
		},
		"definitions": map[string]any{"job": job},
	}, "", "  ")
}

// patterns are those of types that are written as text.
var patterns = map[string]map[string]any{
	"Duration": {"type": "string", "pattern": "^[0-9.]+ *[dhms]$"},
	"Lockout":  {"type": "string", "pattern": "^([0-9.]+[hms])+$"},
	"Share":    {"type": []string{"string", "integer"}, "pattern": "^[0-9.]+%?$"},
	"Window":   {"type": "string", "pattern": "^([a-zA-Z,-]+ +)?[0-9]{1,2}:[0-9]{2}-[0-9]{1,2}:[0-9]{2} +[^ ]+$"},
	"Kind":     {"enum": kinds},
	"Days":     {"enum": []Days{DaysAny, DaysBoth}},
	"Reaction": {"enum": []string{"halt", "undo", "rollback"}},
	"Wave": orApproval(
		map[string]any{"type": []string{"string", "integer"}, "pattern": "^(canary|[0-9.]+%?)$", "minimum": 1},
		onlyKey("canary", "The group or pattern from which the canaries are taken"), onlyKey("hosts", "The group or pattern of the wave's hosts"),
	),
	"Step":    orApproval(map[string]any{"type": []string{"string", "number"}}),
	"Missed":  {"enum": []string{"skip", "once"}},
	"Overlap": {"enum": []string{"skip", "queue", "cancel"}},
}

// orApproval is the schema of an entry of waves or steps.
func orApproval(others ...any) map[string]any {
	return map[string]any{"anyOf": append(others, onlyKey("approve", "The team that must approve before the job continues"))}
}

// onlyKey is the schema of a mapping with one key, whose value is a text.
func onlyKey(key, description string) map[string]any {
	return map[string]any{
		"type": "object", "additionalProperties": false, "required": []string{key},
		"properties": map[string]any{key: map[string]any{"type": "string", "description": description}},
	}
}

func schemaOf(t reflect.Type) map[string]any {
	if strings.HasPrefix(t.Name(), "At[") { // yamlfile.At
		return schemaOf(t.Field(0).Type)
	}
	if t == reflect.TypeFor[Launch]() {
		return launchSchema()
	}
	if p, ok := patterns[t.Name()]; ok || reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) {
		return p
	}
	switch t.Kind() {
	case reflect.Struct:
		properties, exclusive := map[string]any{}, map[string]any{}
		for f := range t.Fields() {
			if key := f.Tag.Get("yaml"); key != "" && key != "-" && f.Type != reflect.TypeFor[yaml.Node]() {
				p := map[string]any{"description": f.Tag.Get("doc")}
				maps.Copy(p, schemaOf(f.Type))
				properties[key] = p
				if alias := f.Tag.Get("alias"); alias != "" {
					p = maps.Clone(p)
					p["description"] = "Alias of " + key
					properties[alias] = p
					exclusive[alias] = map[string]any{"not": map[string]any{"required": []string{key}}}
				}
			}
		}
		schema := map[string]any{"type": "object", "additionalProperties": false, "properties": properties}
		if reflect.PointerTo(t).Implements(reflect.TypeFor[yamlfile.Short]()) {
			schema["type"] = []string{"object", "string", "number", "boolean"}
		}
		if t == reflect.TypeFor[Rollout]() {
			schema["type"], schema["required"], schema["not"] = []string{"object", "boolean"}, []string{"waves"}, map[string]any{"const": true}
		}
		if t == reflect.TypeFor[Watch]() || t == reflect.TypeFor[Updates]() || t == reflect.TypeFor[Remediate]() || t == reflect.TypeFor[Converge]() {
			schema["type"] = []string{"object", "boolean"}
		}
		if len(exclusive) > 0 {
			schema["dependencies"] = exclusive
		}
		return schema
	case reflect.Map:
		return map[string]any{"type": "object", "additionalProperties": schemaOf(t.Elem())}
	case reflect.Slice: // a single value is a list of one
		one := schemaOf(t.Elem())
		return map[string]any{"anyOf": []any{one, map[string]any{"type": "array", "items": one}}}
	case reflect.Pointer:
		return schemaOf(t.Elem())
	case reflect.Float64:
		return map[string]any{"type": "number"}
	case reflect.Bool:
		return map[string]any{"type": "boolean"}
	case reflect.Int:
		return map[string]any{"type": "integer"}
	case reflect.String:
		return map[string]any{"type": []string{"string", "number"}}
	}
	return map[string]any{}
}
