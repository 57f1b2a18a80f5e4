package settings

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"volant/controller/project/usererr"
	"volant/internal/lazyregexp"
)

// checkDatabase never repeats a value: it may be a password.
func (s *Settings) checkDatabase() error {
	if s.Database == "" {
		if s.DatabaseSecret != "" {
			return errors.New("database_secret requires database")
		}
		return nil
	}
	if !isDatabaseURL(s.Database) {
		return errors.New("database must be a URL such as postgres://volant@db.example.com/volant; special characters in it must be percent-encoded")
	}
	if _, ok := s.Secrets[s.DatabaseSecret]; s.DatabaseSecret != "" && !ok {
		return errors.New("database_secret must be the name of an entry under secrets, not the password itself")
	}
	return nil
}

// urlParts splits a URL around its list of hosts. It allows @ only after the password: with an
// unescaped / ? or #, a part of the password would pass for the name of the host or the database.
var urlParts = lazyregexp.New(`^(postgres(?:ql)?://(?:[^@/?#]*@)?)([^@/?#]*)([^@]*)$`)

func isDatabaseURL(text string) bool {
	parts := urlParts.FindStringSubmatch(text)
	return parts != nil && !slices.ContainsFunc(strings.Split(parts[2], ","), func(host string) bool {
		_, err := url.Parse(parts[1] + host + parts[3])
		return err != nil
	})
}

// withoutPassword keeps an error from showing lines of a file that may have the URL of a database,
// or credentials for Prometheus.
func withoutPassword(file []byte, err error) error {
	if e, ok := errors.AsType[*usererr.Error](err); ok && (databaseURL.MatchString(string(file)) || strings.Contains(string(file), "prometheus:")) {
		e.Redacted = true
		e.Msg = databaseURL.ReplaceAllString(e.Msg, "postgres://...")
	}
	return err
}

var databaseURL = lazyregexp.New(`postgres(ql)?:/\S*`)
