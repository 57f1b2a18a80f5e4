package record

import (
	"encoding/json"
	"net/url"
	"strings"

	"volant/internal/lazyregexp"
)

// field is a name and its value in JSON, YAML or an INI file.
var field = lazyregexp.New(`([\w.-]+)["']?[ \t]*[:=][ \t]*("(?:[^"\\\n]|\\.)*"|'[^'\n]*'|[^\s,{}"']+)`)

// AddDocument hides a secret that may be a file with credentials, such as a kubeconfig. Programs
// print its tokens and keys without the rest of their lines, so these are hidden separately.
func (s *Secrets) AddDocument(text string) {
	for line := range strings.Lines(text) {
		s.AddShort(strings.TrimSpace(line))
	}
	for _, m := range field.FindAllStringSubmatch(text, -1) {
		name, value := m[1], m[2]
		if SecretName(name) || strings.Contains(strings.ToLower(name), "key") {
			if value[0] != '"' || json.Unmarshal([]byte(m[2]), &value) != nil {
				value = strings.Trim(value, `"'`)
			}
			s.Add(value)
		}
	}
}

// AddEnviron hides the passwords in an environment: the values of variables whose names suggest
// a secret, and the passwords in the URLs of proxies and package indexes.
func (s *Secrets) AddEnviron(environ []string) {
	for _, kv := range environ {
		name, text, _ := strings.Cut(kv, "=")
		if SecretName(name) {
			s.Add(text)
		}
		if !strings.HasSuffix(strings.ToLower(name), "_proxy") && !strings.HasSuffix(name, "_URL") {
			continue
		}
		for address := range strings.FieldsSeq(text) {
			if _, rest, ok := strings.Cut(address, "://"); ok { // a proxy needs no scheme
				address = rest
			}
			if _, password, ok := strings.Cut(address[:max(0, strings.LastIndexByte(address, '@'))], ":"); ok {
				decoded, _ := url.PathUnescape(password) // "" if it is not encoded properly
				s.AddShort(password, decoded)
			}
		}
	}
}
