package configcmd

import (
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/config"
)

// serverKey is a setting of a galaxy server.
type serverKey struct {
	name     string
	required bool
	kind     string
}

// serverKeys returns the settings of a galaxy server in the selected version.
func serverKeys(c *config.Config) []serverKey {
	return slices.DeleteFunc(slices.Clone(allServerKeys), func(k serverKey) bool {
		return k.name == "api_version" && c.Behavior.Has(compat.GalaxyServersLackAPIVersion)
	})
}

var allServerKeys = []serverKey{
	{"url", true, "str"},
	{"username", false, "str"},
	{"password", false, "str"},
	{"token", false, "str"},
	{"auth_url", false, "str"},
	{"api_version", false, "int"},
	{"validate_certs", false, "bool"},
	{"client_id", false, "str"},
	{"client_secret", false, "str"},
	{"timeout", false, "int"},
}

// servers are the names of the galaxy servers.
func (r configReport) servers() []string {
	var out []string
	for _, s := range r.c.Strings("GALAXY_SERVER_LIST") {
		if s != "" {
			out = append(out, s)
		}
	}
	return out
}

// serverSettings are the settings of one galaxy server.
func serverSettings(server string, c *config.Config) []config.Setting {
	var out []config.Setting
	for _, k := range serverKeys(c) {
		s := config.Setting{
			Name: k.name, Type: map[string]config.Type{"str": config.Str, "int": config.Int, "bool": config.Bool}[k.kind],
			Ini: []config.Entry{{Section: "galaxy_server." + server, Key: k.name}},
			Env: []string{"ANSIBLE_GALAXY_SERVER_" + strings.ToUpper(server) + "_" + strings.ToUpper(k.name)},
		}
		switch k.name {
		case "api_version":
			s.Choices = []string{"2", "3"}
		case "timeout":
			s.Default = c.Get("GALAXY_SERVER_TIMEOUT")
		}
		out = append(out, s)
	}
	return out
}

// serverEntries are those settings with their values.
func (r configReport) serverEntries(server string) ([]configEntry, error) {
	var out []configEntry
	for i, s := range serverSettings(server, r.c) {
		v, err := r.c.Value(s)
		if err != nil {
			return nil, err
		}
		if serverKeys(r.c)[i].required && v.Value == nil {
			v.Origin = required
		}
		out = append(out, configEntry{s.Name, v})
	}
	return out, nil
}
