package relay

import (
	"encoding/json"
	"strings"
	"time"

	"volant/controller/server/model"
)

type group struct {
	Hosts map[string]map[string]any `json:"hosts"`
}

// plain removes template delimiters from a text. Inventory variables are templates that run on the server, and
// hosts are not trusted.
var plain = strings.NewReplacer("{", "", "}", "")

// Inventory returns an inventory of enrolled hosts, for runs that find the relay's socket at a path. It is
// JSON, which is valid YAML.
func Inventory(list []model.EnrolledHost, socket string) ([]byte, error) {
	all := struct {
		group
		Children map[string]*group `json:"children"`
	}{group{map[string]map[string]any{}}, map[string]*group{}}
	for _, o := range list {
		if o.ByRun {
			continue
		}
		o.Name = plain.Replace(o.Name) // others may write to the database
		all.Hosts[o.Name] = map[string]any{
			"ansible_connection": "volant.relay", "ansible_user": plain.Replace(o.User), "volant_relay": socket, "volant_agent_key": encoded(o.Agent),
			"volant_seen": o.Seen.UTC().Format(time.RFC3339), "volant_system": plain.Replace(o.System), "volant_address": plain.Replace(o.Address),
		}
		if checkVariables(o.Variables) == nil { // as above
			for name, v := range o.Variables {
				all.Hosts[o.Name][name] = literal(v)
			}
		}
		for _, name := range o.Groups {
			if !groupForm.MatchString(name) {
				continue
			}
			if all.Children[name] == nil {
				all.Children[name] = &group{map[string]map[string]any{}}
			}
			all.Children[name].Hosts[o.Name] = nil
		}
	}
	return json.MarshalIndent(map[string]any{"all": all}, "", " ")
}
