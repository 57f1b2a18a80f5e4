package settings

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

// basePathForm allows only characters that need no escaping in URLs, HTML and cookies.
var basePathForm = lazyregexp.New(`^(/[\w~-][\w.~-]*)+/?$`)

// ownPaths are the first segments of the server's routes. Below one of them, a request from
// which a proxy has removed the base path could not be told from one that still has it.
var ownPaths = []string{
	"access", "account", "api", "ask", "findings", "first", "healthz", "hooks", "hosts", "invite", "jobs", "live", "login", "logout",
	"metrics", "notices", "oidc", "pause", "pipelines", "projects", "requests", "results", "runs", "runs.csv", "search", "servers",
	"static", "updates", "updates.csv",
}

// BasePath returns the path of URL without a final slash, such as /volant. It is "" for a server
// at the root of its host.
func (s *Settings) BasePath() string {
	u, err := url.Parse(s.URL)
	if err != nil {
		return ""
	}
	return strings.TrimRight(u.Path, "/")
}

func (s *Settings) checkBasePath(u *url.URL) error {
	base := s.BasePath()
	if base == "" {
		return nil
	}
	if !basePathForm.MatchString(u.EscapedPath()) || strings.ContainsAny(s.URL, "?#") {
		return fmt.Errorf("url: the path of %q may contain only letters, digits and . _ ~ -, as in https://example.com/volant", s.URL)
	}
	if first, _, _ := strings.Cut(base[1:], "/"); slices.Contains(ownPaths, first) {
		return fmt.Errorf("url: the path cannot start with /%s, which is a route of the server; use another one, such as /volant", first)
	}
	return nil
}
